#include "runtime/grpc/server/grpc_stream.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "runtime/http/request_intake.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::http {
namespace {

constexpr std::uint64_t max_brief_bytes = 4096;

time_point saturated_sum(time_point start, duration time) {
  return start + std::min(time, time_point::max() - start);
}

// For responses that the server or a wrapper of the handler has made.
grpc_status grpc_status_of(const http_response& response) {
  constexpr std::array codes{grpc_code::invalid_argument,   grpc_code::unauthenticated,
                             grpc_code::permission_denied,  grpc_code::cancelled,
                             grpc_code::resource_exhausted, grpc_code::unavailable,
                             grpc_code::deadline_exceeded};
  const auto* found = std::ranges::find(codes, response.status, equivalent_http_status);
  return {found == codes.end() ? grpc_code::internal : *found, error_text_of(response)};
}

tracing::operation grpc_operation_of(const http_route& route) {
  const std::size_t slash = route.path.rfind('/');
  return {.name = route.path.substr(1),
          .kind = tracing::span_kind::server,
          .attributes = {{"rpc.system", "grpc"},
                         {"rpc.service", route.path.substr(1, slash - 1)},
                         {"rpc.method", route.path.substr(slash + 1)}},
          .histogram = "troupe_http_request_seconds",
          .label = {"endpoint", route.name}};
}

}  // namespace

grpc_stream::~grpc_stream() {
  if (!ended_) stop_.request_stop();
  if (channel_) channel_->close();
}

bool grpc_stream::headers_ended() {
  if (ended_) return true;
  const std::string_view type = request_.header("content-type").value_or("");
  const bool is_known = is_grpc_content_type(type);
  if (!is_known && !type.starts_with("application/grpc")) return false;
  begin_call(is_known);
  return true;
}

void grpc_stream::begin_call(bool has_known_type) {
  summary_ = summary_of(request_, around_.address, around_.server);
  if (const auto rejected = head_.complete_call(request_)) return abort(*rejected);
  if (request_.method != "POST" || !has_known_type) {
    // With status 200, a client of plain HTTP would take this for a success.
    record(grpc_code::invalid_argument);
    has_sent_headers_ = true;
    return around_.session.respond(
        id_, {},
        {{":status", "415"},
         {"grpc-status", "3"},
         {"grpc-message", "a call must be a POST of application/grpc or application/grpc+proto"}},
        false);
  }
  if (const auto rejected = check_access()) return abort(*rejected);
  if (const auto rejected = read_terms()) return abort(*rejected);
  begin_span();
  if (terms_.streams_requests) dispatch();
}

// This comes before any message is kept, so that a stranger cannot make the node buffer one.
std::optional<grpc_status> grpc_stream::check_access() {
  const server_context& server = around_.server;
  route_ = around_.directory.find_method(request_.path, server.routes);
  auto access = server.access.check(request_, route_.get());
  summary_->user = access.user;
  if (access.rejection) return grpc_status_of(*access.rejection);
  if (!route_) return grpc_status{grpc_code::unimplemented, "there is no method " + request_.path};
  summary_->is_privileged =
      route_->access >= http_access::operator_ && route_->executor != http_executor::work;
  const bool is_user = !access.user.empty() && !request_.header(server.settings.client_header);
  auto attributes = parse_attributes(request_, is_user ? access.user : summary_->client);
  if (!attributes) return grpc_status{grpc_code::invalid_argument, attributes.error().text};
  request_.attributes = *std::move(attributes);
  request_.user = std::move(access.user);
  request_.role = access.role;
  request_.projects = std::move(access.projects);
  request_.may_write = access.may_write;
  request_.attributes.pins_as_guest = !request_.is_from_operator();
  return std::nullopt;
}

