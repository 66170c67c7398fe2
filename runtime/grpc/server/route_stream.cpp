#include "runtime/grpc/server/route_stream.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <new>
#include <utility>

#include "runtime/http/connection.hpp"
#include "runtime/http/request_intake.hpp"

namespace troupe::http {

route_stream::route_stream(stream_id id, grpc_stream::surroundings& around,
                           grpc_stream::plain_head&& start)
    : around_(around),
      request_(around.server, start.began),
      content_(std::move(start.request)),
      head_bytes_(start.head.bytes),
      phase_began_(start.began),
      id_(id) {
  request_.identify(content_, around_.address);
  const bool is_client_waiting = content_.header("Expect").has_value();
  if (auto rejected = check_head(start.head)) {
    is_client_waiting ? respond(*rejected) : reject(*std::move(rejected));
  } else if (is_client_waiting) {
    around_.session.ask_for_body(id_);
  }
}

route_stream::~route_stream() {
  if (is_handling()) request_.cancel();
}

// The session sees to it that a length is a number, and that the body has it.
std::optional<http_response> route_stream::check_head(const http2_head& head) {
  if (auto rejected = head.complete_request(content_)) return rejected;
  const std::uint64_t length =
      parse_number<std::uint64_t>(content_.header("Content-Length").value_or("")).value_or(0);
  if (auto rejected = request_.check_head(content_, length > 0)) return rejected;
  const std::uint64_t max_bytes = around_.server.settings.body_limit_bytes;
  return length > max_bytes ? std::optional(body_too_large(length, max_bytes)) : std::nullopt;
}

void route_stream::reject(http_response response) {
  rejection_ = std::move(response);
  phase_ = phase::rejecting;
  phase_began_ = around_.now;
}

std::optional<http_response> route_stream::add_to_body(std::string_view bytes) try {
  if (auto rejected = request_.check_body()) return rejected;
  const std::uint64_t max_bytes = around_.server.settings.body_limit_bytes;
  if (body_bytes_ > max_bytes) return body_too_large(body_bytes_, max_bytes);
  if (is_upload_progress(content_.body.size(), body_bytes_)) phase_began_ = around_.now;
  content_.body += bytes;
  return std::nullopt;
} catch (const std::bad_alloc&) {
  request_.report_overload();
  return error_response(out_of_memory());
}

void route_stream::data_received(std::string_view bytes) {
  around_.session.consume(id_, bytes.size());
  if (has_status()) return;
  body_bytes_ += bytes.size();
  if (auto rejected = rejection_ ? std::nullopt : add_to_body(bytes)) reject(*std::move(rejected));
  if (rejection_ && body_bytes_ > max_discarded_bytes) respond(*rejection_);
}

void route_stream::request_ended() {
  if (has_status()) return;
  if (!rejection_) rejection_ = request_.admit(content_, id_ > 1, around_.now);
  if (rejection_) return respond(*rejection_);
  phase_ = phase::handling;
  call_ = around_.directory.next_call++;
  around_.directory.calls[call_] = {around_.connection, id_};
  around_.server.io.execute(call_, request_.handling_route(), std::exchange(content_, {}));
}

void route_stream::responded(const http_response& response) {
  try {
    respond(response);
  } catch (const std::bad_alloc&) {
    if (!is_handling() || !unsent_.empty()) throw;  // The copy of the body was not the cause.
    respond(error_response(out_of_memory()));
  }
}

void route_stream::respond(const http_response& response) {
  if (is_closed_) return record(http_status_of(errc::cancelled));
  if (streamed_status_) return end_stream(response.status, false);
  const std::optional<http_response> reworded = request_.reworded(response);
  const http_response& chosen = reworded ? *reworded : response;
  const bool has_body = request_.wants_body() && !chosen.body.empty();
  if (has_body) queue(chosen.body, nullptr);
  record(chosen.status);
  around_.session.respond(id_, {}, response_fields(chosen, request_.context(true)), has_body);
}

void route_stream::streamed(response_piece&& piece) {
  using step = response_piece::step;
  if (is_closed_) {
    if (piece.kind >= step::end) record(http_status_of(errc::cancelled));
    return;
  }
  request_.heartbeat().observe(piece, around_.now);
  switch (piece.kind) {
    case step::reminder: return;
    case step::head:
      streamed_status_ = piece.content.status;
      around_.session.respond(
          id_, {}, response_fields(piece.content, request_.context(true, body_framing::none)),
          request_.wants_body());
      if (!request_.wants_body()) end_stream(piece.content.status, false);
      return;
    case step::bytes:
      queue(std::move(piece.content.body), std::move(piece.is_sent));
      return around_.session.resume(id_);
    case step::end: return end_stream(streamed_status_.value(), true);
    case step::abort: return end_stream(http_status_of(errc::internal), false);
  }
}

void route_stream::queue(std::string bytes, sent_flag is_sent) {
  unsent_.push_back({std::move(bytes), around_.now, std::move(is_sent)});
  unsent_bytes_ += unsent_.back().bytes.size();
}

void route_stream::end_stream(int status, bool is_whole) {
  is_aborted_ = !is_whole;
  if (is_aborted_) request_.cancel();
  record(status);
  around_.session.resume(id_);
}

http2_session::listener::produced route_stream::produce(std::span<char> buffer) {
  static const http_fields no_trailers;
  std::size_t size = 0;
  while (size < buffer.size() && !unsent_.empty()) {
    const unsent_piece& first = unsent_.front();
    const std::size_t copied = first.bytes.copy(&buffer[size], buffer.size() - size, sent_offset_);
    size += copied;
    sent_offset_ += copied;
    if (sent_offset_ < first.bytes.size()) break;
    if (first.is_sent) *first.is_sent = true;
    unsent_bytes_ -= std::exchange(sent_offset_, 0);
    unsent_.pop_front();
  }
  if (!has_status() || !unsent_.empty()) return {size};
  if (!is_aborted_) return {size, &no_trailers};
  // A reset would overtake bytes of the same call.
  if (size == 0) around_.session.reset(id_, http2_session::reset_code::internal);
  return {size};
}

void route_stream::closed() {
  is_closed_ = true;
  if (is_handling()) request_.cancel();
  if (phase_ < phase::handling)
    record(rejection_ ? rejection_->status : http_status_of(errc::cancelled));
  unsent_.clear();
  unsent_bytes_ = 0;
}

// Every request ends here.
void route_stream::record(int status) {
  if (is_handling()) {
    request_.release_slot(body_bytes_);
    around_.directory.calls.erase(call_);
  }
  phase_ = phase::writing;
  phase_began_ = around_.now;
  std::exchange(content_.body, {});
  request_.record(status, around_.now);
}

time_point route_stream::stall_deadline() const {
  if (is_closed_ || (unsent_.empty() && !has_status())) return time_point::max();
  return (unsent_.empty() ? phase_began_ : unsent_.front().since) +
         around_.server.settings.request_time;
}

time_point route_stream::deadline() const {
  switch (phase_) {
    case phase::reading: return phase_began_ + around_.server.settings.request_time;
    case phase::rejecting: return phase_began_ + connection::linger_time;
    case phase::handling: return std::min(request_.next_time(), stall_deadline());
    case phase::writing: break;
  }
  return stall_deadline();
}

void route_stream::expire() {
  if (phase_ == phase::rejecting) return respond(*rejection_);
  if (is_handling() && request_.deadline() <= around_.now) {
    request_.cancel();
    return respond(error_response(handler_timeout()));
  }
  if (is_handling() && request_.heartbeat().due() <= around_.now) {
    if (auto comment = request_.heartbeat().beat()) streamed(*std::move(comment));
    return;
  }
  around_.server.metrics.timeouts.Increment();
  if (phase_ == phase::reading) return respond(request_timeout());
  around_.session.reset(id_, http2_session::reset_code::cancel);
  closed();
  if (is_handling()) record(http_status_of(errc::cancelled));
}

void route_stream::evict(const error& reason) {
  if (phase_ == phase::reading) request_.report_overload();
  if (phase_ < phase::handling) return respond(rejection_.value_or(error_response(reason)));
  around_.session.reset(id_, http2_session::reset_code::cancel);
  closed();
  if (is_handling()) record(http_status_of(reason.code));
}

void route_stream::interrupt(bool may_finish) {
  if (has_status() || (may_finish && is_handling())) return;
  request_.cancel();
  respond(rejection_.value_or(error_response({errc::stopping, "the node is stopping"})));
}

}  // namespace troupe::http
