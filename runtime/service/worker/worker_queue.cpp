#include "runtime/service/worker/worker_queue.hpp"

#include <troupe/module/external_request.hpp>

namespace troupe::detail {

[[gnu::noinline]] void wake(caf::abstract_actor& actor) {
  actor.enqueue(caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, wake_atom::value),
                current_unit(actor.home_system()));
}

namespace {

template <class Lock>
void wake_and_unlock(worker_queue& queue, std::unique_lock<Lock>* hold) {
  auto alive = queue.is_woken.exchange(true) ? nullptr
                                             : caf::actor_cast<caf::strong_actor_ptr>(queue.worker);
  if (alive) queue.calls_came_first.store(hold != nullptr, std::memory_order_relaxed);
  const auto schedule_idle = queue.schedule;
  if (hold != nullptr) hold->unlock();
  if (!alive) return;
  caf::execution_unit* const unit = current_unit(*alive->home_system);
  if (unit != nullptr && schedule_idle != nullptr) schedule_idle(alive, *unit);
  if (alive) wake(*alive->get());
}

}  // namespace

[[gnu::flatten, gnu::noinline]] void worker_queue::wake(std::unique_lock<spin_lock>* hold) {
  wake_and_unlock(*this, hold);
}

[[gnu::flatten, gnu::noinline]] void worker_queue::wake(std::unique_lock<biased_lock>* hold) {
  wake_and_unlock(*this, hold);
}

}  // namespace troupe::detail