std::optional<grpc_status> grpc_stream::read_terms() {
  terms_.streams_requests = route_->request_body.front().type == grpc_streamed_requests;
  const auto encoding = parse_grpc_encoding(request_.header("grpc-encoding").value_or("identity"));
  if (!encoding) {
    return grpc_status{grpc_code::unimplemented,
                       "header grpc-encoding: expected gzip, deflate or identity"};
  }
  encoding_ = *encoding;
  terms_.uses_gzip = encoding_ == grpc_encoding::gzip ||
                     (encoding_ == grpc_encoding::deflate &&
                      accepts_gzip(request_.header("grpc-accept-encoding").value_or("")));
  const auto header = request_.header("grpc-timeout");
  const auto timeout = header ? parse_grpc_timeout(*header) : duration::max();
  if (!timeout) {
    return grpc_status{grpc_code::internal,
                       "header grpc-timeout: expected up to 8 digits and one of H M S m u n"};
  }
  terms_.deadline = saturated_sum(began_, *timeout);
  return std::nullopt;
}

void grpc_stream::begin_span() {
  trace_id& trace = summary_->ids.trace;
  if (trace.position.is_decided) {  // The state counts only with a valid parent.
    request_.attributes.trace_state = trace_state_ = trace_state_of(request_);
    trace.position.probability = tracing::probability_in(trace_state_).value_or(1.0F);
  }
  const auto& traces = around_.server.traces;
  if (!traces || !traces->is_on() || !has_spans(*route_)) return;
  const auto& source = traces->operation_of(concat({"gRPC ", route_->path}),
                                            [&] { return grpc_operation_of(*route_); });
  span_ = traces->begin(source, trace, began_);
}

void grpc_stream::data_received(std::string_view bytes) {
  if (ended_ || !route_) return;
  if (is_upload_progress(input_.unread_bytes(), input_.unread_bytes() + bytes.size()))
    upload_progress_ = around_.now;
  input_.add(bytes);
  unconsumed_bytes_ += bytes.size();
  terms_.streams_requests ? read_streamed() : read_single();
}

void grpc_stream::request_ended() {
  has_request_ended_ = true;
  if (ended_ || !route_) return;
  if (terms_.streams_requests) return read_streamed();
  if (!has_message_)
    return abort({grpc_code::internal, "the call has ended without a whole message"});
  dispatch();
}

// Returns `nullopt` also if it has ended the call.
std::optional<grpc_frame> grpc_stream::next_message() {
  auto frame = input_.next(around_.server.settings.body_limit_bytes, encoding_);
  if (!frame && frame.error().code == errc::too_large) {
    abort({grpc_code::resource_exhausted, frame.error().text + " (http.body_limit_bytes)"});
  } else if (!frame) {
    abort({grpc_code::internal, frame.error().text});
  } else {
    return *std::move(frame);
  }
  return std::nullopt;
}

void grpc_stream::read_single() {
  if (auto frame = has_message_ ? std::nullopt : next_message()) {
    has_message_ = true;
    terms_.body_encoding = frame->encoding;
    message_bytes_ = frame->known_size();
    request_.body = std::move(frame->bytes);
  }
  if (ended_) return;
  if (has_message_ && input_.unread_bytes() > 0)
    return abort({grpc_code::internal, "this method takes exactly one message"});
  around_.session.consume(id_, std::exchange(unconsumed_bytes_, 0));
}

// The client's window opens only while the handler waits for a message that is not there.
void grpc_stream::read_streamed() {
  if (!reader_) return;
  auto frame = next_message();
  if (ended_) return;
  if (frame) {
    const connection_id call = slot_.value().call;
    const std::uint64_t size = frame->known_size();
    if (!acquire_slot(call, size)) return;
  } else if (!has_request_ended_) {
    return around_.session.consume(id_, std::exchange(unconsumed_bytes_, 0));
  } else if (input_.unread_bytes() > 0) {
    return abort({grpc_code::internal, "the call has ended in the middle of a message"});
  }
  std::exchange(reader_, {})(std::move(frame));
}

// A slot stands for the call and its latest message. If there is none, the call ends.
bool grpc_stream::acquire_slot(connection_id call, std::uint64_t bytes) {
  // A connection has many calls, so even those on the event loop need a limit.
  const slot wanted{.call = call,
                    .executor = route_->executor == http_executor::event_loop
                                    ? http_executor::status
                                    : route_->executor,
                    .client = client_of(*summary_),
                    .bytes = bytes};
  const server_context& server = around_.server;
  const loop_group::slot claim{wanted.executor, wanted.client, bytes};
  const request_slots::limits max = limits_of(wanted.executor, server.settings);
  const error problem = slot_ ? server.group->resize(server.loop, claim, slot_->bytes, max)
                              : server.group->acquire(server.loop, claim, max);
  if (!problem) {
    slot_ = wanted;
    return true;
  }
  if (route_->on_overload) route_->on_overload();
  abort({grpc_code_of(problem.code), problem.text});
  return false;
}

