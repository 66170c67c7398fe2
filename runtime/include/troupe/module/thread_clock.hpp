#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <chrono>
#include <functional>

namespace troupe {

/// Gives the time to threads outside of the actor system, and tells them how long to block. This class
/// is the monotonic clock of the machine; a simulation derives its own. Thread-safe.
///
///   value.wait_until(clock.prepare_wait([&] { return value.ready(); }, deadline));
class thread_clock : public interface {
 public:
  [[nodiscard]] virtual time_point now() const { return std::chrono::steady_clock::now(); }

  /// To be called, without a lock, before a wait for `is_done`. Returns the time of the machine's clock
  /// until which the caller blocks. A simulation lets its own time pass here instead, and returns a time
  /// that is over.
  [[nodiscard]] virtual time_point prepare_wait(const std::function<bool()>& /*is_done*/,
                                                time_point until) const {
    return until;
  }

  /// False on the thread of a simulation that runs the actors: a wait would end at once there.
  [[nodiscard]] virtual bool may_wait() const { return true; }
};

}  // namespace troupe
