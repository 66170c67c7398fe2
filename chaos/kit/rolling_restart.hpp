#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "chaos/engine/simulator/simulated_node.hpp"

namespace troupe::chaos {

/// Restarts nodes as an orchestrator does: one at a time, and the next only when the last is ready again.
class rolling_restart {
 public:
  explicit rolling_restart(simulation& clock) : clock_(clock) {}

  /// See `detail::restart_in_turns`. A node that has its turn keeps it, so a rollback first takes the one that is stuck.
  void begin(std::vector<simulated_node*> nodes, std::function<bool(std::size_t)> prepare) {
    nodes_ = std::move(nodes);
    prepare_ = std::move(prepare);
    if (is_done()) advance();
  }
  [[nodiscard]] bool is_done() const noexcept { return !turn_; }
  void abort() {
    nodes_.clear();
    turn_.reset();
  }

 private:
  [[nodiscard]] bool is_ready(std::size_t index) const {
    return nodes_.at(index)->is_up() && !nodes_.at(index)->core().check_readiness();
  }

  void advance() {
    if (turn_ && !prepare_(*turn_) && is_ready(*turn_)) turn_.reset();
    for (std::size_t index = 0; !turn_ && index < nodes_.size(); ++index) {
      if (prepare_(index)) turn_ = index;
    }
    if (!turn_) return;
    if (prepare_(*turn_) && nodes_.at(*turn_)->is_up()) nodes_.at(*turn_)->restart();
    clock_.call_after(std::chrono::seconds(1), [this] { advance(); });
  }

  simulation& clock_;
  std::vector<simulated_node*> nodes_;
  std::function<bool(std::size_t)> prepare_;
  std::optional<std::size_t> turn_;
};

}  // namespace troupe::chaos
