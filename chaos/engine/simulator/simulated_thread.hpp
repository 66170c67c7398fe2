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
  simulated_thread(simulation& simulation, simulation::domain node,
                   std::shared_ptr<const node_clock> clock)
      : simulation_(simulation), node_(node), clock_(std::move(clock)) {}
  ~simulated_thread() override { finish(); }

  /// Runs the task after all earlier ones. Its exception is thrown on the thread of the simulation.
  void post(std::function<void()> task);
  /// While this is on, each wait ends at once, as if its process had been killed.
  void skip_waits(bool skip) noexcept { skips_waits_ = skip; }
  /// Runs the tasks that are left without waiting, and ends the thread. Later tasks are dropped.
  void finish();

  [[nodiscard]] time_point now() const override { return clock_->at(simulation_.now()); }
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

  bool try_continue() override;
  [[nodiscard]] bool is_wait_over();
  void run_tasks();
  /// Gives the turn away, and blocks until it comes back.
  void switch_to(turn other) const;

  simulation& simulation_;
  const simulation::domain node_;
  const std::shared_ptr<const node_clock> clock_;
  std::deque<std::function<void()>> tasks_;  // the first one has begun if there is a wait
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
