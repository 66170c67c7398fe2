#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "messages/span.hpp"
#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/grpc/server/grpc_directory.hpp"
#include "runtime/grpc/server/http2_head.hpp"
#include "runtime/grpc/server/http2_session.hpp"
#include "runtime/http/server_context.hpp"

namespace troupe::http {

/// The decisions about one gRPC call. It has no socket and no clock. Three things end independently:
///
///   status:  open ──► ended            by the handler, the deadline, a reset or a broken rule
///   stream:  open ──► closed           once the status is sent, or by a reset
///   slot:    none ──► held ──► none    when the handler responds, or `http.request_time` after the status
///
/// So a client that resets its calls cannot start more work than one that waits. Each call is counted and
/// logged exactly once, with its status.
class grpc_stream {
 public:
  /// What belongs to its connection, and outlives it.
  struct surroundings {
    server_context& server;
    grpc_directory& directory;
    http2_session& session;
    connection_id connection = 0;
    std::string address;
    time_point now;  // of the current event
    bool began_in_drain = server.phase >= server_phase::draining;
  };

  /// Only the whole head says what a stream is, so each begins as a call.
  struct plain_head {
    http_request request;
    http2_head head;
    time_point began;
  };

  grpc_stream(stream_id id, surroundings& around)
      : id_(id), around_(around), began_(around.now), progress_(around.now) {
    request_.headers.reserve(8);
  }
  ~grpc_stream();
  grpc_stream(const grpc_stream&) = delete;
  grpc_stream& operator=(const grpc_stream&) = delete;

  // The events of the session.
  void header_received(std::string_view name, std::string_view value) {
    head_.add(request_, name, value);
  }
  /// Returns false if the request is no call of gRPC. Then only `take_head` may follow.
  [[nodiscard]] bool headers_ended();
  [[nodiscard]] plain_head take_head() { return {std::move(request_), std::move(head_), began_}; }
  void data_received(std::string_view bytes);
  void request_ended();
  void closed();
  [[nodiscard]] http2_session::listener::produced produce(std::span<char> buffer);

  // The events of the handler.
  void take_orders();
  void responded(const http_response& response);

  /// Its `deadline` has come.
  void expire();
  /// The server stops. A call at its handler goes on if it `may_finish` and will do so by itself.
  void interrupt(bool may_finish);
  /// Ends the call, and frees its messages at once.
  void evict(const error& reason);

  [[nodiscard]] bool is_over() const noexcept { return is_closed_ && !slot_; }
  [[nodiscard]] bool is_handling() const noexcept { return slot_.has_value(); }
  [[nodiscard]] bool has_status() const noexcept { return ended_.has_value(); }
  [[nodiscard]] time_point deadline() const;
  /// What it holds, without the message at its handler.
  [[nodiscard]] std::uint64_t bytes() const noexcept {
    const std::size_t body_bytes = channel_ ? 0 : request_.body.size();
    return is_closed_ ? 0 : head_.bytes + input_.unread_bytes() + body_bytes + unsent_bytes_;
  }

 private:
  struct slot {
    connection_id call = 0;
    http_executor executor = http_executor::work;
    client_id client = {};
    std::uint64_t bytes = 0;
  };

  void begin_call(bool has_known_type);
  [[nodiscard]] std::optional<grpc_status> check_access();
  [[nodiscard]] std::optional<grpc_status> read_terms();
  void begin_span();
  [[nodiscard]] std::optional<grpc_frame> next_message();
  void read_single();
  void read_streamed();
  [[nodiscard]] bool acquire_slot(connection_id call, std::uint64_t bytes);
  void release_slot();
  void dispatch();
  void send_headers(http_fields more, bool has_body);
  void end(const grpc_status& status, http_fields trailers = {});
  void abort(const grpc_status& status);
  void refuse();
  void record(grpc_code code);
  [[nodiscard]] time_point stall_deadline() const;

  stream_id id_;
  surroundings& around_;
  time_point began_;
  time_point upload_progress_ = began_;
  time_point progress_;  // since when the client has taken nothing of what waits for it
  std::optional<time_point> ended_;

  http_request request_;  // until it goes to the handler
  http2_head head_;
  std::optional<request_summary> summary_;  // is made when the head is read, or given up
  route_ptr route_;
  grpc_channel::terms terms_{time_point::max()};
  std::optional<tracing::span> span_;
  std::string trace_state_;

  grpc_frame_reader input_;
  grpc_encoding encoding_ = grpc_encoding::identity;  // of those messages that are compressed
  std::size_t unconsumed_bytes_ = 0;  // by which the client's window is still smaller
  std::move_only_function<void(std::optional<grpc_frame>)> reader_;
  std::uint64_t message_bytes_ = 0;  // the `known_size` of the only one
  bool has_message_ = false;
  bool has_request_ended_ = false;

  std::optional<slot> slot_;
  std::shared_ptr<grpc_channel> channel_;
  std::stop_source stop_{std::nostopstate};

  std::list<grpc_orders::message> unsent_;
  std::size_t sent_offset_ = 0;  // in the first of them
  std::uint64_t unsent_bytes_ = 0;
  http_fields trailers_;
  bool has_sent_headers_ = false;
  bool is_closed_ = false;  // Nothing more is sent.
};

}  // namespace troupe::http
