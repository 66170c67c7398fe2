#pragma once

// Writes and reads the frames of a stream of sends.

#include <troupe/ids.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/calls/send_batch.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// Of one node. One receiver may have half of them.
inline constexpr std::size_t max_open_sends = 100'000;
/// A send of a stream has the time of a local one, which is at least this.
inline constexpr duration streamed_send_time = std::chrono::minutes(1);
/// A frame with several sends has about this size at most.
inline constexpr std::size_t max_bytes_of_stream_frame = 16U << 10U;

/// What many sends have in common.
struct send_kind {
  /// The call lacks only the key, the payload and the ids. Its `remaining_ns` is the time of each send.
  explicit send_kind(wire::Call its_call, std::stop_token its_cancel = {});

  [[nodiscard]] bool operator==(const send_kind& other) const {
    return this == &other || (bytes == other.bytes && cancel == other.cancel);
  }

  wire::Call call;
  std::string bytes = call.SerializeAsString();
  std::stop_token cancel;  // see `call_request::cancel`
  bool fits_stream;
};

/// It refers to texts and messages of others.
struct streamed_send {
  std::string_view key;
  batched_send content;
};

/// Gathers the sends for one link until that writes its next bytes.
class sends_writer {
 public:
  /// False if the frame should be written before this send is added.
  [[nodiscard]] bool has_room(const streamed_send& send) const noexcept;
  void add(const std::shared_ptr<const send_kind>& kind, const streamed_send& send);
  [[nodiscard]] bool empty() const noexcept { return kinds_.empty(); }
  [[nodiscard]] bool is_full() const noexcept { return bytes_ >= max_bytes_of_stream_frame; }
  /// The caller sets the fields that are not about single sends.
  [[nodiscard]] wire::Sends& frame() noexcept { return frame_; }
  void clear();

 private:
  [[nodiscard]] std::uint32_t index_of(const std::shared_ptr<const send_kind>& kind);

  wire::Sends frame_;
  std::vector<std::shared_ptr<const send_kind>> kinds_;
  std::size_t bytes_ = 0;
};

/// Whether it has whole sends, and nothing else. The next three need that.
[[nodiscard]] bool is_valid(const wire::Sends& frame);
[[nodiscard]] inline int count_of(const wire::Sends& frame) { return count_of(frame.columns()); }
/// An index of `Sends.commons`.
[[nodiscard]] inline int common_at(const wire::Sends& frame, int index) {
  return static_cast<int>(frame.places(2 * index));
}
[[nodiscard]] std::string_view key_at(const wire::Sends& frame, int index);

}  // namespace troupe::cluster
