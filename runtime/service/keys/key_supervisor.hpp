#pragma once

#include "runtime/service/keys/key_effects.hpp"
#include "runtime/service/keys/key_setup.hpp"

namespace troupe::detail {

class task_scope;

/// Spawns the actors of one service, and ends or restarts those that have a parent, children, a hook or a failure policy
/// (docs/decisions/0090-actors-with-one-life.md).
///
/// Most end at once. Any other is *paused*: it begins no message, and is parked when its handler has ended. `life_steps` then
/// has it proceed.
///
///   alive -> paused -> its children end -> end hook -> destructor -+-> ended: notices, and its parent may go on
///     ^                                                            |
///     +------------ start hook <- constructor <- pause <-----------+
///
/// Any thread may call it. A function that takes `key_effects` needs the lock of the cell, and the others none. It never holds
/// the locks of two cells.
class key_supervisor {
 public:
  key_supervisor(local_keys& keys, const key_setup& setup);

  [[nodiscard]] std::shared_ptr<entity_cell> spawn(spawn_order& order);
  /// The cell for a name that no message may begin, or else null.
  [[nodiscard]] std::shared_ptr<entity_cell> closed_cell(std::string& name,
                                                         std::uint32_t hash) const;

  /// Whether `end` must decide. Otherwise the object of the key may simply be dropped.
  [[nodiscard]] bool is_for(const entity_cell& cell) const noexcept {
    return (cell.life || is_for_all_) && !cell.is_stored();
  }
  /// See `key_lifecycle::end`. If that pauses a key that is free, `key_turns::advance` must follow.
  void end(entity_cell& cell, const key_end& reason, key_effects& effects);
  /// From outside of the key, whatever it is doing.
  void stop(entity_cell& cell, const key_end& reason);
  void stop(entity_cell& cell, const key_end& reason, key_effects& effects);
  /// For a handler that throws the current exception, or without one, whose worker ends.
  [[nodiscard]] key_end failure_of_handler() const;
  /// For a paused key that has become free.
  static void park(entity_cell& cell, key_effects& effects);
  /// A spawned actor does not wait for its suspended handler when it is stopped.
  static void note_suspension(entity_cell& cell, std::shared_ptr<turn> handler);

  /// Needs the lock.
  [[nodiscard]] static std::vector<std::shared_ptr<entity_cell>> children_of(
      const entity_cell& cell);
  /// Does not wait for their end.
  static void stop_children(const entity_cell& cell,
                            const std::vector<std::shared_ptr<entity_cell>>& children);

  /// Takes the next step of a parked key, if one is due.
  void proceed(entity_cell& cell, const std::shared_ptr<task_scope>& scope);
  static void apply(key_effects::rare_effects& effects);
  /// For `key_effects::ended_actor`, after its notices.
  static void leave_parent(entity_cell& cell);

  void skip_end_hooks() const noexcept { runs_end_hooks_ = false; }

  /// What a message gets after the end of a spawned actor. It needs the lock.
  [[nodiscard]] static error closure_of(const entity_cell& cell);

 private:
  void check_class(const spawn_order& order) const;
  void end_paused(entity_cell& cell, const key_end& reason, key_effects& effects);
  [[nodiscard]] std::optional<key_end> reason_not_to_spawn(bool has_ids) const;
  [[nodiscard]] static bool adopt(std::shared_ptr<entity_cell>&& parent, entity_cell& child);
  void hold_spawn(const std::shared_ptr<entity_cell>& cell, const std::optional<key_end>& end);
  void finish_spawn(entity_cell& cell, const std::optional<key_end>& end);
  [[nodiscard]] bool decides_restart(entity_cell& cell, const key_end& reason) const;
  void pause(entity_cell& cell, const key_end& reason, bool will_start, key_effects& effects);
  void close(entity_cell& cell, key_effects& effects);
  void conclude(entity_cell& cell, const key_end& reason, key_effects& effects);
  // These three release the lock.
  static void stop_children(entity_cell& cell);
  void end_object(entity_cell& cell, const std::shared_ptr<task_scope>& scope);
  void start(entity_cell& cell);

  local_keys& keys_;
  const keyed_class& class_;
  const failure_policy policy_;
  const bool restarts_named_keys_;
  const bool is_for_all_;
  const bool has_idle_time_;
  std::atomic<bool> has_spawned_ = false;
  mutable std::atomic<bool> runs_end_hooks_ = true;
};

/// Says why a spawned actor should not live, or returns null. It is for `local_keys::inspect` in a simulation, where nothing else runs.
[[nodiscard]] const char* defect_of_lifetime(const entity_cell& cell);

}  // namespace troupe::detail
