#pragma once

#include <troupe/module/supervision.hpp>
#include <troupe/service_options.hpp>

namespace troupe {
namespace detail {

/// The threads that a node lends to its actors; null for a system that is not that of a node.
[[nodiscard]] caf::execution_unit* borrowed_threads_of(caf::actor_system& system);

/// An actor that runs on these threads, whoever sends it a message.
template <class Actor>
class borrowing_actor final : public Actor {
 public:
  template <class... Args>
  borrowing_actor(caf::actor_config& config, caf::execution_unit* threads, Args&&... args)
      : Actor(config, std::forward<Args>(args)...), threads_(threads) {}

  void launch(caf::execution_unit* /*unit*/, bool is_lazy, bool is_hidden) override {
    Actor::launch(threads_, is_lazy, is_hidden);
  }
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* /*unit*/) override {
    Actor::enqueue(std::move(element), threads_);
  }

 private:
  caf::execution_unit* const threads_;
};

}  // namespace detail

/// Like `supervision::spawn_worker`, with the kind of thread that the actor gets if `runs_on` is `detached`.
template <class Actor, class... Args>
[[nodiscard]] caf::actor spawn_on(supervision::spawn_context& context, placement runs_on,
                                  worker_thread thread, Args&&... args) {
  const bool borrows = runs_on == placement::detached && thread == worker_thread::borrowed &&
                       !context.environment->single_threaded;
  caf::execution_unit* const threads =
      borrows ? detail::borrowed_threads_of(context.system) : nullptr;
  if (threads == nullptr)
    return supervision::spawn_worker<Actor>(context, runs_on, std::forward<Args>(args)...);
  return caf::actor_cast<caf::actor>(
      context.system.spawn<detail::borrowing_actor<Actor>>(threads, std::forward<Args>(args)...));
}

}  // namespace troupe
