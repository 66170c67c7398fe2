#pragma once

#include <troupe/module/thread_clock.hpp>

#include <condition_variable>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "chaos/engine/simulator/node_clock.hpp"

namespace troupe::chaos {

/// Runs the code of a node that blocks: its start, its stop, reloads, and the handlers that ask actors.
///
/// It is a real thread, because such code needs a stack of its own. But it takes turns with the thread of
/// the simulation, and the two never run at the same time, so a run stays repeatable. It gets its turn when
/// no actor has anything to do, and gives it back when it waits or has no task left.
class simulated_thread final : public thread_clock, private simulation::waiter {
 public:
  /// What happens when code on another thread waits by this clock, outside of a handler.
  enum class caller_waits : std::uint8_t { end_at_once, let_time_pass };

  simulated_thread(simulation& simulation, simulation::domain node,
                   std::shared_ptr<const node_clock> clock,
                   caller_waits callers = caller_waits::end_at_once)
      : simulation_(simulation), node_(node), clock_(std::move(clock)), caller_waits_(callers) {}
  ~simulated_thread() override { finish(); }

  /// Runs the task after all earlier ones. Its exception is thrown on the thread of the simulation.
  void post(std::function<void()> task) { add({std::move(task), false}); }
  /// The same for a task that stands still while a caller waits. That may hold a permit of the node,
  /// so a stop would block for real, and it may use the node after its wait.
  void post_exclusive(std::function<void()> task) { add({std::move(task), true}); }
  /// Whether the calling code runs on the thread of some node.
  [[nodiscard]] static bool is_on_a_node() noexcept;
  /// While this is on, each wait ends at once, as if its process had been killed.
  void skip_waits(bool skip) noexcept { skips_waits_ = skip; }
  /// Runs the tasks that are left without waiting, and ends the thread. Later tasks are dropped.
  void finish();

  /// It stands still after `finish`, because handles of services may outlive the simulation.
  [[nodiscard]] time_point now() const override {
    return is_finished_ ? finished_at_ : clock_->at(simulation_.now());
  }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) const override;
  [[nodiscard]] bool may_wait() const override {
    return std::this_thread::get_id() == thread_.get_id();
  }

 private:
  enum class turn : std::uint8_t { simulation, thread };
  struct open_wait {
    const std::function<bool()>* is_done = nullptr;  // null while the thread does not wait
    time_point until;
    time_point timer = {};  // when the simulation looks at it at the latest
  };
  struct posted_task {
    std::function<void()> run;
    bool is_exclusive = false;
  };

  void add(posted_task task);
  void wait_on_thread(const std::function<bool()>& is_done, time_point until) const;
  void wait_as_caller(const std::function<bool()>& is_done, time_point until) const;
  bool try_continue() override;
  [[nodiscard]] bool is_wait_over();
  void run_tasks();
  /// Gives the turn away, and blocks until it comes back.
  void switch_to(turn other) const;

  simulation& simulation_;
  const simulation::domain node_;
  const std::shared_ptr<const node_clock> clock_;
  const caller_waits caller_waits_;
  mutable int waiting_callers_ = 0;
  time_point finished_at_;
  std::deque<posted_task> tasks_;  // the first one has begun if there is a wait
  bool skips_waits_ = false;
  bool is_finished_ = false;
  std::exception_ptr thrown_;
  mutable open_wait wait_;
  // The lock orders the turns, and with them all access to the members above.
  mutable std::mutex lock_;
  mutable std::condition_variable turn_changed_;
  mutable turn turn_ = turn::simulation;
  std::thread thread_;  // starts with the first task
};

}  // namespace troupe::chaos
