#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/http/request_reader.hpp"
#include "runtime/http/response_piece.hpp"
#include "runtime/http/route_request.hpp"

namespace troupe::http {

/// The decisions about one connection. It has no socket and no clock: it gets events with their time,
/// and gives orders to a `server_io`. It serves one request at a time, so pipelined requests are
/// answered in their order.
///
///   idle ──► reading ──► handling ──► writing ──► lingering ──► closed
///    ▲          └───── rejected ──────►┘ │
///    └──────────── keep-alive ───────────┘
///
/// Each phase has a time limit that counts from its beginning, so a client cannot extend it by moving
/// a byte now and then. Only `reading` begins anew, with each 4 KiB of a body. Each request that has begun
/// is counted and logged exactly once. A streamed response leaves during `handling`.
class connection {
 public:
  /// Closing a socket with unread bytes resets it, and the client may lose the last response. So the
  /// server discards what still arrives for this long, or until the client closes.
  static constexpr duration linger_time = std::chrono::seconds(1);

  connection(connection_id id, std::string address, server_context& server, time_point now);

  /// Call it before `received`. If the connection turns out to begin like HTTP/2, it returns all bytes so
  /// far, and is to be replaced.
  [[nodiscard]] std::optional<std::string> start_of_http2(std::string_view bytes);

  // The events of `server_io`.
  void received(std::string_view bytes, time_point now);
  void input_ended(time_point now);
  void sent(time_point now);
  void responded(const http_response& response, time_point now);
  void streamed(response_piece&& piece, time_point now);
  /// Nothing can be sent any more.
  void broken(time_point now);

  /// Replaces the deadline of the handler.
  void expire_at(time_point deadline) {
    if (is_handling()) request_->expire_at(deadline);
  }
  /// The deadline of the phase has come.
  void expire(time_point now);
  /// Ends the connection as soon as possible. A request without a response gets `reason`.
  void interrupt(const error& reason, time_point now);
  /// Gives up what the connection holds, because the server has reached a limit.
  void evict(time_point now);

  [[nodiscard]] bool is_closed() const noexcept { return phase_ == phase::closed; }
  [[nodiscard]] bool is_idle() const noexcept { return phase_ == phase::idle; }
  [[nodiscard]] bool is_handling() const noexcept { return phase_ == phase::handling; }
  [[nodiscard]] connection_table::usage usage() const;
  [[nodiscard]] const std::string& address() const noexcept { return address_; }

 private:
  enum class phase : std::uint8_t { idle, reading, handling, writing, lingering, closed };

  /// A streamed response, from its head until its last byte has left.
  struct open_stream {
    int status = 0;
    std::optional<time_point> sending_since = {};
    std::uint64_t bytes = 0;  // at the socket
    std::vector<sent_flag> pieces = {};
  };

  void read(time_point now);
  void receive_more(time_point now);
  void watch_for_disconnect();
  route_request& identified_request();
  [[nodiscard]] bool may_stay(time_point now) const;
  void begin_stream(const http_response& head, time_point now);
  void send_streamed(std::string bytes, time_point now);
  void end_stream(int status, bool is_whole, time_point now);
  void cut_stream(errc reason, time_point now);
  void dispatch(time_point now);
  void respond(const http_response& response, time_point now);
  void record(int status, time_point now);
  [[nodiscard]] time_point deadline() const;
  void enter(phase next, time_point now);

  connection_id id_;
  std::string address_;
  server_context& server_;
  phase phase_ = phase::idle;
  time_point phase_began_;
  time_point retirement_;
  request_reader reader_;
  std::optional<route_request> request_;
  std::unique_ptr<open_stream> stream_;
  std::uint64_t held_bytes_ = 0;  // of the request at its handler, or of the response
  bool keeps_alive_ = false;      // after the current response
  bool is_kept_ = false;          // after an earlier response
  bool knows_chunks_ = true;
  bool has_input_ended_ = false;
  std::optional<std::uint8_t> preface_bytes_ = 0;  // so far; `nullopt` after any other byte
};

}  // namespace troupe::http
