#include "runtime/modules/tracing/trace_routes.hpp"

#include <nlohmann/json.hpp>

namespace troupe::tracing {
namespace {

result<std::string> answer(const span_search& search, std::optional<report_kind> kind,
                           const http_request& request) {
  result<trace_query> query = parse_query(request.parameters);
  if (!query) return query.error();
  if (kind == report_kind::show && request.role >= http_access::operator_)
    query->texts = failure_texts::include;
  trace_query wanted = *query;
  if (kind == report_kind::cause) wanted.trace = {};  // The other traces tell what is usual.
  wanted.wants_events = kind == report_kind::cause;
  span_set spans = search(wanted);
  if (!kind) return to_json(spans);
  if (wanted.trace != query->trace &&
      std::ranges::count(spans.spans, query->trace, &span::trace) == 0 &&
      std::ranges::count(spans.kept, query->trace, &shared_trace::id) == 0)
    spans = search(*query);
  const result<nlohmann::json> report = make_report(*kind, *query, std::move(spans));
  if (!report) return report.error();
  return report->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace).append("\n");
}

}  // namespace

std::vector<http_route> trace_routes(const span_search& search, const size_observer& on_answer) {
  const http_parameter last{
      .name = "last", .description = "How far it looks back; the default is 15m.", .example = "5m"};
  const http_parameter service{.name = "service",
                               .description = "Only traces that reach this service."};
  const auto id = [](bool is_required) {
    return http_parameter{
        .name = "id", .description = "The 32 digits of one trace.", .required = is_required};
  };
  const auto route = [&](const char* path, const char* description, std::optional<report_kind> kind,
                         std::vector<http_parameter> parameters) {
    parameters.push_back({"local", "Leaves out the other members of a cluster.", "boolean"});
    return http_route{
        .path = path,
        .name = "traces",
        .description = description,
        .access = http_access::viewer,
        .executor = http_executor::status,
        .parameters = std::move(parameters),
        .handler = [search, on_answer, kind](const http_request& request,
                                             const http_responder& respond) {
          result<std::string> body = answer(search, kind, request);
          if (body) on_answer(body->size());
          respond(body ? http_response{.body = *std::move(body)} : error_response(body.error()));
        }};
  };
  return {
      route("/v1/traces", "Lists the latest traces that are kept.", report_kind::list,
            {last,
             service,
             {"failed", "Only traces with a span that has failed.", "boolean"},
             {"slower_than", "Only traces that took this long, for example 250ms."},
             {"limit", "At most this many, 1 to 1000; the default is 20.", "integer"}}),
      route("/v1/traces/show",
            "Returns the spans of one trace as a tree, with its critical path. An operator also "
            "gets their exceptions.",
            report_kind::show, {id(true)}),
      route(
          "/v1/traces/latency",
          "Returns where the time of requests goes, and what tells the slow ones from the others.",
          report_kind::latency, {last, service}),
      route("/v1/traces/why", "Returns where failures and delays begin, in order of suspicion.",
            report_kind::cause, {last, service, id(false)}),
      route("/v1/traces/map", "Returns which service calls which, and how often that fails.",
            report_kind::map, {last, service}),
      route("/v1/traces/export", "Returns the kept traces in the JSON of OTLP.", std::nullopt,
            {last, id(false)})};
}

}  // namespace troupe::tracing
