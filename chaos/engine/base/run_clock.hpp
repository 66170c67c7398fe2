#pragma once

#include <troupe/interface.hpp>

#include <functional>

#include <troupe/ids.hpp>

namespace troupe::chaos {

/// The time of a run, virtual or real, and the actions that are planned in it.
class run_clock : public interface {
 public:
  [[nodiscard]] virtual time_point now() const noexcept = 0;
  /// Whether time passes only in `run_until`, and a computation takes only the time that faults and
  /// a model of its cost give it.
  [[nodiscard]] virtual bool is_virtual() const noexcept = 0;

  /// Calls `action` at `time`, or as soon as possible if that has passed. Actions run in
  /// `run_until`.
  virtual void call_at(time_point time, std::function<void()> action) = 0;
  void call_after(duration delay, std::function<void()> action) {
    call_at(now() + delay, std::move(action));
  }
  /// Runs everything that is due until `end`, and returns when it is `end`.
  virtual void run_until(time_point end) = 0;
};

}  // namespace troupe::chaos
