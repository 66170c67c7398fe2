#include "runtime/node/inspection_routes.hpp"

#include <troupe/support/clean_lines.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <map>
#include <mutex>

#include "runtime/node/node_context.hpp"
#include "runtime/node/node_routes.hpp"
#include "runtime/node/worker_figures.hpp"
#include "runtime/telemetry/recent_warnings.hpp"

namespace troupe::detail {
namespace {

using json = nlohmann::json;
using inspection = result<json> (*)(const node_context&, const http_request&);

constexpr std::size_t max_inspected_rows = 500;

result<std::size_t> limit_in(const http_request& request, const char* usual) {
  const std::size_t limit =
      parse_number<std::size_t>(request.parameter("limit").value_or(usual)).value_or(0);
  if (limit > 0 && limit <= max_inspected_rows) return limit;
  return error{errc::bad_input,
               concat({"limit: expected a number from 1 to ", std::to_string(max_inspected_rows)})};
}

const service_inspector* inspector_of(const node_context& node) {
  return find_module_if_present<service_inspector>(modules_of(&node));
}

std::vector<inspected_service> services_of(const node_context& node) {
  const service_inspector* const inspector = inspector_of(node);
  return inspector != nullptr ? inspector->inspect_services() : std::vector<inspected_service>();
}

result<json> list_workers(const node_context& node, const http_request& /*request*/) {
  const tree_snapshot tree = node.tree.snapshot();
  if (tree.entries.empty())
    return error{errc::unavailable, "the supervision tree does not answer; see /health"};
  return json{{"services", worker_figures(services_of(node), *node.parts.readable_metrics, tree)}};
}

// The queue of a service is the mailbox that its workers share. What waits at a supervisor is mostly this very query.
void rank_other_actors(const node_context& node, mailbox_ranking& ranking) {
  std::vector<std::pair<std::string, double>> queues;
  node.parts.readable_metrics->visit_samples("troupe_router_waiting",
                                             [&](const auto& labels, double waiting) {
                                               queues.emplace_back(labels.at(0).value, waiting);
                                             });
  for (const auto& queue : queues)
    ranking.offer(static_cast<std::uint64_t>(queue.second),
                  [&] { return ranked_mailbox{.kind = "service", .path = queue.first}; });
  for (const tree_entry& entry : node.tree.snapshot().entries) {
    ranking.offer(entry.supervisor ? 0 : entry.mailbox_length,
                  [&] { return ranked_mailbox{.kind = "actor", .path = entry.path}; });
  }
}

result<json> list_actors(const node_context& node, const http_request& request) {
  const result<std::size_t> limit = limit_in(request, "20");
  if (!limit) return limit.error();
  mailbox_ranking ranking(*limit);
  if (const service_inspector* const inspector = inspector_of(node)) inspector->rank_keys(ranking);
  rank_other_actors(node, ranking);
  json actors = json::array();
  for (const ranked_mailbox& each : ranking.longest()) {
    actors.push_back({{"kind", each.kind},
                      {"path", each.path},
                      {"key", clean_text(each.key)},
                      {"state", each.state},
                      {"mailbox_length", each.length}});
  }
  std::size_t keys = 0;
  for (const inspected_service& service : services_of(node)) keys += service.keys;
  return json{{"actors", std::move(actors)},
              {"matches", ranking.nonempty()},
              {"messages", ranking.messages()},
              {"keys", keys}};
}

json warning_json(const telemetry::kept_warning& line) {
  json fields = json::array();
  for (const auto& [key, value] : line.fields)
    fields.push_back({{"key", clean_text(key)}, {"value", clean_lines(value)}});
  return {{"time_ms", line.time.time_since_epoch() / std::chrono::milliseconds(1)},
          {"level", line.level == log_level::error ? "error" : "warn"},
          {"event", clean_text(line.event)},
          {"fields", std::move(fields)},
          {"request", line.ids.request ? std::to_string(line.ids.request.value) : ""},
          {"trace", line.ids.trace != trace_id{} ? to_string(line.ids.trace) : ""}};
}

result<json> list_warnings(const node_context& node, const http_request& request) {
  const result<std::size_t> limit = limit_in(request, "50");
  if (!limit) return limit.error();
  const std::string trace(request.parameter("trace").value_or(""));
  const bool is_id =
      trace.size() == 32 && trace.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (!trace.empty() && !is_id)
    return error{errc::bad_input, "trace: expected the 32 digits of a trace, from 0-9 and a-f"};
  const bool wants_warnings = request.parameter("level") != "error";
  const std::vector<telemetry::recent_warnings::line> kept = node.warnings->lines();
  json lines = json::array();
  std::size_t matches = 0;
  for (const telemetry::recent_warnings::line& line : kept) {
    const bool is_match = (wants_warnings || line->level == log_level::error) &&
                          (trace.empty() || to_string(line->ids.trace) == trace);
    if (is_match && ++matches <= *limit) lines.push_back(warning_json(*line));
  }
  return json{{"lines", std::move(lines)},
              {"matches", matches},
              {"dropped", node.warnings->total() - kept.size()}};
}

http_response response_of_inspection(const node_context& node, inspection inspect,
                                     const http_request& request) {
  result<json> body = inspect(node, request);
  if (!body) return error_response(body.error());
  const std::function<cluster_view()>& cluster = *node.parts.cluster;
  const std::string member = cluster && node.has_started() ? cluster().self : "";
  (*body)["node"] = member.empty() ? node.parts.settings.node.name : member;
  return {.body = body->dump(-1, ' ', false, json::error_handler_t::replace) + '\n'};
}

http_handler handler_of_inspection(const node_context& node, inspection inspect) {
  return [&node, inspect](const http_request& request, const http_responder& respond) {
    respond(response_of_inspection(node, inspect, request));
  };
}

/// A search among millions of actors takes a second. Requests that come meanwhile get its result, and so leave the
/// second thread of their executor to /health.
class shared_searches {
 public:
  void run(const node_context& node, const http_request& request, const http_responder& respond) {
    const std::string limit(request.parameter("limit").value_or("20"));
    if (!join(limit, respond)) return;
    http_response response;
    try {
      response = response_of_inspection(node, list_actors, request);
    } catch (...) {
      static_cast<void>(take_waiting(limit));  // A responder that ends unused answers with 500.
      throw;
    }
    for (const http_responder& waiting : take_waiting(limit)) waiting(response);
  }

