#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>

#include "chaos/engine/base/run_clock.hpp"

namespace troupe::chaos {

/// Runs actions in real time, on the thread that calls `run_until`. Actions can be planned from any
/// thread.
class event_loop final : public run_clock {
 public:
  [[nodiscard]] time_point now() const noexcept override {
    return std::chrono::steady_clock::now();
  }
  [[nodiscard]] bool is_virtual() const noexcept override { return false; }

  void call_at(time_point time, std::function<void()> action) override;
  void post(std::function<void()> action) { call_at(now(), std::move(action)); }
  /// Forgets all planned actions.
  void clear();

  void run_until(time_point end) override;

 private:
  [[nodiscard]] std::function<void()> next(time_point end);

  std::mutex lock_;
  std::condition_variable changed_;
  std::multimap<time_point, std::function<void()>> calls_;
};

}  // namespace troupe::chaos
