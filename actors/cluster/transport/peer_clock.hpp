#pragma once

#include <troupe/ids.hpp>

#include <optional>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// Relates the monotonic clock at the other end of one connection to that of this node, so that the time
/// for which a call has waited in a socket counts against its deadline.
///
/// No frame arrives before it was sent, so the least `arrival - sent` is an upper bound of the offset
/// between the clocks. It is too high by the delay of the fastest frame, and grows by `1 / drift_divisor`
/// of its age. The echo in a heartbeat is a lower bound, which repairs it after a clock has stood still.
class peer_clock {
 public:
  /// NTP changes the rate of each clock by at most 500 ppm.
  static constexpr int drift_divisor = 1000;

  /// Learns from the stamp of the frame, and shortens the `remaining_ns` of a call, down to 0.
  /// The wall clock in a heartbeat gains the time for which that has waited.
  void receive(wire::Frame& frame, time_point now);
  [[nodiscard]] wire::Frame stamp_heartbeat(wire::Frame frame, time_point now) const;

 private:
  /// Returns by how much the frame was slower than the fastest one.
  duration observe(std::int64_t sent_ns, time_point now);

  std::optional<duration> offset_;  // `nullopt` until the first stamp
  duration last_stamp_{0};
  time_point last_arrival_;
};

}  // namespace troupe::cluster
