#include "chaos/discovery/live/live_jobs.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

namespace troupe::chaos {

void live_jobs::arm(const stage_job& job, std::string worker) {
  const std::lock_guard hold(lock_);
  const auto now = std::chrono::steady_clock::now();
  std::erase_if(armed_, [&](const armed_fault& armed) { return armed.deadline < now; });
  // One blocked job is enough: other jobs wait behind it, or go to a second worker, which does not
  // hang.
  const auto is_for_worker = [&](const armed_fault& armed) { return armed.worker == worker; };
  if (!worker.empty() &&
      (blocked_workers_.contains(worker) || std::ranges::any_of(armed_, is_for_worker))) {
    return;
  }
  const auto first = job.stages.empty() ? stage_id::statistics : job.stages.front();
  armed_.push_back(
      {.stage = first, .stop = job.stop, .deadline = job.deadline, .worker = std::move(worker)});
}

void live_jobs::schedule_crash(const stage_job& job) { arm(job, {}); }

void live_jobs::schedule_hang(const stage_job& job, const std::string& worker) { arm(job, worker); }

void live_jobs::hang(const std::string& worker, bool on) {
  {
    const std::lock_guard hold(lock_);
    if (on) {
      hanging_workers_.insert(worker);
    } else {
      hanging_workers_.erase(worker);
    }
  }
  changed_.notify_all();
}

bool live_jobs::hangs(const std::string& worker) {
  const std::lock_guard hold(lock_);
  return hanging_workers_.contains(worker);
}

void live_jobs::end_hangs() {
  {
    const std::lock_guard hold(lock_);
    hanging_workers_.clear();
  }
  changed_.notify_all();
}

void live_jobs::begin(stage_id stage, const std::stop_token& stop) {
  std::unique_lock hold(lock_);
  const auto found = std::ranges::find_if(
      armed_, [&](const armed_fault& armed) { return armed.stage == stage && armed.stop == stop; });
  if (found == armed_.end()) return;
  const auto worker = std::move(found->worker);
  armed_.erase(found);
  if (worker.empty()) throw std::runtime_error("injected crash");
  blocked_workers_.insert(worker);
  changed_.wait(hold, [&] { return !hanging_workers_.contains(worker); });
  blocked_workers_.erase(worker);
}

void live_gate::accept(caf::mailbox_element_ptr job, bool must_crash) {
  const auto worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
  if (!worker) {
    if (job->sender) {
      auto receiver_down = make_error(caf::sec::request_receiver_down);
      job->sender->enqueue(
          caf::make_mailbox_element(nullptr, job->mid.response_id(), {}, std::move(receiver_down)),
          nullptr);
    }
    return;
  }
  if (job->content().match_elements<stage_job>()) {
    const auto& content = job->content().get_as<stage_job>(0);
    if (must_crash) {
      jobs_.schedule_crash(content);
    } else if (jobs_.hangs(incarnation_name_)) {
      jobs_.schedule_hang(content, incarnation_name_);
    }
  }
  worker->enqueue(std::move(job), nullptr);
}

}  // namespace troupe::chaos
