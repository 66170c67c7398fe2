#pragma once

#include <map>
#include <string>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// The timers of a stored key that were set on a scale of the `wall_clock` which this node does not know, as before its
/// start. Their stored times are right, and their local ones only as right as the clock. For all others it is the reverse.
class inherited_timers {
 public:
  inherited_timers() = default;
  inherited_timers(const wire::KeyTimers& stored, const cluster_context& context);

  /// Whether the clock was corrected since, or the store has timers on an outdated scale.
  [[nodiscard]] bool needs_update(const wall_clock& clock) const noexcept {
    return revision_ != clock.revision();
  }
  /// Gives them their local times by today's clock. Returns whether there are others, which must be written again.
  bool update(detail::key_timers& timers, const cluster_context& context);
  /// Like `timers_to_wire`, but those that no handler has replaced keep their stored times.
  [[nodiscard]] wire::KeyTimers to_wire(const detail::key_timers& timers,
                                        const cluster_context& context);

 private:
  struct stored_time {
    time_point due;
    std::int64_t due_ms = 0;
    std::uint64_t scale = 0;
  };

  void forget_replaced(const detail::key_timers& timers);

  std::map<std::string, stored_time> by_name_;
  std::uint64_t revision_ = 0;  // of the clock
};

}  // namespace troupe::cluster
