#pragma once

#include <map>
#include <set>

#include "runtime/supervision/child_lifecycle.hpp"
#include "runtime/supervision/commands.hpp"

namespace troupe::supervision {

/// The children of one supervisor in start order. It starts children in this order and stops them
/// in the reverse order, one after another. `restart_policy` decides which children start and stop.
class child_sequence {
 public:
  explicit child_sequence(strategy restart_strategy) noexcept : strategy_(restart_strategy) {}

  /// Adds a child after all others. The keys are 1, 2, ...
  child_key add(child_spec spec);
  void remove(child_key key) {
    children_.erase(key);
    unsettled_.erase(key);
  }

  /// Returns null if there is no child with this key. A child may be changed only until the next call of another
  /// function.
  [[nodiscard]] child_lifecycle* find(child_key key);
  [[nodiscard]] const child_lifecycle* find(child_key key) const;
  [[nodiscard]] child_key first_key() const { return children_.begin()->first; }
  [[nodiscard]] child_key last_key() const noexcept { return last_key_; }

  /// Starts the children whose pause is over and whose turn it is. With a group strategy every
  /// child waits for the children before it. With one_for_one that holds only for the first start
  /// of a child.
  void start_waiting(time_point now, commands& out);
  /// Stops one child at a time, beginning with the last. Returns true once no child from `lowest`
  /// on is alive.
  [[nodiscard]] bool stop_down_to(child_key lowest, time_point now, commands& out);
  /// Kills the children that have not ended within their shutdown time.
  void kill_overdue(time_point now, commands& out);

  /// Lets all children from `lowest` on wait for their start. None of them may be alive. A
  /// temporary child that has ended stays ended.
  void await_restart(child_key lowest);
  /// Retires the children that wait for their start.
  void cancel_starts();

  /// Whether every child is running or has ended for good.
  [[nodiscard]] bool all_settled() const;
  [[nodiscard]] bool all_significant_ended() const;
  /// The earliest time at which a child must be started or killed, or time_point::max().
  [[nodiscard]] time_point next_due(time_point now) const;

 private:
  [[nodiscard]] bool is_settled(child_key key) const;

  strategy strategy_;
  std::map<child_key, child_lifecycle> children_;
  // All that neither run nor have ended, and those that were handed out for a change. An event visits only these.
  std::set<child_key> unsettled_;
  child_key last_key_;
};

}  // namespace troupe::supervision
