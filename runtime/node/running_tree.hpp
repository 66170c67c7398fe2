#pragma once

#include <troupe/log.hpp>
#include <troupe/module/blocking_query.hpp>
#include <troupe/module/node_lifecycle.hpp>
#include <troupe/module/running_actors.hpp>
#include <troupe/module/supervision.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "runtime/node/actor_world.hpp"
#include "runtime/node/holder_registry.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::detail {

/// The actor system of a node and the supervision tree that runs in it.
///
/// `start`, `is_running` and `stop` are for the thread that starts and stops the node. The other
/// functions are thread-safe.
class running_tree final : public running_actors {
 public:
  /// Without a simulated process it creates an actor system, which `extend` may configure.
  running_tree(const node_section& settings, logger log, const system_extension& extend,
               const std::optional<simulated_process>& simulated);

  /// Keeps an object for as long as the actor system, which outlives the node if a stop leaves actors behind.
  void keep_for_actors(std::shared_ptr<const void> object) {
    if (world_) world_->used_by_actors = std::move(object);
  }

  /// Spawns the tree and waits until all its actors have started; the node is then ready. Logs the
  /// events of the tree. Throws std::runtime_error if the tree does not start.
  void start(supervision::supervisor_plan plan, supervision::tree_environment environment);

  [[nodiscard]] bool is_running() const noexcept override { return root_ && lifecycle_->live(); }

  /// Empty if the node is not ready or the tree does not respond.
  [[nodiscard]] tree_snapshot snapshot() const;
  /// Returns `nullopt` if the node is not ready or the tree does not respond.
  [[nodiscard]] std::optional<supervision::supervision_report> counters() const;
  /// Returns an error if the node is not ready.
  [[nodiscard]] result<held_by_path> held() const;

  [[nodiscard]] const node_lifecycle& lifecycle() const noexcept override { return *lifecycle_; }
  /// For those who may use the tree when this object no longer exists. They never get a permit then.
  [[nodiscard]] std::shared_ptr<const node_lifecycle> shared_lifecycle() const {
    return lifecycle_;
  }
  [[nodiscard]] caf::actor_system& system() const noexcept override { return system_; }
  [[nodiscard]] const std::shared_ptr<const thread_clock>& clock() const noexcept override {
    return clock_;
  }
  /// Empty before `start` and after `stop`. Only for simulations, which kill it.
  [[nodiscard]] const supervision::supervisor& root() const noexcept { return root_; }

  /// Ends the use of the tree by other threads, see `node_lifecycle::begin_stop`.
  bool begin_stop() { return lifecycle_->begin_stop(); }
  /// Stops the tree, calls `release_handles`, and destroys the actor system, which waits for every
  /// actor. Requires `begin_stop`.
  void stop(const std::function<void()>& release_handles);
  /// `stop` then does not wait for the actor system, which cannot end before these threads do.
  void expect_lost_threads() noexcept { has_lost_threads_ = true; }
  /// Whether a stop left actors behind because they did not end in time.
  [[nodiscard]] bool left_actors() const noexcept { return left_actors_; }

  /// Returns a seed that differs between processes. In a simulation it follows from `boot`.
  [[nodiscard]] std::uint64_t new_seed() const;
  /// Null outside of simulations.
  [[nodiscard]] const std::shared_ptr<simulated_work>& work() const noexcept { return work_; }
  [[nodiscard]] const simulated_services& surroundings() const noexcept { return surroundings_; }

 private:
  template <class Response, class Request>
  [[nodiscard]] std::optional<Response> query_root(Request request) const;
  [[nodiscard]] tree_snapshot earlier_snapshot() const;
  [[nodiscard]] bool stop_root();
  [[nodiscard]] bool destroy_system();
  [[nodiscard]] std::string running_actors() const;

  duration stop_time_;
  logger log_;
  // Shared with the tree: actors that a stop left behind may still use it.
  std::shared_ptr<node_lifecycle> lifecycle_;
  std::shared_ptr<holder_registry> holders_ = std::make_shared<holder_registry>();
  std::unique_ptr<actor_world> world_;  // null in a simulation
  caf::actor_system& system_;
  std::shared_ptr<const thread_clock> clock_;
  std::shared_ptr<simulated_work> work_;
  simulated_services surroundings_;
  std::uint64_t simulated_boot_;
  bool has_lost_threads_ = false;
  supervision::supervisor root_;
  std::atomic<bool> left_actors_ = false;
  // Only a simulation uses these, so no two threads do.
  mutable tree_snapshot earlier_snapshot_;
  mutable pending_response<tree_snapshot> next_snapshot_;
  mutable time_point snapshot_deadline_;
};

}  // namespace troupe::detail
