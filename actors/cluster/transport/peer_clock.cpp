#include "actors/cluster/transport/peer_clock.hpp"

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

void advance(wire::Clock& clock, duration time) {
  const auto later = [time](std::int64_t time_ms) {
    return std::min(time_ms, INT64_MAX / 2) + time / std::chrono::milliseconds(1);
  };
  clock.set_time_ms(later(clock.time_ms()));
  clock.set_system_ms(later(clock.system_ms()));
}

}  // namespace

void peer_clock::receive(wire::Frame& frame, time_point now) {
  if (frame.has_hello()) observe(frame.hello().monotonic_ns(), now);
  if (frame.has_call()) {
    wire::Call& call = *frame.mutable_call();
    const std::int64_t waited_ns = observe(call.monotonic_ns(), now).count();
    if (!is_useful_when_late(call))
      call.set_remaining_ns(std::max(call.remaining_ns(), waited_ns) - waited_ns);
  } else if (frame.has_sends()) {
    const std::int64_t waited_ns = observe(frame.sends().monotonic_ns(), now).count();
    for (wire::Call& call : *frame.mutable_sends()->mutable_commons())
      call.set_remaining_ns(std::max(call.remaining_ns(), waited_ns) - waited_ns);
  } else if (frame.has_heartbeat()) {
    wire::Heartbeat& heartbeat = *frame.mutable_heartbeat();
    if (offset_ && is_clock_stamp(heartbeat.echoed_ns()) &&
        is_clock_stamp(heartbeat.monotonic_ns()))
      offset_ = std::max(*offset_, duration(heartbeat.echoed_ns() - heartbeat.monotonic_ns()));
    const duration waited = observe(heartbeat.monotonic_ns(), now);
    if (heartbeat.has_clock()) advance(*heartbeat.mutable_clock(), waited);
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
