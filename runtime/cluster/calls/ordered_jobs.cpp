#include "runtime/cluster/calls/ordered_jobs.hpp"

#include "runtime/cluster/calls/postponed_jobs.hpp"

namespace troupe::cluster {

void ordered_jobs::run(std::function<void()> job) {
  std::unique_lock hold(lock_);
  jobs_.push_back(std::move(job));
  if (jobs_.size() > 1) return;
  hold.unlock();
  postponed_jobs::run(std::bind_front(&ordered_jobs::run_all, shared_from_this()));
}

void ordered_jobs::run_all() {
  for (std::unique_lock hold(lock_); !jobs_.empty(); jobs_.pop_front()) {
    std::function<void()> job = std::exchange(jobs_.front(), {});
    hold.unlock();
    std::exchange(job, {})();
    hold.lock();
  }
}

}  // namespace troupe::cluster