void grpc_stream::release_slot() {
  const slot held = std::exchange(slot_, std::nullopt).value();
  around_.server.group->release(around_.server.loop, {held.executor, held.client, held.bytes});
  around_.directory.calls.erase(held.call);
}

void grpc_stream::dispatch() {
  server_context& server = around_.server;
  if (route_->executor == http_executor::work && !server.admit_work(id_ > 1, around_.now))
    return refuse();
  terms_.deadline = std::min(terms_.deadline, saturated_sum(around_.now, route_->max_time));
  if (terms_.deadline <= around_.now) return expire();
  const connection_id call = around_.directory.next_call++;
  if (!acquire_slot(call, message_bytes_)) return;
  around_.directory.calls[call] = {around_.connection, id_};
  stop_ = std::stop_source();
  terms_.max_message_bytes = server.settings.body_limit_bytes;
  terms_.is_brief = terms_.body_encoding != grpc_encoding::deflate &&
                    message_bytes_ <= max_brief_bytes && !route_->response_body.empty() &&
                    route_->response_body.front().type == grpc_service_response;
  channel_ = std::make_shared<grpc_channel>(terms_, server.routes);
  request_.id = summary_->ids.request;
  request_.trace = summary_->ids.trace;
  request_.client = slot_->client;
  request_.received = around_.now;
  request_.attributes.cancel = request_.stop = stop_.get_token();
  grpc_channel::attach(channel_, request_);
  server.io.execute(call, route_, std::move(request_));
}

// The last orders are followed by the response, which then finds the call ended.
void grpc_stream::take_orders() {
  const std::unique_ptr<grpc_orders> taken = ended_ ? nullptr : channel_->take();
  if (!taken) return;
  grpc_orders& orders = *taken;
  if (orders.headers || (!orders.messages.empty() && !has_sent_headers_))
    send_headers(std::move(orders.headers).value_or(http_fields()), true);
  if (!orders.messages.empty()) {
    if (unsent_.empty()) progress_ = around_.now;
    for (const auto& message : orders.messages) unsent_bytes_ += message.bytes.size();
    unsent_.splice(unsent_.end(), orders.messages);
    around_.session.resume(id_);
  }
  if (orders.status) return end(*orders.status, std::move(orders.trailers));
  if (orders.inflated && acquire_slot(slot_.value().call, orders.inflated->bytes))
    orders.inflated->granted();
  if (!orders.reader) return;
  reader_ = std::move(orders.reader);
  read_streamed();
}

void grpc_stream::responded(const http_response& response) {
  take_orders();
  if (!ended_) {  // The handler has thrown or dropped the call, and a part of it may still run.
    end(grpc_status_of(response));
    stop_.request_stop();
  }
  release_slot();
}

void grpc_stream::send_headers(http_fields more, bool has_body) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 3> constants{
      {{":status", "200"},
       {"content-type", "application/grpc"},
       {"grpc-accept-encoding", "gzip,deflate"}}};
  http_fields headers;
  headers.reserve(2 + more.size());
  headers.emplace_back("x-request-id", std::to_string(summary_->ids.request.value));
  if (terms_.uses_gzip) headers.emplace_back("grpc-encoding", "gzip");
  std::ranges::move(more, std::back_inserter(headers));
  has_sent_headers_ = true;
  around_.session.respond(id_, constants, headers, has_body);
}

http2_session::listener::produced grpc_stream::produce(std::span<char> buffer) {
  std::size_t size = 0;
  while (size < buffer.size() && !unsent_.empty()) {
    grpc_orders::message& first = unsent_.front();
    const std::size_t copied = first.bytes.copy(&buffer[size], buffer.size() - size, sent_offset_);
    size += copied;
    sent_offset_ += copied;
    progress_ = around_.now;
    if (sent_offset_ < first.bytes.size()) break;
    if (first.sent) first.sent();
    unsent_bytes_ -= std::exchange(sent_offset_, 0);
    unsent_.pop_front();
  }
  return {size, ended_ && unsent_.empty() && !is_closed_ ? &trailers_ : nullptr};
}

