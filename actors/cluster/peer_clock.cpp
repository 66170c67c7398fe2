#include "actors/cluster/peer_clock.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

// No sum of such values overflows.
bool is_clock_stamp(std::int64_t nanoseconds) {
  return nanoseconds > 0 && nanoseconds < std::int64_t{1} << 61U;
}

bool is_useful_when_late(const wire::Call& call) {
  return call.has_order() && (call.order().kind() == wire::Order::INVALIDATE ||
                              call.order().kind() == wire::Order::INVALIDATE_ALL);
}

}  // namespace

void peer_clock::receive(wire::Frame& frame, time_point now) {
  if (frame.has_hello()) observe(frame.hello().monotonic_ns(), now);
  // An older node that relays a call passes on the stamp of a third clock.
  if (!offset_) return;
  if (frame.has_call()) {
    wire::Call& call = *frame.mutable_call();
    const std::int64_t waited_ns = observe(call.monotonic_ns(), now).count();
    if (!is_useful_when_late(call))
      call.set_remaining_ns(std::max(call.remaining_ns(), waited_ns) - waited_ns);
  } else if (frame.has_heartbeat()) {
    const wire::Heartbeat& heartbeat = frame.heartbeat();
    if (is_clock_stamp(heartbeat.echoed_ns()) && is_clock_stamp(heartbeat.monotonic_ns()))
      offset_ = std::max(*offset_, duration(heartbeat.echoed_ns() - heartbeat.monotonic_ns()));
    observe(heartbeat.monotonic_ns(), now);
  }
}

duration peer_clock::observe(std::int64_t sent_ns, time_point now) {
  if (!is_clock_stamp(sent_ns)) return {};
  last_stamp_ = duration(sent_ns);
  const duration sample = now.time_since_epoch() - last_stamp_;
  offset_ = offset_ ? std::min(sample, *offset_ + (now - last_arrival_) / drift_divisor) : sample;
  last_arrival_ = now;
  return sample - *offset_;
}

wire::Frame peer_clock::stamp_heartbeat(wire::Frame frame, time_point now) const {
  wire::Heartbeat& heartbeat = *frame.mutable_heartbeat();
  heartbeat.set_monotonic_ns(now.time_since_epoch().count());
  const duration age = now - last_arrival_;
  if (offset_) heartbeat.set_echoed_ns((last_stamp_ + age - age / drift_divisor).count());
  return frame;
}

}  // namespace troupe::cluster
