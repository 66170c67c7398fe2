#pragma once

#include <deque>
#include <optional>

#include "actors/cluster/calls/replies.hpp"

namespace troupe::cluster {

/// Sends the chunks of one streamed call to the node of its caller, as fast as the reader takes them, and then the reply.
/// For the handler a chunk is taken once it is sent, so a stream does not wait for each round trip.
///
/// Each function may call `respond`, so its caller must keep the object alive.
class chunk_window {
 public:
  /// One chunk may be larger.
  static constexpr std::size_t max_untaken_bytes = 256U << 10U;

  struct dependencies {
    std::function<error(wire::Chunk chunk)> send;
    reply_callback respond;
    time_point deadline;
  };

  explicit chunk_window(dependencies deps) : deps_(std::move(deps)) {}

  void write(wire::Chunk chunk, std::function<void()> taken);
  /// The reader has taken a chunk.
  void confirm();
  /// To be called once, with the reply of the service.
  void finish(wire::Reply&& reply);
  /// Cancels the call, and sends nothing more.
  void abandon();

  [[nodiscard]] std::stop_token cancellation() const noexcept { return cancel_.get_token(); }
  /// Whether only a reply is left, which its caller no longer expects.
  [[nodiscard]] bool has_expired(time_point now) const noexcept {
    return reply_ && now >= deps_.deadline;
  }

 private:
  struct waiting_chunk {
    wire::Chunk chunk;
    std::function<void()> taken;
  };

  [[nodiscard]] bool has_room() const;
  void send_waiting();
  void send_reply(wire::Reply&& reply);

  dependencies deps_;
  std::deque<waiting_chunk> waiting_;
  std::deque<std::size_t> untaken_sizes_;
  std::optional<wire::Reply> reply_;  // while chunks wait
  std::stop_source cancel_;
};

}  // namespace troupe::cluster
