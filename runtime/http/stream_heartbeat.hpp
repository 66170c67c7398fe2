#pragma once

#include <optional>
#include <string>

#include "runtime/http/response_piece.hpp"

namespace troupe::http {

/// Keeps a quiet stream of server-sent events open, which proxies would drop. It decides when a comment is due, or
/// before the head, a reminder of the handler. A comment stands only between two events, and in no other type of stream.
class stream_heartbeat {
 public:
  static constexpr duration period = std::chrono::seconds(15);

  /// To be called with each piece of the response, also with a comment.
  void observe(const response_piece& piece, time_point now);
  [[nodiscard]] time_point due() const noexcept { return due_; }
  /// To be called when it is due. Reminds the handler, or returns the comment to send.
  [[nodiscard]] std::optional<response_piece> beat();

 private:
  time_point due_ = time_point::max();
  sent_flag reminder_;
  std::optional<std::string> last_bytes_;  // `nullopt` unless it is a stream of events
};

}  // namespace troupe::http
