#include "runtime/service/worker/worker_queue.hpp"

#include <troupe/module/external_request.hpp>

namespace troupe::detail {

[[gnu::noinline]] void wake(caf::abstract_actor& actor) {
  actor.enqueue(caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, wake_atom::value),
                current_unit(actor.home_system()));
}

[[gnu::flatten, gnu::noinline]] void worker_queue::wake(std::unique_lock<spin_lock>* hold) {
  auto alive = is_woken.exchange(true) ? nullptr : caf::actor_cast<caf::strong_actor_ptr>(worker);
  if (alive) calls_came_first.store(hold != nullptr, std::memory_order_relaxed);
  const auto schedule_idle = schedule;
  if (hold != nullptr) hold->unlock();
  if (!alive) return;
  caf::execution_unit* const unit = current_unit(*alive->home_system);
  if (unit != nullptr && schedule_idle != nullptr) schedule_idle(alive, *unit);
  if (alive) detail::wake(*alive->get());
}

}  // namespace troupe::detail
