#include "chaos/engine/simulator/simulated_worker.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "runtime/service/worker/request_screen.hpp"

namespace troupe::chaos {

namespace {

constexpr double leaked_bytes_per_second = 1U << 30U;
constexpr time_point for_ever = time_point::max();

}  // namespace

worker_limits worker_limits::of(const service_options& options) {
  const bool is_idempotent = options.idempotent || options.max_attempts() > 1;
  if (!options.isolated) {
    return {.hang_time = options.blocking ? options.hang_time : duration{0},
            .is_idempotent = is_idempotent};
  }
  return {.is_isolated = true,
          .max_memory_bytes = options.isolation.max_memory_bytes,
          .max_run_time = options.isolation.max_run_time,
          .hang_time = options.hang_time,
          .deadline = std::min<duration>(options.deadline, std::chrono::years(1)),
          .is_idempotent = is_idempotent};
}

error simulated_worker::before_handler(const detail::service_job& job, time_point now) {
  if (clock_.take_scheduled_crash()) throw std::runtime_error("injected crash");
  deadline_ = clock_.now() + std::min<duration>(job.deadline - now, std::chrono::years(1));
  limit_ = for_ever;
  if (limits_.hang_time > duration{0})
    limit_ = std::max(deadline_, clock_.now() + limits_.deadline) + limits_.hang_time;
  if (limits_.max_run_time > duration{0})
    limit_ = std::min(limit_, clock_.now() + limits_.max_run_time);
  error injected = inject_faults(job);
  if (!injected && !limits_.is_idempotent) clock_.begun().begin(branch_, job);
  return injected;
}

error simulated_worker::inject_faults(const detail::service_job& job) {
  if (const std::optional<planted_defect> met = std::exchange(planted_, {})) {
    met->on_effect();
    return suffer(met->defect);
  }
  if (const auto defect = poison_test_ ? poison_test_(job) : std::nullopt) return suffer(*defect);
  if (!sickness_ || !job.request) return {};
  const duration delay = sickness_->delay;
  sickness_->on_effect();
  if (delay == duration{0}) return {errc::internal, "injected failure"};
  spend(delay);
  return {};
}

error simulated_worker::suffer(process_defect defect) {
  if (defect == process_defect::leak) {
    const std::chrono::duration<double> until_full(static_cast<double>(limits_.max_memory_bytes) /
                                                   leaked_bytes_per_second);
    end_process(std::min(limit_, clock_.now() + std::chrono::duration_cast<duration>(until_full)),
                "injected leak");
  }
  if (limits_.is_isolated && defect == process_defect::segfault)
    end_process(clock_.now(), "injected segmentation fault");
  if (limits_.is_isolated) end_process(limit_, "injected hang");
  const detail::request_screen* const screen = detail::marked_scope::screen_of_thread;
  if (defect == process_defect::segfault && screen != nullptr) screen->simulate_fatal_signal();
  stay_busy(for_ever);
  after_handler();
  if (defect == process_defect::segfault) node_.crash(std::chrono::seconds(1));
  return {errc::unavailable, "injected hang"};
}

void simulated_worker::after_handler() {
  // Real work that needs all of its time is late. Round costs would otherwise hide a queue that is just too long.
  if (busy_until_ == deadline_) stay_busy(deadline_ + duration{1});
  if (limits_.is_isolated && busy_until_ > limit_)
    end_process(limit_, "its process was killed for working too long");
  // The watchdog tells a thread to end after half of `hang_time`, and gives it up after the whole.
  if (limits_.is_isolated || busy_until_ <= limit_ - limits_.hang_time / 2) return;
  stay_busy(std::min(busy_until_, limit_));
  caf::anon_send(
      caf::actor_cast<caf::actor>(actor_),
      caf::exit_msg{nullptr, make_error(errc::deadline_exceeded, "its handler hung (hang_time)")});
}

void simulated_worker::end_process(time_point time, const char* reason) {
  stay_busy(time);
  throw std::runtime_error(reason);
}

void simulated_worker::spend(duration cost) {
  if (filter_) cost = filter_(cost);
  clock_.compute(cost);
  if (cost > duration{0} && busy_until_ != for_ever)
    stay_busy(std::max(busy_until_, clock_.now()) + cost);
}

void simulated_worker::stay_busy(time_point until) {
  if (is_abandoned_) return;
  busy_until_ = until;
  clock_.hold(actor_.id());
  if (until == for_ever) return;
  clock_.call_at(until, [weak = weak_from_this()] {
    const std::shared_ptr<simulated_worker> self = weak.lock();
    if (!self || self->busy_until_ > self->clock_.now()) return;
    self->clock_.release(self->actor_.id());
    for (const auto& action : std::exchange(self->waiting_, {})) action();
  });
}

void simulated_worker::when_free(std::function<void()> action) {
  if (!owes_time()) return action();
  waiting_.push_back(std::move(action));
}

// It goes on only after its router has ended, so that no response leaves a crashed node.
void simulated_worker::abandon() {
  if (owes_time()) stay_busy(clock_.now());
  clock_.release(actor_.id());
  is_abandoned_ = true;
}

// A defect is planted only where a limit would end it.
bool simulated_worker::plant(process_defect defect, const std::function<void()>& on_effect) {
  if (!limits_.is_isolated) return false;
  if (defect == process_defect::leak && limits_.max_memory_bytes == 0) return false;
  if (defect == process_defect::hang && limits_.max_run_time + limits_.hang_time == duration{0})
    return false;
  planted_ = {defect, on_effect};
  return true;
}

void simulated_worker::test_for_poison(const job_gate::poison_test& test) {
  poison_test_ = test;
  if (!test && busy_until_ == for_ever) stay_busy(clock_.now());
}

}  // namespace troupe::chaos
