#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <atomic>

namespace troupe::detail {

/// The module whose calls a stop can await beyond `node.drain_time`. Only a command knows whether the user has chosen
/// that time, so it is the command that extends the drain.
class call_drain : public interface {
 public:
  /// Kubernetes kills a process after 30 s by default.
  static constexpr duration max_extended_time = std::chrono::seconds(25);

  void extend_drain() noexcept { is_extended_ = true; }
  [[nodiscard]] bool is_drain_extended() const noexcept { return is_extended_; }
  /// Blocks until each call has its response, which its deadline enforces, or `until` is reached.
  virtual void await_calls(time_point until) = 0;

 private:
  std::atomic<bool> is_extended_ = false;
};

}  // namespace troupe::detail
