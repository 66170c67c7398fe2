#include "runtime/cluster/ordered_jobs.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {

void ordered_jobs::run(std::function<void()> job) {
  std::unique_lock hold(lock_);
  jobs_.push_back(std::move(job));
  if (jobs_.size() > 1) return;
  hold.unlock();
  detail::run_off_links(std::bind_front(&ordered_jobs::run_all, shared_from_this()));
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
