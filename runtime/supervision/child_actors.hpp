#pragma once

#include <map>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <utility>

#include "runtime/supervision/commands.hpp"
#include "runtime/supervision/supervisor_context.hpp"
#include "runtime/supervision/waiting_callers.hpp"

namespace troupe::supervision {

/// One child of a supervisor and, while it runs, its actor.
struct child_record {
  child_record(child_key record_key, supervised_child child, std::string child_path,
               child_history& kept_history)
      : key(record_key),
        plan(std::move(child)),
        path(std::move(child_path)),
        history(kept_history) {}

  [[nodiscard]] tree_entry describe() const;

  child_key key;
  supervised_child plan;
  std::string path;
  child_history& history;  // in the supervisor's heir
  // The policy counts incarnations since the start of this supervisor. All others use the number
  // that `incarnation_counter` gave.
  incarnation_id policy_incarnation;
  incarnation_id incarnation;
  caf::actor handle;     // empty while the child does not run
  caf::actor decorated;  // the handle that other actors get; empty if the start has failed
  std::stop_source stop;
  bool down_notified = false;       // the listeners know that this incarnation ends
  waiting_callers removal_callers;  // they get their response once the child is removed
};

/// The actors of a supervisor's children: spawns, monitors, stops and kills them, and keeps what
/// must outlive them. It does not decide when; that is the task of `restart_policy`.
class child_actors {
 public:
  child_actors(supervisor::pointer self, supervisor_context context);
  /// Kills the children that still run. That happens only if the supervisor crashed or was killed.
  ~child_actors();
  child_actors(const child_actors&) = delete;
  child_actors& operator=(const child_actors&) = delete;

  child_record& add(child_key key, supervised_child child);
  /// Removes a child that does not run, with its heir, and responds to the callers that wait for
  /// its removal.
  void remove(child_key key);

  /// Spawns the next incarnation. Returns false if that failed. If an actor was spawned nevertheless, it
  /// is killed and stays in `handle` until it has ended.
  [[nodiscard]] bool start(child_record& child, incarnation_id policy_incarnation);
  void stop(child_record& child);
  void kill(child_record& child);
  /// Records the end of a child. Returns null if the message is not about a child.
  child_record* record_end(const caf::down_msg& message);

  [[nodiscard]] child_record& at(child_key key) { return children_.at(key); }
  /// Returns null if there is no child with this id.
  [[nodiscard]] child_record* find(const std::string& id);
  /// All children in start order.
  [[nodiscard]] const std::map<child_key, child_record>& all() const noexcept { return children_; }

 private:
  void spawn(child_record& child);
  void log(lifecycle_event::kind kind, const child_record& child, error reason,
           request_id killer = {}) const;

  supervisor::pointer self_;
  supervisor_context context_;
  std::map<child_key, child_record> children_;
  std::unordered_map<caf::actor_id, child_key> running_;
  std::unordered_map<std::string, child_key> keys_;  // by id
};

}  // namespace troupe::supervision
