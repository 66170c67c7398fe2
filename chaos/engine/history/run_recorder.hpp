#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "chaos/engine/base/run_lock.hpp"
#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// Writes the history of a run. Events may be added from any thread. Everything else belongs to the
/// thread that plays the scenario.
class run_recorder {
 public:
  explicit run_recorder(run_lock& lock) : lock_(lock) {}

  [[nodiscard]] run_history& history() noexcept { return history_; }

  void add(event_record event) {
    const std::lock_guard hold(lock_);
    if (listeners_.empty()) return history_.add(std::move(event));
    history_.add(event);
    for (const auto& listener : listeners_) listener(event);
  }

  /// Calls `listener` for each later event, while its cause is still running. Only for simulations.
  void listen(std::function<void(const event_record&)> listener) {
    listeners_.push_back(std::move(listener));
  }
  void remove_listeners() noexcept { listeners_.clear(); }

  /// Selects the request whose steps are recorded. 0 means none.
  void trace(std::uint64_t request) noexcept { traced_request_ = request; }
  [[nodiscard]] bool is_tracing() const noexcept { return traced_request_ != 0; }
  /// Records that a message of this kind has reached `target`, if it belongs to the traced request.
  void add_step(std::uint64_t request, trace_record step) {
    if (request == traced_request_) history_.trace.push_back(std::move(step));
  }

 private:
  run_lock& lock_;
  run_history history_;
  std::vector<std::function<void(const event_record&)>> listeners_;
  std::uint64_t traced_request_ = 0;
};

}  // namespace troupe::chaos
