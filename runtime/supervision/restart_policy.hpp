#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "runtime/supervision/child_sequence.hpp"
#include "runtime/supervision/commands.hpp"
#include "runtime/supervision/group_restart.hpp"
#include "runtime/supervision/restart_intensity.hpp"

namespace troupe::supervision {

/// Makes all decisions of one supervisor: the rules of Erlang/OTP, plus backoff. It turns events
/// into commands. The caller executes the commands in their order and passes the time and random
/// numbers.
///
///   begin -> children start one after another -> ready
///   a child ends -> restart decided -> (group: stop in reverse order) -> pause -> start in order
///   too many restarts | significant child ended | end() -> give_up -> stop in reverse order
///     -> finished
///
/// A failed start counts as an unexpected end. The policy holds no actor handles and does not know
/// what a child does.
class restart_policy {
 public:
  /// The state of one child.
  struct child_view {
    bool running = false;
    incarnation_id incarnation;
  };

  /// The children get the keys 1, 2, ... in their order.
  restart_policy(supervisor_spec rules, std::vector<child_spec> children);

  /// The restarts of a child do not count towards `max_restarts` while this is true of its id.
  void excuse(std::function<bool(const std::string&)> is_excused) {
    is_excused_ = std::move(is_excused);
  }

  /// A child that ends while this is true of its id is not restarted.
  void withdraw_if(std::function<bool(const std::string&)> is_withdrawn) {
    is_withdrawn_ = std::move(is_withdrawn);
  }

  /// Starts all children in order. Before that, no other event starts a child.
  [[nodiscard]] commands begin(time_point now);

  // Events. They are ignored if they belong to an earlier incarnation of the child. `jitter` is a
  // random number from U(0, 1).
  [[nodiscard]] commands started(child_key child, incarnation_id incarnation, time_point now);
  [[nodiscard]] commands start_failed(child_key child, incarnation_id incarnation, time_point now,
                                      double jitter);
  [[nodiscard]] commands ended(child_key child, incarnation_id incarnation, exit_kind kind,
                               time_point now, double jitter);
  /// Continues after a pause. Call it at the time that the last `wake_at` command names.
  [[nodiscard]] commands wake(time_point now);

  /// Stops all children in reverse order, then finishes.
  [[nodiscard]] commands end(time_point now);

  /// Adds a child after all others. `last_key()` returns its key afterwards.
  [[nodiscard]] commands add(child_spec child, time_point now);

  /// Stops one child permanently and removes it.
  [[nodiscard]] commands remove(child_key child, time_point now);

  [[nodiscard]] const supervisor_spec& rules() const noexcept { return rules_; }
  [[nodiscard]] child_key last_key() const noexcept { return children_.last_key(); }
  [[nodiscard]] child_view view(child_key child) const;
  /// Whether another incarnation of this child may be started, as far as is known now. If the
  /// supervisor was asked to stop, its parent may start it again with all its children.
  [[nodiscard]] bool may_restart(child_key child) const;
  [[nodiscard]] bool begun() const noexcept { return begun_; }
  /// Whether `ready` was ordered. It stays true when the supervisor gives up later.
  [[nodiscard]] bool has_been_ready() const noexcept { return ready_; }
  /// Whether the supervisor is stopping all its children for good, because of `end()` or after too
  /// many restarts.
  [[nodiscard]] bool giving_up() const noexcept { return give_up_reason_.has_value(); }
  [[nodiscard]] std::uint64_t restarts() const noexcept { return intensity_.total(); }
  /// Unexpected ends, failed starts included.
  [[nodiscard]] std::uint64_t deaths() const noexcept { return deaths_; }

 private:
  [[nodiscard]] child_lifecycle* find_incarnation(child_key key, incarnation_id incarnation);
  void record_expected_end(child_key key, child_lifecycle& child, commands& out);
  void restart(child_key key, child_lifecycle& child, time_point now, double jitter, commands& out);
  void retire(child_key key, child_lifecycle& child, commands& out);
  void forget_child(child_key key, commands& out);
  void begin_giving_up(give_up decision, commands& out);
  [[nodiscard]] commands advance(time_point now, commands out);
  void order_wake(time_point now, commands& out);

  supervisor_spec rules_;
  child_sequence children_;
  restart_intensity intensity_;
  std::function<bool(const std::string&)> is_excused_;
  std::function<bool(const std::string&)> is_withdrawn_;
  std::optional<group_restart> group_;  // while a group is stopped and during its pause
  time_point ordered_wake_ = time_point::max();
  std::optional<give_up::reason_code> give_up_reason_;
  std::uint64_t deaths_ = 0;
  bool begun_ = false;
  bool ready_ = false;
  bool finished_ = false;
};

}  // namespace troupe::supervision
