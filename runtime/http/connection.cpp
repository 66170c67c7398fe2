#include "runtime/http/connection.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <new>
#include <utility>

#include "runtime/http/request_intake.hpp"

namespace troupe::http {
namespace {

// Returns false if there is no memory for it.
bool try_append(std::string& bytes, const std::string& more) try {
  bytes += more;
  return true;
} catch (const std::bad_alloc&) {
  return false;
}

}  // namespace

connection::connection(connection_id id, std::string address, server_context& server,
                       time_point now)
    : id_(id),
      address_(std::move(address)),
      server_(server),
      phase_began_(now),
      retirement_(server.retirement_of(id, now)) {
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
  const std::size_t known_bytes = reader_.body_bytes();
  reader_.add(bytes);
  // In the other phases the bytes wait for their turn, and no more are asked for until then.
  if (phase_ == phase::idle || phase_ == phase::reading) read(now);
  if (phase_ == phase::reading && is_upload_progress(known_bytes, reader_.body_bytes()))
    enter(phase::reading, now);
}

void connection::read(time_point now) {
  using progress = request_reader::progress;
  if (phase_ == phase::idle) {
    if (!reader_.has_next_request()) return receive_more(now);
    enter(phase::reading, now);
    request_.emplace(server_, now);
    keeps_alive_ = false;  // until it is known where this request ends
  }
  auto state = progress::incomplete;
  try {
    state = reader_.read(server_.settings.body_limit_bytes);
  } catch (const std::bad_alloc&) {
    if (!request_->route()) throw;  // Only a body is large enough to be the cause.
    request_->report_overload();
    return interrupt(out_of_memory(), now);
  }
  const bool is_head_new = state == progress::head;
  if (is_head_new) {
    if (auto rejected = identified_request().check_head(reader_.request(), reader_.has_body())) {
      keeps_alive_ = reader_.keeps_alive() && !reader_.has_body();
      return respond(*rejected, now);
    }
    state = reader_.read(server_.settings.body_limit_bytes);
  }
  if (state == progress::invalid) return respond(reader_.problem(), now);
  if (state == progress::complete) return dispatch(now);
  if (is_head_new && reader_.request().header("Expect")) {
    server_.io.send(id_, "HTTP/1.1 100 Continue\r\n\r\n");
  }
  receive_more(now);
}

void connection::receive_more(time_point now) {
  has_input_ended_ ? input_ended(now) : server_.io.receive(id_);
}

route_request& connection::identified_request() {
  if (!request_->is_identified()) request_->identify(reader_.request(), address_);
  return *request_;
}

void connection::dispatch(time_point now) {
  keeps_alive_ = reader_.keeps_alive();
  knows_chunks_ = reader_.knows_chunks();
  const bool is_work = request_->route()->executor == http_executor::work;
  http_request& request = reader_.request();
  if (const auto rejected = request_->admit(request, is_kept_, now)) return respond(*rejected, now);
  held_bytes_ = request.body.size();
  enter(phase::handling, now);
  server_.io.execute(id_, request_->handling_route(), std::move(request));
  reader_.finish();
  if (is_work) watch_for_disconnect();
}

// Only by reading does the server learn that the client has left. One that has only closed its sending side
// looks the same.
void connection::watch_for_disconnect() {
  if (reader_.unread_bytes() == 0 && !has_input_ended_) server_.io.receive(id_);
}

void connection::input_ended(time_point now) {
  has_input_ended_ = true;
  switch (phase_) {
    case phase::reading:
      return respond(rejection(400, "the connection ended in the middle of the request"), now);
    // The request keeps its slot until the handler has responded. Otherwise a client could start any
    // amount of work by leaving again and again.
    case phase::handling:
      request_->cancel();
      if (stream_) stream_->pieces.clear();
      return;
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
  if (!request_->is_cancelled()) return respond(response, now);
  interrupt(
      {errc::cancelled,
       "the client seems to have left; keep the sending side open until the response has come"},
      now);
}

void connection::streamed(response_piece&& piece, time_point now) {
  using step = response_piece::step;
  if (phase_ != phase::handling) return;
  request_->heartbeat().observe(piece, now);
  if (piece.kind == step::reminder) return;
  if (piece.kind == step::head) return begin_stream(piece.content, now);
  if (request_->is_cancelled()) {
    if (piece.kind != step::bytes) cut_stream(errc::cancelled, now);
    return;
  }
  if (piece.kind == step::end) return end_stream(stream_->status, true, now);
  if (piece.kind == step::abort) return end_stream(http_status_of(errc::internal), false, now);
  std::string& bytes = piece.content.body;
  if (!bytes.empty()) send_streamed(knows_chunks_ ? body_chunk(bytes) : std::move(bytes), now);
  if (stream_->sending_since) return stream_->pieces.push_back(std::move(piece.is_sent));
  *piece.is_sent = true;
}

void connection::begin_stream(const http_response& head, time_point now) {
  watch_for_disconnect();
  keeps_alive_ = may_stay(now) && knows_chunks_ && request_->wants_body();
  stream_ = std::make_unique<open_stream>(open_stream{.status = head.status});
  const body_framing framing = knows_chunks_ ? body_framing::chunks : body_framing::none;
  send_streamed(response_head(head, request_->context(keeps_alive_, framing)), now);
  if (!request_->wants_body()) end_stream(head.status, false, now);
}

void connection::send_streamed(std::string bytes, time_point now) {
  stream_->sending_since = stream_->sending_since.value_or(now);
  stream_->bytes += bytes.size();
  server_.io.send(id_, std::move(bytes));
}

// A client knows a broken body by the lack of its last chunk.
void connection::end_stream(int status, bool is_whole, time_point now) {
  if (!is_whole) request_->cancel();
  if (is_whole && knows_chunks_) send_streamed(body_chunk({}), now);
  keeps_alive_ = keeps_alive_ && is_whole && server_.phase < server_phase::draining;
  record(status, now);
  held_bytes_ = 0;
  enter(phase::writing, now);
  if (!stream_->sending_since) sent(now);
}

void connection::cut_stream(errc reason, time_point now) {
  request_->cancel();
  record(http_status_of(reason), now);
  enter(phase::closed, now);
}

bool connection::may_stay(time_point now) const {
  return keeps_alive_ && server_.phase == server_phase::serving && now < retirement_;
}

void connection::respond(const http_response& response, time_point now) {
  if (stream_) return end_stream(response.status, false, now);
  keeps_alive_ = may_stay(now);
  const auto head_of = [this](const http_response& sent) {
    return response_head(sent, request_->context(keeps_alive_));
  };
  const std::optional<http_response> reworded = identified_request().reworded(response);
  const http_response& chosen = reworded ? *reworded : response;
  auto bytes = head_of(chosen);
  int status = response.status;
  if (request_->wants_body() && !try_append(bytes, chosen.body)) {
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
  if (phase_ == phase::handling) request_->release_slot(held_bytes_);
  identified_request().record(status, now);
  request_.reset();
}

void connection::sent(time_point now) {
  if (stream_) {
    for (const sent_flag& is_sent : stream_->pieces) *is_sent = true;
    *stream_ = {.status = stream_->status};
    if (!is_handling()) stream_.reset();
  }
  if (phase_ != phase::writing) return;  // it was "100 Continue", or a piece of a stream
  is_kept_ = true;
  held_bytes_ = 0;
  enter(keeps_alive_ ? phase::idle : phase::lingering, now);
  if (keeps_alive_) return read(now);
  server_.io.end_output(id_);
  receive_more(now);
}

void connection::expire(time_point now) {
  if (is_handling() && request_->heartbeat().due() <= now) {
    if (auto comment = request_->heartbeat().beat()) streamed(*std::move(comment), now);
    return;
  }
  if (phase_ == phase::handling) {
    if (!stream_ || request_->deadline() <= now) return interrupt(handler_timeout(), now);
    server_.metrics.timeouts.Increment();
    return cut_stream(errc::cancelled, now);
  }
  if (phase_ == phase::reading || phase_ == phase::writing) server_.metrics.timeouts.Increment();
  if (phase_ != phase::reading) return enter(phase::closed, now);
  respond(request_timeout(), now);
}

void connection::interrupt(const error& reason, time_point now) {
  keeps_alive_ = false;
  if (phase_ == phase::idle) return enter(phase::closed, now);
  if (!request_) return;
  request_->cancel();
  respond(error_response(reason), now);
}

void connection::evict(time_point now) {
  server_.metrics.evictions.Increment();
  if (is_handling()) return cut_stream(errc::overloaded, now);
  if (phase_ != phase::reading) return enter(phase::closed, now);
  request_->report_overload();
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
    case phase::handling: return request_->next_time();
    case phase::lingering:
    case phase::closed: break;
  }
  return phase_began_ + linger_time;
}

connection_table::usage connection::usage() const {
  if (stream_ && stream_->sending_since) {
    return {
        .waiting_since = stream_->sending_since,
        .bytes = held_bytes_ + reader_.buffered_bytes() + stream_->bytes,
        .deadline = std::min(deadline(), *stream_->sending_since + server_.settings.request_time)};
  }
  return {.waiting_since = is_handling() ? std::nullopt : std::optional(phase_began_),
          .bytes = held_bytes_ + reader_.buffered_bytes(),
          .deadline = deadline()};
}

}  // namespace troupe::http
