#pragma once

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/carriers/carrier.hpp"
#include "messages/codecs/deflate.hpp"

namespace troupe::carriers {

inline constexpr std::string_view incomplete_message =
    "a message lacks bytes that the capture does not have, and was left out";
inline constexpr std::string_view skipped_bytes =
    "bytes that begin no message were skipped, behind a lost packet or a defect";

/// Removes and returns the first `size` bytes, or all if there are fewer.
inline std::string_view take(std::string_view& rest, std::uint64_t size) {
  const std::string_view part = rest.substr(0, size);
  rest.remove_prefix(part.size());
  return part;
}

/// Returns the big-endian number of `width` bytes at `offset`. Bytes behind the end count as 0.
[[nodiscard]] inline std::uint64_t number_at(std::string_view bytes, std::size_t offset,
                                             std::size_t width = 1) {
  std::uint64_t value = 0;
  for (std::size_t i = offset; i < offset + width; ++i)
    value = value << 8U | (i < bytes.size() ? as_bytes(bytes)[i] : 0U);
  return value;
}

/// Moves bytes from `rest` to `target` until that has `size`, and returns whether it has.
inline bool fill(std::string& target, std::size_t size, std::string_view& rest) {
  if (target.size() < size) target += take(rest, size - target.size());
  return target.size() >= size;
}

/// Collects one message from its parts. Bytes over the limit are only counted.
class message_buffer {
 public:
  /// The memory of zlib's state and window.
  static constexpr std::size_t inflater_bytes = std::size_t{40} << 10U;
  static constexpr std::size_t max_inflated_bytes = std::size_t{16} << 20U;

  /// `source` is the packet of the part. The first one is the origin of the message.
  void append(std::string_view part, const piece& source, std::size_t limit_bytes);
  /// Returns what the part inflates to, for `append`. After `too_large` and `damaged`, that and the buffer are empty,
  /// and `out` has the reason.
  [[nodiscard]] codecs::inflated inflate(std::string_view part, const piece& source,
                                         codecs::inflater& inflater, context& shared, output& out);
  /// Passes the message on unless it is empty, and begins the next one.
  void deliver(std::string_view layer, output& out);
  /// Reports the message as incomplete unless it is empty, and begins the next one.
  void drop(output& out);
  void clear();

  [[nodiscard]] piece message() const;
  [[nodiscard]] std::uint64_t full_size() const { return full_size_; }
  [[nodiscard]] std::size_t held_bytes() const { return bytes_.size(); }

 private:
  std::string bytes_;
  std::uint64_t full_size_ = 0;
  piece first_;  // without bytes
};

}  // namespace troupe::carriers
