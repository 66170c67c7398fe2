#pragma once

#include <troupe/module/sequential_queue.hpp>
#include <troupe/module/supervision.hpp>

#include <optional>
#include <random>
#include <string>
#include <vector>

#include "runtime/supervision/child_actors.hpp"
#include "runtime/supervision/child_listeners.hpp"
#include "runtime/supervision/orphan_wait.hpp"
#include "runtime/supervision/restart_policy.hpp"
#include "runtime/supervision/supervisor_context.hpp"
#include "runtime/supervision/tree_collector.hpp"
#include "runtime/supervision/waiting_callers.hpp"

namespace troupe::supervision {

/// The state of a supervisor's actor. It passes events to `restart_policy`, which makes all
/// decisions, and executes the resulting commands. It responds to those who start and stop the
/// supervisor or its children, and to requests about the tree below it.
class supervisor_state {
 public:
  using handle = supervisor;
  static constexpr const char* name = "supervisor";

  supervisor_state(handle::pointer self, supervisor_plan plan, supervisor_context context,
                   std::vector<child_listener> listeners);
  ~supervisor_state();
  supervisor_state(const supervisor_state&) = delete;
  supervisor_state& operator=(const supervisor_state&) = delete;

  handle::behavior_type make_behavior();

 private:
  void execute(commands batch);
  void apply(const start& order);
  void apply(const stop& order);
  void apply(const kill& order);
  void apply(const wake_at& order);
  void apply(const ready& order);
  void apply(const forget& order);
  void apply(const give_up& order);
  void apply(const finished& order);

  void tick();
  void wait_for_orphans();
  void on_down(const caf::down_msg& message);

  caf::result<caf::ok_atom> wait_for_start();
  caf::result<caf::ok_atom> stop_all();
  caf::result<std::string> add(const supervised_child& child);
  caf::result<caf::ok_atom> remove(const std::string& id);
  bool forget_added(const std::string& id);
  caf::result<tree_snapshot> snapshot();
  caf::result<supervision_report> report();

  [[nodiscard]] double random_jitter();
  [[nodiscard]] time_point now() const { return context_.environment->time.now(self_); }

  handle::pointer self_;
  supervisor_context context_;
  restart_policy policy_;
  child_actors children_;
  child_listeners listeners_;
  std::mt19937_64 random_;
  sequential_queue<commands> orders_;
  std::optional<orphan_wait> orphans_;  // set by the first tick
  caf::error exit_reason_;              // set when the supervisor gives up

  waiting_callers start_callers_;
  waiting_callers stop_callers_;
  tree_collector<tree_snapshot> snapshots_;
  tree_collector<supervision_report> reports_;
};

}  // namespace troupe::supervision