 private:
  /// Returns whether it is the first.
  bool join(const std::string& limit, const http_responder& respond) {
    const std::lock_guard hold(lock_);
    std::vector<http_responder>& waiting = by_limit_[limit];
    waiting.push_back(respond);
    return waiting.size() == 1;
  }
  std::vector<http_responder> take_waiting(const std::string& limit) {
    const std::lock_guard hold(lock_);
    return std::move(by_limit_.extract(limit).mapped());
  }

  std::mutex lock_;  // The two threads of the executor share the map.
  std::map<std::string, std::vector<http_responder>> by_limit_;
};

}  // namespace

std::vector<http_route> inspection_routes(const node_context& node) {
  std::vector<http_route> routes{
      {.path = "/v1/workers",
       .name = "workers",
       .description = "Returns the workers of each service and version on this node, with their "
                      "calls, crashes, memory and processor time.",
       .access = http_access::local,
       .executor = http_executor::status,
       .response_body = {{.schema = "Workers"}},
       .handler = handler_of_inspection(node, list_workers),
       .is_traced = false},
      {.path = "/v1/actors",
       .name = "actors",
       .description = "Returns the actors with the longest mailboxes on this node.",
       .access = http_access::operator_,
       .executor = http_executor::status,
       .parameters = {{"limit", "At most this many, 1 to 500; the default is 20.", "integer"}},
       .response_body = {{.schema = "Mailboxes"}},
       .handler = std::bind_front(&shared_searches::run, std::make_shared<shared_searches>(),
                                  std::cref(node)),
       .is_traced = false},
      {.path = "/v1/log",
       .name = "log",
       .description = "Returns the latest warnings and errors of this node's log.",
       .access = http_access::operator_,
       .executor = http_executor::status,
       .parameters = {{.name = "level",
                       .description = "The lowest level; the default is warn.",
                       .choices = {"warn", "error"}},
                      {"trace", "Only the lines of the trace with these 32 digits."},
                      {"limit", "At most this many, 1 to 500; the default is 50.", "integer"}},
       .response_body = {{.schema = "LogLines"}},
       .handler = handler_of_inspection(node, list_warnings),
       .is_traced = false}};
  add_status_schemas(routes);
  return routes;
}

}  // namespace troupe::detail
