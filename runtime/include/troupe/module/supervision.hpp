#pragma once

#include <troupe/heir.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/child_events.hpp>
#include <troupe/module/child_spec.hpp>
#include <troupe/module/supervision_report.hpp>
#include <troupe/tree_snapshot.hpp>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::supervision {

using start_atom = caf::atom_constant<caf::atom("start")>;
using stop_atom = caf::atom_constant<caf::atom("stop")>;
using snapshot_atom = caf::atom_constant<caf::atom("snapshot")>;
using counters_atom = caf::atom_constant<caf::atom("counters")>;

struct start_child;

/// The messages that a supervisor handles.
using supervisor = caf::typed_actor<
    // Responds once every child has been started, or with an error if the supervisor gives up
    // before that.
    caf::replies_to<start_atom>::with<caf::ok_atom>,
    // Stops the children in reverse order, responds once all have ended, and then ends.
    caf::replies_to<stop_atom>::with<caf::ok_atom>,
    caf::replies_to<snapshot_atom>::with<tree_snapshot>,
    caf::replies_to<counters_atom>::with<supervision_report>,
    // Adds a child after all others and responds with its path. It stays a child when the
    // supervisor itself is restarted. The response does not wait for its start.
    caf::replies_to<start_child>::with<std::string>,
    // Stops the child with this id permanently. Responds with bad_input if there is none.
    caf::replies_to<stop_atom, std::string>::with<caf::ok_atom>, caf::reacts_to<subscribe>,
    caf::reacts_to<tick_atom>>;

/// An event below a supervisor, for the log. Each event is reported exactly once.
struct lifecycle_event {
  enum class kind : std::uint8_t { started, start_failed, ended, gave_up, stopped };

  kind type = kind::started;
  std::string path;
  incarnation_id incarnation;
  error reason;            // no error after a normal end
  request_id killer = {};  // the request whose message killed the child, if any
};

[[nodiscard]] std::string_view to_string(lifecycle_event::kind kind) noexcept;

/// Numbers the incarnations of every child of a tree, by path. Because all supervisors share it,
/// the numbers keep increasing when a supervisor is restarted. Thread-safe.
class incarnation_counter {
 public:
  [[nodiscard]] incarnation_id next(const std::string& path) {
    const std::lock_guard hold(lock_);
    std::erase(retired_, path);
    return {++incarnations_[path]};
  }
  /// The child at `path` was removed. Unless it returns before 64 others are, it is forgotten with all below it.
  void retire(const std::string& path);

 private:
  std::mutex lock_;
  std::map<std::string, std::uint64_t> incarnations_;
  std::vector<std::string> retired_;  // the oldest first
};

/// Settings and services that all supervisors of one tree share.
struct tree_environment {
  std::uint64_t seed = 1;  // root seed of all random numbers in the tree
  // The only place for fault injection: every handle that a supervisor publishes is replaced by the
  // result of this function. If it is empty, handles stay as they are. An exception counts as a
  // failed start.
  std::function<caf::actor(const std::string& path, caf::actor)> decorate = {};
  // Called on the threads of the supervisors, so it must not block. If it is empty, nothing is
  // logged.
  std::function<void(const lifecycle_event&)> log = {};
  actor_clock time = {};
  // No actor gets a thread of its own, because a simulator runs all actors itself.
  bool single_threaded = false;
  std::shared_ptr<incarnation_counter> incarnations = std::make_shared<incarnation_counter>();

  void report(const lifecycle_event& event) const {
    if (log) log(event);
  }
};

/// The arguments of a spawn function, for one incarnation.
struct spawn_context {
  caf::actor_system& system;
  std::string path;
  incarnation_id incarnation;
  std::uint64_t seed = 0;  // from the root seed and the path, so the same for each incarnation
  std::stop_token stop;    // signals that this incarnation must end; long work must check it
  caf::actor_addr parent;  // the supervisor, as a weak reference; do not keep a strong one
  std::shared_ptr<const tree_environment> environment;
  heir_slot& heir;
  // Returns the decorated handle of the sibling with this id, or an empty one if it does not run.
  std::function<caf::actor(const std::string& id)> sibling;
};

/// Spawns one incarnation. An exception is a failed start, which counts as a restart.
using spawn_function = std::function<caf::actor(spawn_context&)>;

struct supervised_child {
  child_spec spec;
  spawn_function spawn;
  placement runs_on = placement::none;  // reported to routers
  // Receives the decorated handle of each new incarnation before the listeners do. May be empty.
  std::function<void(const caf::actor&)> publish = {};
};

/// Adds a child to a running supervisor.
struct start_child {
  supervised_child child;
};

/// Describes a supervisor and its children.
struct supervisor_plan {
  supervisor_spec rules;
  std::vector<supervised_child> children;
  // Ids of the siblings, usually routers, that are notified about the children of this supervisor.
  // They must be started before it.
  std::vector<std::string> listeners;

  [[nodiscard]] std::vector<child_spec> child_specs() const;
};

/// A permanent child with default rules. Workers of a router need a placement other than `none`.
[[nodiscard]] supervised_child actor_child(std::string id, spawn_function spawn,
                                           placement runs_on = placement::none);

/// A child that is itself a supervisor. It is permanent and its shutdown time has no limit. Throws
/// std::invalid_argument if the plan is invalid (see `check`).
[[nodiscard]] supervised_child supervisor_child(std::string id, supervisor_plan plan);

/// Starts the root supervisor of a tree. Its path is empty, so the paths of its children are their
/// ids. Throws std::invalid_argument if the plan is invalid (see `check`).
[[nodiscard]] supervisor spawn_root(caf::actor_system& system, supervisor_plan plan,
                                    tree_environment environment);

/// Helps to write spawn functions: spawns `Actor` on the actor pool, or on a thread of its own if
/// `runs_on` is `detached`.
template <class Actor, class... Args>
[[nodiscard]] caf::actor spawn_worker(spawn_context& context, placement runs_on, Args&&... args) {
  if (runs_on == placement::detached && !context.environment->single_threaded) {
    return caf::actor_cast<caf::actor>(
        context.system.spawn<Actor, caf::detached>(std::forward<Args>(args)...));
  }
  return caf::actor_cast<caf::actor>(context.system.spawn<Actor>(std::forward<Args>(args)...));
}

}  // namespace troupe::supervision

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::tree_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::supervision::supervision_report)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::supervision::start_child)
