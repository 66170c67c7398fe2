#pragma once

#include <troupe/module/caf.hpp>

#include <optional>
#include <utility>

#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

namespace troupe::detail {

/// The thread of `system` that executes the caller, or null if another thread does. Messages that are
/// sent with it stay on that thread.
[[nodiscard]] caf::execution_unit* current_unit(const caf::actor_system& system) noexcept;

/// Receives the response to one request in place of an actor. It is an object and not an actor: it
/// has no mailbox, and the response is delivered on the thread of whoever responds.
template <class Callback>
class response_receiver final : public caf::monitorable_actor {
 public:
  response_receiver(caf::actor_config& config, Callback done)
      : caf::monitorable_actor(config), done_(std::move(done)) {}
  ~response_receiver() override {
#if defined(__SANITIZE_THREAD__)
    __tsan_acquire(this);
#endif
    deliver(nullptr);
  }
  response_receiver(const response_receiver&) = delete;
  response_receiver& operator=(const response_receiver&) = delete;

  void enqueue(caf::mailbox_element_ptr response, caf::execution_unit*) override {
    deliver(&response->content());
    // CAF counts the references to this object, and is not instrumented for ThreadSanitizer.
#if defined(__SANITIZE_THREAD__)
    __tsan_release(this);
#endif
  }

 private:
  void deliver(caf::type_erased_tuple* content) {
    if (auto done = std::exchange(done_, std::nullopt)) (*done)(content);
  }

  std::optional<Callback> done_;  // empty once it was called
};

}  // namespace troupe::detail

namespace troupe {

/// Sends a request for a sender that is no actor, without blocking. `done` is called exactly once, on
/// the thread of whoever responds, with a `caf::type_erased_tuple*`: the content of the response, which
/// may be a `caf::error`, or null if the request was lost. It must not throw.
template <class Callback, class... Content>
void send_request(caf::actor_system& system, const caf::actor& target, Callback done,
                  Content&&... content) {
  caf::actor_config config;
  const auto receiver = caf::make_actor<detail::response_receiver<Callback>, caf::strong_actor_ptr>(
      system.next_actor_id(), system.node(), &system, config, std::move(done));
  constexpr auto request_number = caf::make_message_id(1);  // each receiver gets one response only
  target->enqueue(
      caf::make_mailbox_element(receiver, request_number, {}, std::forward<Content>(content)...),
      detail::current_unit(system));
}

}  // namespace troupe
