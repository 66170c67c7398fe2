#include "runtime/http/route_request.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <algorithm>
#include <utility>

#include "runtime/http/decompression.hpp"
#include "runtime/http/path_pattern.hpp"
#include "runtime/http/request_intake.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::http {
namespace {

// The clients of a route with the schema TextError expect {"error": "text"}, also in the server's own rejections.
std::optional<std::string> text_error_for(const http_route* route, const http_response& response) {
  constexpr std::string_view member = R"(,"what":)";
  const std::string_view body = response.body;
  if (response.status < 400 || route == nullptr || !route->schemas.contains("TextError") ||
      !body.starts_with(R"({"error":{)") || body.find(member) == std::string_view::npos)
    return std::nullopt;
  const std::string_view text = body.substr(body.find(member) + member.size());
  return concat({R"({"error":)", text.substr(0, text.rfind('"') + 1), "}"});
}

// The path of the route stands for that of the request, which may have ids in it.
tracing::operation operation_of(const http_route& route, const std::string& name) {
  return {.name = name,
          .kind = tracing::span_kind::server,
          .attributes = {{"http.request.method", route.method}, {"http.route", route.path}},
          .histogram = "troupe_http_request_seconds",
          .label = {"endpoint", route.name}};
}

}  // namespace

void route_request::identify(const http_request& head, const std::string& address) {
  summary_.emplace(summary_of(head, address, server_));
}

// These checks come before the body is read, so that a stranger cannot make the node buffer one.
std::optional<http_response> route_request::check_head(const http_request& head, bool has_body) {
  route_ = server_.routes.find(head.method, head.path);
  const route_ptr announced =
      !route_ && head.method == "OPTIONS"
          ? server_.routes.find(head.header("Access-Control-Request-Method").value_or(""),
                                head.path)
          : nullptr;
  access_ = server_.access.check(head, route_ ? route_.get() : announced.get());
  summary_->user = std::move(access_.user);
  if (access_.rejection) return std::move(access_.rejection);
  if (!route_) return server_.routes.explain_missing(head.path);
  summary_->is_privileged =
      route_->access >= http_access::operator_ && route_->executor != http_executor::work;
  if (const auto problem = check_parameters(*route_, head)) return error_response(problem);
  if (auto rejected = has_body ? check_body() : std::nullopt) return rejected;
  const bool is_user = !summary_->user.empty() && !head.header(server_.settings.client_header);
  auto attributes = parse_attributes(head, is_user ? summary_->user : summary_->client);
  if (!attributes) return error_response(attributes.error());
  attributes_ = *std::move(attributes);
  begin_span(head);
  return std::nullopt;
}

std::optional<http_response> route_request::check_body() const {
  if (!route_->request_body.empty()) return std::nullopt;
  return rejection(400, "this path takes no body; send its parameters in the query");
}

void route_request::begin_span(const http_request& head) {
  trace_id& trace = summary_->ids.trace;
  if (trace.position.is_decided) {  // The state counts only with a valid parent.
    attributes_.trace_state = trace_state_ = trace_state_of(head);
    trace.position.probability = tracing::probability_in(trace_state_).value_or(1.0F);
  }
  const http_route& route = *route_;
  if (!server_.traces || !server_.traces->is_on() || !has_spans(route)) return;
  const std::string name = concat({route.method, " ", route.path});
  const auto& source =
      server_.traces->operation_of(name, [&] { return operation_of(route, name); });
  span_ = server_.traces->begin(source, trace, began_);
}

// A status below 500 is no failure of a server, by the semantic conventions.
void route_request::end_span(int status, time_point now) {
  tracing::span& span = span_.value();
  span.end = now.time_since_epoch();
  span.status = static_cast<std::uint16_t>(status);
  if (status >= 500) span.code = status == 504 ? errc::deadline_exceeded : errc::internal;
  if (status >= 500 || !trace_state_.empty()) {
    span.details = std::make_shared<const tracing::span_details>(tracing::span_details{
        .error = status >= 500 ? std::to_string(status) : "", .trace_state = trace_state_});
  }
  server_.traces->record(std::move(span));
}

std::optional<http_response> route_request::admit(http_request& request, bool is_kept,
                                                  time_point now) {
  if (route_->executor == http_executor::work && !server_.admit_work(is_kept, now))
    return call_error_response(detail::not_run({errc::stopping, "the node is stopping"}));
  client_ = client_of(*summary_);
  const auto limits = limits_of(route_->executor, server_.settings);
  if (const auto problem = server_.group->acquire(
          server_.loop, {route_->executor, client_, request.body.size()}, limits)) {
    report_overload();
    return call_error_response(detail::not_run(problem));
  }
  deadline_ = now + std::min(route_->max_time, time_point::max() - now);
  stop_ = std::stop_source();
  request.id = summary_->ids.request;
  request.trace = summary_->ids.trace;
  request.client = client_;
  request.received = now;
  request.user = summary_->user;
  request.role = access_.role;
  request.projects = std::move(access_.projects);
  request.may_write = access_.may_write;
  request.attributes = std::move(attributes_);
  request.attributes.pins_as_guest = !request.is_from_operator();
  request.stop = stop_.get_token();
  if (route_->cancels_calls) request.attributes.cancel = request.stop;
  if (route_->path.find('{') != std::string::npos)
    request.path_parameters = match_path(route_->path, request.path).value();
  if (route_->decompresses && is_compressed(request))
    decompressing_ = with_decompression(route_, server_);
  return std::nullopt;
}

void route_request::release_slot(std::uint64_t body_bytes) const {
  server_.group->release(server_.loop, {route_->executor, client_, body_bytes});
}

void route_request::record(int status, time_point now) {
  const auto elapsed = now - began_;
  server_.metrics.count_response(route_.get(), status, elapsed);
  server_.log.write(*summary_, status, elapsed, server_.settings.access_log_rate, now);
  if (span_) end_span(status, now);
  decompressing_.reset();
}

std::optional<http_response> route_request::reworded(const http_response& response) const {
  std::optional<http_response> out;
  if (auto body = text_error_for(route_.get(), response))
    out.emplace(response).body = *std::move(body);
  return out;
}

response_context route_request::context(bool keeps_alive, body_framing framing) const {
  return {.id = summary_->ids.request,
          .trace = summary_->ids.trace,
          .keep_alive = keeps_alive,
          .framing = framing,
          .trace_state = trace_state_,
          .shared_origin = access_.shared_origin,
          .shares_all_headers = route_ && route_->admits_origins};
}

}  // namespace troupe::http
