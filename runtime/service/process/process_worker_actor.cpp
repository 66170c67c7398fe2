#include "runtime/service/process/process_worker_actor.hpp"

#include <troupe/resilience/retry_backoff.hpp>

namespace troupe::detail {
namespace {

// A process that has served this long before its ejection begins a new row.
constexpr duration min_healthy_process_time = std::chrono::minutes(1);

duration pause_after_failures(std::uint32_t failed_starts) {
  if (failed_starts == 0) return duration{0};
  return resilience::exponential_backoff(std::chrono::milliseconds(10), std::chrono::seconds(10),
                                         failed_starts);
}

// The shortest pause lets the old process give back its memory and its devices.
duration pause_after_ejections(std::uint32_t ejections) {
  return resilience::exponential_backoff(process_driver::stop_grace, std::chrono::seconds(30),
                                         ejections);
}

}  // namespace

process_worker_state::process_worker_state(handle::pointer self, std::shared_ptr<process_heir> heir,
                                           const worker_context& context)
    : self_(self),
      heir_(std::move(heir)),
      service_(heir_->service->parts),
      queue_(std::make_shared<worker_queue>(context, self->address(), true)) {
  queue_->through = 0;
  service_.calls->add(queue_);
}

process_worker_state::~process_worker_state() {
  driver_.reset();  // It gives its requests back to the queue.
  service_.calls->remove(*queue_);
}

void process_worker_state::take_turn(const std::function<void()>& step) {
  driver_->take_turn(step);
  if (!driver_->is_idle()) return;
  if (queue_->is_ejected) {
    const duration served = std::chrono::steady_clock::now() - driver_->hello_time();
    ejections_ = served < min_healthy_process_time ? ejections_ + 1 : 1;
    replace_process(pause_after_ejections(ejections_), "it was ejected");
  } else if (heir_->failures.is_too_long()) {
    // No sibling may be left to serve, so the pause stays short. The streak has the backoff.
    heir_->failures.record_replacement(std::chrono::steady_clock::now());
    replace_process(process_driver::stop_grace, "it fails all requests");
  }
}

void process_worker_state::replace_process(duration pause, const char* reason) {
  heir_->failed_starts = 0;
  queue_->pace.record_run(false);
  queue_->through = driver_->taken_attempts();  // The next driver counts on from here.
  service_.log.warn("worker_process_replaced",
                    {{"worker", queue_->path},
                     {"pause_ms", std::to_string(pause / std::chrono::milliseconds(1))},
                     {"reason", reason}});
  driver_ = std::make_unique<process_driver>(self_, heir_, queue_, pause);
}

process_worker_state::handle::behavior_type process_worker_state::make_behavior() {
  queue_->is_free = true;
  // One failure may have been that of an old spare. After two, callers learn the cause and need not wait.
  if (heir_->failed_starts > 1) service_.calls->give_up(*queue_, heir_->last_failure);
  driver_ = std::make_unique<process_driver>(self_, heir_, queue_,
                                             pause_after_failures(heir_->failed_starts));
  return {[this](wake_atom) {
            queue_->is_woken = false;
            take_turn({});
          },
          [this](const posted_function& function) { take_turn(function.call); }};
}

}  // namespace troupe::detail
