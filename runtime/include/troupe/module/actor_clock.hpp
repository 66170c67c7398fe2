#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <memory>

namespace troupe {

/// A clock that differs from the actor system's clock: it can be skewed, drift, or run ahead by the
/// duration of the running handler. Only the chaos simulator provides one.
class simulated_clock : public interface {
 public:
  /// Returns what this clock shows at `system_time`, the time of the actor system.
  [[nodiscard]] virtual time_point at(time_point system_time) const = 0;
  /// Converts a delay on this clock to a delay on the clock of the actor system.
  [[nodiscard]] virtual duration common_delay(duration delay) const = 0;
};

/// Gives actors the time and sends them delayed messages. It uses the clock of the actor system,
/// which is virtual under the test scheduler. Code in actors/ must not get the time in any other
/// way.
struct actor_clock {
  std::shared_ptr<const simulated_clock> clock = {};  // null: the clock of the actor system

  template <class Self>
  [[nodiscard]] time_point now(Self* self) const {
    const auto system_time = self->clock().now();
    return clock ? clock->at(system_time) : system_time;
  }

  template <class Self, class Message>
  void send_after(Self* self, duration delay, Message message) const {
    self->delayed_send(self, clock ? clock->common_delay(delay) : delay, message);
  }
};

}  // namespace troupe
