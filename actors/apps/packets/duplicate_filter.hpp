#pragma once

#include <vector>

#include "actors/apps/packets/link_layer.hpp"

namespace troupe::ingest {

/// Recognises packets that were sent once but captured several times, by a mirror port or on several
/// interfaces. A copy has the same bytes from the network layer on, except for the hop limit. But a device may
/// also send the same bytes twice. So, within 5 ms, a packet is a copy only if
///
/// - it was seen at another point: its link header or hop limit differs, or
/// - it is TCP or has an IPv4 identification, and is one of the first three repetitions, or
/// - it is the first repetition, and comes within 100 us.
class duplicate_filter {
 public:
  /// `content` lies within the bytes of `packet`. A packet without a time is never a copy.
  [[nodiscard]] bool is_copy(byte_view packet, duration time, const frame& content);

 private:
  struct sighting {
    std::uint64_t content_hash = 0;
    std::uint64_t capture_point = 0;
    duration time{0};
    std::uint64_t repetitions = 0;
  };

  std::vector<sighting>
      recent_;  // a hash table in which new packets replace the oldest of their bucket
};

}  // namespace troupe::ingest
