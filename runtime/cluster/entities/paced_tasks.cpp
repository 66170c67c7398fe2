#include "runtime/cluster/entities/paced_tasks.hpp"

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// It passes from one task to the next. It ends when none waits, or with the actor.
struct paced_tasks::slot {
  slot(std::shared_ptr<const cluster_hub> its_hub, paced_tasks& its_owner)
      : hub(std::move(its_hub)), owner(its_owner) {}
  ~slot() {
    if (is_given_back) return;
    std::deque<task> abandoned;
    const std::lock_guard hold(owner.lock_);
    if (--owner.posted_ == 0) abandoned.swap(owner.waiting_);
  }
  slot(const slot&) = delete;
  slot& operator=(const slot&) = delete;

  const std::shared_ptr<const cluster_hub> hub;
  paced_tasks& owner;
  bool is_given_back = false;
};

void paced_tasks::post(const std::shared_ptr<const cluster_hub>& hub, task added) {
  std::unique_lock hold(lock_);
  if (posted_ >= max_posted || !waiting_.empty()) return waiting_.push_back(std::move(added));
  ++posted_;
  hold.unlock();
  post_in(std::make_shared<slot>(hub, *this), std::move(added));
}

// The task leaves the queue only after it was posted, so that no later one passes it.
void paced_tasks::post_in(const std::shared_ptr<slot>& taken, task next) {
  taken->hub->post({[taken, next = std::move(next)](cluster_state& state) {
    next(state);
    paced_tasks& owner = taken->owner;
    std::unique_lock hold(owner.lock_);
    if (owner.waiting_.empty()) {
      --owner.posted_;
      taken->is_given_back = true;
      return;
    }
    task following = std::move(owner.waiting_.front());
    hold.unlock();
    post_in(taken, std::move(following));
    hold.lock();
    owner.waiting_.pop_front();
  }});
}

}  // namespace troupe::cluster
