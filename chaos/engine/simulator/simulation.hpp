#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <caf/scheduler/test_coordinator.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <unordered_map>
#include <vector>

#include "chaos/engine/base/run_clock.hpp"
#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/engine/simulator/begun_requests.hpp"
#include "chaos/engine/simulator/event_log.hpp"
#include "chaos/engine/simulator/planned_calls.hpp"

namespace troupe::chaos {

/// Runs one actor system in virtual time on a single thread. The seed decides which actor runs
/// next, and time passes only when no actor has anything to do. The same seed and the same calls
/// give the same run on every machine. The hash of `log` shows whether two runs are the same.
class simulation final : public run_clock {
 public:
  /// A logical node, which can be paused as a whole. 0 stands for actors that are never paused.
  using domain = std::uint32_t;

  explicit simulation(std::uint64_t seed);
  ~simulation() override;

  [[nodiscard]] caf::actor_system& system() noexcept { return system_; }
  [[nodiscard]] event_log& log() noexcept { return log_; }
  [[nodiscard]] begun_requests& begun() noexcept { return begun_; }

  /// Virtual time, which starts at `origin`.
  [[nodiscard]] time_point now() const noexcept override { return clock_->current_time; }
  static constexpr time_point origin = time_point{} + std::chrono::hours(1);
  [[nodiscard]] bool is_virtual() const noexcept override { return true; }

  /// Actions run before timers of actors at the same time.
  void call_at(time_point time, std::function<void()> action) override {
    calls_.add(std::max(time, now()), std::move(action));
  }
  void run_until(time_point end) override;

  /// Runs everything that happens without time passing.
  void settle();
  /// Runs that and the next call or timer. Returns false if none is due by `end`.
  bool step(time_point end) {
    settle();
    return advance(end);
  }

  /// Runs until `is_done`, and returns false if it is not by `end`.
  [[nodiscard]] bool wait_until(const std::function<bool()>& is_done, time_point end) {
    while (!is_done()) {
      settle();  // No time passes while the actors may have produced the result.
      if (is_done() || !advance(end)) break;
    }
    return is_done();
  }

  // ---- for the handler that is running

  /// Adds to the computing time of the running handler. Its clock shows this at once. The `job_gate`
  /// of the worker delays its response and the next jobs by this time.
  void compute(duration work) noexcept { computed_ += work; }
  [[nodiscard]] duration computed() const noexcept { return computed_; }

  /// The actor whose handler runs now. 0 means none.
  [[nodiscard]] caf::actor_id running_actor() const noexcept { return running_actor_; }

  /// Lets the next handler of this actor that computes fail.
  void schedule_crash(caf::actor_id actor) { scheduled_crashes_.insert(actor); }
  /// Whether the running handler shall fail. Returns true only once.
  [[nodiscard]] bool take_scheduled_crash() { return scheduled_crashes_.erase(running_actor_) > 0; }

  /// The actor does not run until `release`. Its messages wait.
  void hold(caf::actor_id actor) { held_.try_emplace(actor, nullptr); }
  [[nodiscard]] bool is_held(caf::actor_id actor) const { return held_.contains(actor); }
  /// Takes effect when no other actor has anything to do.
  void release(caf::actor_id actor) { released_.push_back(actor); }

  // ---- nodes

  void assign(caf::actor_id actor, domain node) { domains_[actor] = node; }
  /// Actors of a paused node do not run. Their messages wait.
  void pause(domain node);
  void resume(domain node);
  [[nodiscard]] bool is_paused(domain node) const { return paused_.contains(node); }

  /// Something besides the actors that may be able to go on after any event, such as a thread that waits.
  class waiter : public interface {
   public:
    /// Is called whenever no actor has anything to do. Returns whether it has gone on.
    virtual bool try_continue() = 0;
  };
  void add_waiter(waiter& added) { waiters_.push_back(&added); }
  void remove_waiter(waiter& removed) { std::erase(waiters_, &removed); }

  /// From now on the actors take their turns in another order. Each number gives a different one.
  void change_interleaving(std::uint64_t number) {
    order_rng_ = seeded_rng(number, "interleaving");
  }

 private:
  /// The execution unit of all actors. It queues actors that have been woken.
  class processor final : public caf::execution_unit {
   public:
    explicit processor(caf::scheduler::test_coordinator& scheduler)
        : caf::execution_unit(&scheduler.system()), scheduler_(scheduler) {}
    void exec_later(caf::resumable* job) override { scheduler_.jobs.push_back(job); }

   private:
    caf::scheduler::test_coordinator& scheduler_;
  };

  bool run_next();
  bool continue_released();
  bool continue_waiter();
  void run(caf::resumable* job);
  bool advance(time_point end);
  [[nodiscard]] domain domain_of(caf::resumable* job) const;

  seeded_rng order_rng_;
  caf::actor_system_config config_;
  caf::actor_system system_;
  caf::scheduler::test_coordinator* scheduler_;
  caf::detail::test_actor_clock* clock_;
  processor processor_;
  planned_calls calls_;
  std::unordered_map<caf::actor_id, domain> domains_;
  std::map<domain, std::vector<caf::resumable*>> paused_;  // with their waiting jobs
  std::map<caf::actor_id, caf::resumable*> held_;          // null until it has a message
  std::vector<caf::actor_id> released_;
  std::vector<waiter*> waiters_;
  duration computed_{0};
  caf::actor_id running_actor_ = 0;
  std::set<caf::actor_id> scheduled_crashes_;
  event_log log_;
  begun_requests begun_;
};

}  // namespace troupe::chaos
