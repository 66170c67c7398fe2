#include "runtime/http/connection.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <algorithm>
#include <new>
#include <utility>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/path_pattern.hpp"
#include "runtime/http/request_intake.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::http {
namespace {

error out_of_memory() {
  return {errc::overloaded, "the node has no memory left for this request",
          std::chrono::seconds(1)};
}

// Returns false if there is no memory for it.
bool try_append(std::string& bytes, const std::string& more) try {
  bytes += more;
  return true;
} catch (const std::bad_alloc&) {
  return false;
}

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

connection::connection(connection_id id, std::string address, server_context& server,
                       time_point now)
    : id_(id), address_(std::move(address)), server_(server), phase_began_(now) {
  server_.io.receive(id_);
}

void connection::enter(phase next, time_point now) {
  phase_ = next;
  phase_began_ = now;
  if (next == phase::closed) server_.io.close(id_);
}

// No request of HTTP/1.1 begins so (RFC 9113, section 3.4). nghttp2 checks the rest of the preface.
std::optional<std::string> connection::start_of_http2(std::string_view bytes) {
  constexpr std::string_view start = "PRI * HTTP/2.0";
  const std::optional<std::uint8_t> known = std::exchange(preface_bytes_, std::nullopt);
  if (!known || (phase_ != phase::idle && phase_ != phase::reading)) return std::nullopt;
  const std::string_view rest = start.substr(*known);
  if (bytes.starts_with(rest)) return concat({start.substr(0, *known), bytes});
  if (rest.starts_with(bytes)) preface_bytes_ = static_cast<std::uint8_t>(*known + bytes.size());
  return std::nullopt;
}

void connection::received(std::string_view bytes, time_point now) {
  if (phase_ == phase::lingering) return server_.io.receive(id_);
  reader_.add(bytes);
  // In the other phases the bytes wait for their turn, and no more are asked for until then.
  if (phase_ == phase::idle || phase_ == phase::reading) read(now);
}

void connection::read(time_point now) {
  using progress = request_reader::progress;
  if (phase_ == phase::idle) {
    if (!reader_.has_next_request()) return receive_more(now);
    enter(phase::reading, now);
    request_ = open_request{.began = now};
    keeps_alive_ = false;  // until it is known where this request ends
  }
  auto state = progress::incomplete;
  try {
    state = reader_.read(server_.settings.body_limit_bytes);
  } catch (const std::bad_alloc&) {
    if (!request_->route) throw;  // Only a body is large enough to be the cause.
    if (request_->route->on_overload) request_->route->on_overload();
    return interrupt(out_of_memory(), now);
  }
  if (state == progress::head) {
    if (auto rejected = check_head()) {
      keeps_alive_ = reader_.keeps_alive() && !reader_.has_body();
      return respond(*rejected, now);
    }
    state = reader_.read(server_.settings.body_limit_bytes);
  }
  if (state == progress::invalid) return respond(reader_.problem(), now);
  if (state == progress::complete) return dispatch(now);
  if (std::exchange(request_->expects_continue, false)) {
    server_.io.send(id_, "HTTP/1.1 100 Continue\r\n\r\n");
  }
  receive_more(now);
}

void connection::receive_more(time_point now) {
  has_input_ended_ ? input_ended(now) : server_.io.receive(id_);
}

// These checks come before the body is read, so that a stranger cannot make the node buffer one.
std::optional<http_response> connection::check_head() {
  const auto& head = reader_.request();
  const auto& route = request_->route = server_.routes.find(head.method, head.path);
  auto& access = request_->access = server_.access.check(head, route.get());
  summary().user = std::move(access.user);
  if (access.rejection) return std::move(access.rejection);
  if (!route) return server_.routes.explain_missing(head.path);
  summary().is_privileged =
      route->access >= http_access::operator_ && route->executor != http_executor::work;
  if (const auto problem = check_parameters(*route, head)) return error_response(problem);
  if (reader_.has_body() && route->request_body.empty()) {
    return rejection(400, "this path takes no body; send its parameters in the query");
  }
  const bool is_user = !summary().user.empty() && !head.header(server_.settings.client_header);
  auto attributes = parse_attributes(head, is_user ? summary().user : summary().client);
  if (!attributes) return error_response(attributes.error());
  request_->attributes = *std::move(attributes);
  begin_span();
  request_->expects_continue = head.header("Expect").has_value();
  return std::nullopt;
}

void connection::begin_span() {
  trace_id& trace = summary().ids.trace;
  std::string& state = request_->trace_state;
  if (trace.position.is_decided) {  // The state counts only with a valid parent.
    request_->attributes.trace_state = state = trace_state_of(reader_.request());
    trace.position.probability = tracing::probability_in(state).value_or(1.0F);
  }
  const http_route& route = *request_->route;
  if (!server_.traces || !server_.traces->is_on() || !has_spans(route)) return;
  const std::string name = concat({route.method, " ", route.path});
  const auto& source =
      server_.traces->operation_of(name, [&] { return operation_of(route, name); });
  request_->span = server_.traces->begin(source, trace, request_->began);
}

// A status below 500 is no failure of a server, by the semantic conventions.
void connection::end_span(int status, time_point now) {
  tracing::span& span = request_->span.value();
  span.end = now.time_since_epoch();
  span.status = static_cast<std::uint16_t>(status);
  if (status >= 500) span.code = status == 504 ? errc::deadline_exceeded : errc::internal;
  if (status >= 500 || !request_->trace_state.empty()) {
    span.details = std::make_shared<const tracing::span_details>(
        tracing::span_details{.error = status >= 500 ? std::to_string(status) : "",
                              .trace_state = request_->trace_state});
  }
  server_.traces->record(std::move(span));
}

request_summary& connection::summary() {
  if (request_->summary) return *request_->summary;
  return request_->summary.emplace(summary_of(reader_.request(), address_, server_));
}

void connection::dispatch(time_point now) {
  keeps_alive_ = reader_.keeps_alive();
  const auto route = request_->route;
  const bool is_work = route->executor == http_executor::work;
  if (is_work && server_.phase != server_phase::serving) {
    return respond(call_error_response(detail::not_run({errc::stopping, "the node is stopping"})),
                   now);
  }
  request_->client = client_of(summary());
  held_bytes_ = reader_.request().body.size();
  const auto limits = limits_of(route->executor, server_.settings);
  if (const auto problem = server_.group->acquire(
          server_.loop, {route->executor, request_->client, held_bytes_}, limits)) {
    if (route->on_overload) route->on_overload();
    return respond(call_error_response(detail::not_run(problem)), now);
  }
  request_->deadline = now + std::min(route->max_time, time_point::max() - now);
  request_->stop = std::stop_source();
  http_request& request = reader_.request();
  request.id = summary().ids.request;
  request.trace = summary().ids.trace;
  request.client = request_->client;
  request.received = now;
  request.user = summary().user;
  request.role = request_->access.role;
  request.projects = std::move(request_->access.projects);
  request.may_write = request_->access.may_write;
  request.attributes = std::move(request_->attributes);
  request.stop = request_->stop.get_token();
  if (route->cancels_calls) request.attributes.cancel = request.stop;
  if (route->path.find('{') != std::string::npos)
    request.path_parameters = match_path(route->path, request.path).value();
  enter(phase::handling, now);
  server_.io.execute(id_, route, std::move(request));
  reader_.finish();
  // Only by reading does the server learn that the client has left. One that has announced the end of the
  // connection may close its sending side and still wait, which looks the same.
  if (is_work && keeps_alive_ && reader_.unread_bytes() == 0 && !has_input_ended_)
    server_.io.receive(id_);
}

void connection::input_ended(time_point now) {
  has_input_ended_ = true;
  switch (phase_) {
    case phase::reading:
      return respond(rejection(400, "the connection ended in the middle of the request"), now);
    // The request keeps its slot until the handler has responded. Otherwise a client could start any
    // amount of work by leaving again and again.
    case phase::handling: request_->stop.request_stop(); return;
    case phase::idle:
    case phase::lingering: return enter(phase::closed, now);
    case phase::writing:
    case phase::closed: return;
  }
}

void connection::broken(time_point now) {
  if (phase_ == phase::handling) return input_ended(now);
  if (request_) record(http_status_of(errc::cancelled), now);
  if (phase_ != phase::closed) enter(phase::closed, now);
}

void connection::responded(const http_response& response, time_point now) {
  // If the server has responded in place of the handler, the connection serves no further request.
  if (phase_ != phase::handling) return;
  if (!request_->stop.stop_requested()) return respond(response, now);
  interrupt({errc::cancelled,
             "the client seems to have left; one that closes its sending side and "
             "still waits has to send `Connection: close`"},
            now);
}

void connection::respond(const http_response& response, time_point now) {
  keeps_alive_ = keeps_alive_ && server_.phase == server_phase::serving;
  const auto head_of = [this](const http_response& sent) {
    return response_head(sent, {.id = summary().ids.request,
                                .trace = summary().ids.trace,
                                .keep_alive = keeps_alive_,
                                .trace_state = request_->trace_state,
                                .shared_origin = request_->access.shared_origin});
  };
  std::optional<http_response> reworded;
  if (auto body = text_error_for(request_->route.get(), response))
    reworded.emplace(response).body = *std::move(body);
  const http_response& chosen = reworded ? *reworded : response;
  auto bytes = head_of(chosen);
  int status = response.status;
  if (summary().method != "HEAD" && !try_append(bytes, chosen.body)) {
    const http_response substitute = error_response(out_of_memory());
    bytes = head_of(substitute) + substitute.body;
    status = substitute.status;
  }
  record(status, now);
  keeps_alive_ ? reader_.finish() : reader_.clear();
  held_bytes_ = bytes.size();
  enter(phase::writing, now);
  server_.io.send(id_, std::move(bytes));
}

// Every request ends here.
void connection::record(int status, time_point now) {
  if (phase_ == phase::handling)
    server_.group->release(server_.loop,
                           {request_->route->executor, request_->client, held_bytes_});
  const auto elapsed = now - request_->began;
  server_.metrics.count_response(request_->route.get(), status, elapsed);
  server_.log.write(summary(), status, elapsed, server_.settings.access_log_rate, now);
  if (request_->span) end_span(status, now);
  request_.reset();
}

void connection::sent(time_point now) {
  if (phase_ != phase::writing) return;  // it was "100 Continue"
  held_bytes_ = 0;
  enter(keeps_alive_ ? phase::idle : phase::lingering, now);
  if (keeps_alive_) return read(now);
  server_.io.end_output(id_);
  receive_more(now);
}

void connection::expire(time_point now) {
  if (phase_ == phase::handling) {
    return interrupt({errc::deadline_exceeded, "the handler has not responded in time"}, now);
  }
  if (phase_ == phase::reading || phase_ == phase::writing) server_.metrics.timeouts.Increment();
  if (phase_ != phase::reading) return enter(phase::closed, now);
  respond(rejection(408, "the request was not complete within http.request_time"), now);
}

void connection::interrupt(const error& reason, time_point now) {
  keeps_alive_ = false;
  if (phase_ == phase::idle) return enter(phase::closed, now);
  if (!request_) return;
  request_->stop.request_stop();
  respond(error_response(reason), now);
}

void connection::evict(time_point now) {
  server_.metrics.evictions.Increment();
  if (phase_ != phase::reading) return enter(phase::closed, now);
  if (request_->route && request_->route->on_overload) request_->route->on_overload();
  interrupt({errc::overloaded,
             "the node has reached http.max_connections, http.client_connections "
             "or http.buffer_bytes"},
            now);
}

time_point connection::deadline() const {
  switch (phase_) {
    case phase::idle: return phase_began_ + server_.settings.idle_time;
    case phase::reading:
    case phase::writing: return phase_began_ + server_.settings.request_time;
    case phase::handling: return request_->deadline;
    case phase::lingering:
    case phase::closed: break;
  }
  return phase_began_ + linger_time;
}

connection_table::usage connection::usage() const {
  return {.waiting_since = is_handling() ? std::nullopt : std::optional(phase_began_),
          .bytes = held_bytes_ + reader_.buffered_bytes(),
          .deadline = deadline()};
}

}  // namespace troupe::http