// The status follows the messages that wait.
void grpc_stream::end(const grpc_status& status, http_fields trailers) {
  record(status.code);
  if (is_closed_) return;
  if (unsent_.empty()) progress_ = around_.now;
  trailers_ = std::move(trailers);
  trailers_.emplace_back("grpc-status", std::to_string(static_cast<int>(status.code)));
  if (!status.message.empty())
    trailers_.emplace_back("grpc-message", encode_grpc_message(status.message));
  has_sent_headers_ ? around_.session.resume(id_) : send_headers(std::move(trailers_), false);
}

// The server ends the call in place of its handler.
void grpc_stream::abort(const grpc_status& status) {
  if (ended_) return;
  stop_.request_stop();  // first, or a call that only its callbacks own would count as dropped
  end(status, channel_ ? http_fields{} : http_fields{{"troupe-may-have-run", "false"}});
}

// After this reset, a client repeats the call by itself. If that brings it here again, it learns the reason.
void grpc_stream::refuse() {
  if (around_.began_in_drain) return abort({grpc_code::unavailable, "the node is stopping"});
  record(grpc_code::unavailable);
  progress_ = around_.now;
  around_.session.reset(id_, http2_session::reset_code::refused);
}

void grpc_stream::closed() {
  is_closed_ = true;
  abort({grpc_code::cancelled});
  unsent_.clear();
}

// Every call ends here.
void grpc_stream::record(grpc_code code) {
  server_context& server = around_.server;
  const time_point now = around_.now;
  ended_ = now;
  if (!summary_) summary_ = summary_of(request_, around_.address, server);
  if (channel_) channel_->close();
  reader_ = {};
  std::exchange(input_, {});
  if (!channel_) std::exchange(request_, {});
  const int status = equivalent_http_status(code);
  server.metrics.count_response(route_.get(), status, now - began_);
  server.log.write(*summary_, status, now - began_, server.settings.access_log_rate, now);
  if (!span_) return;
  span_->end = now.time_since_epoch();
  if (status >= 500) span_->code = status == 504 ? errc::deadline_exceeded : errc::internal;
  if (status >= 500 || !trace_state_.empty()) {
    span_->details = std::make_shared<const tracing::span_details>(tracing::span_details{
        .error = std::string(status >= 500 ? to_string(code) : ""), .trace_state = trace_state_});
  }
  server.traces->record(*std::move(span_));
}

time_point grpc_stream::stall_deadline() const {
  if (is_closed_ || (!ended_ && unsent_.empty())) return time_point::max();
  return progress_ + around_.server.settings.idle_time;
}

time_point grpc_stream::deadline() const {
  const duration request_time = around_.server.settings.request_time;
  if (ended_) return std::min(stall_deadline(), slot_ ? *ended_ + request_time : time_point::max());
  return std::min(terms_.deadline, slot_ ? stall_deadline() : upload_progress_ + request_time);
}

void grpc_stream::expire() {
  const time_point now = around_.now;
  if (stall_deadline() <= now) {
    around_.session.reset(id_, http2_session::reset_code::cancel);
    closed();
  } else if (ended_) {
    release_slot();
  } else if (terms_.deadline <= now) {
    abort({grpc_code::deadline_exceeded, "the call has not ended by its deadline"});
  } else {
    abort({grpc_code::deadline_exceeded, stalled_request});
  }
}

void grpc_stream::evict(const error& reason) {
  if (!ended_ && route_ && route_->on_overload) route_->on_overload();
  abort({grpc_code_of(reason.code), reason.text});
  if (unsent_.empty()) return;
  around_.session.reset(id_, http2_session::reset_code::cancel);
  closed();
}

void grpc_stream::interrupt(bool may_finish) {
  // A stream that only watches the node would go on for ever.
  if (may_finish && slot_ &&
      (route_->executor == http_executor::work || !(has_sent_headers_ || terms_.streams_requests)))
    return;
  if (!ended_ && !channel_) return refuse();
  abort({grpc_code::unavailable, "the node is stopping"});
  if (!may_finish && slot_) release_slot();
}

}  // namespace troupe::http
