// The functions of the public interface for sends and own handles (runtime/include/troupe/service.hpp and actor_ref.hpp).

#include <troupe/actor_ref.hpp>
#include <troupe/keyed.hpp>
#include <troupe/support/text.hpp>

#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

namespace {

// A sender waits only while the receiver has a long queue, so it can look again later without letting it run dry.
constexpr duration room_check_period = std::chrono::milliseconds(1);

error post(const planned_call& message, send_mode mode = send_mode::if_room) {
  return message.client->post(any_value(message.request), message.attributes, mode);
}

error no_room_in_time() {
  return not_run({errc::deadline_exceeded, "the receiver had no room for the message in time"});
}

// All clients of one service count their losses in the same object.
std::shared_ptr<const void> identity_of(const service_client* client) {
  const auto* const hosted = dynamic_cast<const hosted_client*>(client);
  return hosted == nullptr ? nullptr : hosted->losses();
}

/// Whether the running handler holds the key of `receiver`, whose mailbox then cannot shrink.
bool holds_key_of(const service_client& receiver, const call_context& context) {
  const task_scope* const scope = scope_of(context);
  if (scope == nullptr || !scope->self || !context.key()) return false;
  const auto& session = static_cast<const key_session&>(*context.key());
  if (session.is_released || *session.key != receiver.key_name()) return false;
  const std::shared_ptr<const void> service = identity_of(&receiver);
  return service && service == identity_of(scope->self->client().get());
}

}  // namespace

/// Suspends one in 1,024 times, so that a loop of awaited sends lets its receiver and others run. It gives the
/// context of the sender.
class occasional_yield : public suspension {
 public:
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> awaiting) {
    const call_context& context = awaiting.promise().context();
    context_ = &context;
    task_scope* const scope = scope_of(context);
    if (scope == nullptr || scope->sends_until_yield-- > 0) return false;
    scope->sends_until_yield = worker_scope::sends_between_yields;
    state_ = std::make_shared<state>(awaiting.promise());
    scope->post(context.open_request_key(), [wait = state_] {
      task_frame* const frame = std::exchange(wait->frame, nullptr);
      if (frame == nullptr) return;
      if (!frame->context().expired()) return frame->resume();
      frame->interrupt({frame->context().cancelled() ? errc::cancelled : errc::deadline_exceeded,
                        "the request of the sender has ended"});
    });
    return true;
  }
  [[nodiscard]] const call_context* await_resume() const noexcept { return context_; }

 private:
  const call_context* context_ = nullptr;
};

error post_when_ready(const planned_call& message, duration max_time) {
  auto* const hosted = dynamic_cast<hosted_client*>(message.client.get());
  if (hosted == nullptr) return post(message);
  if (error problem = hosted->host().check_blocking()) return not_run(std::move(problem));
  const time_point start = hosted->now();
  for (time_point now = start;; now = hosted->now()) {
    if (error problem = post(message); problem.code != errc::overloaded) return problem;
    if (now - start >= max_time) return no_room_in_time();
    std::ignore = wait_for(hosted->host(), awaited_value<bool>(), now + room_check_period);
  }
}

task<success> post_task(planned_call message) {
  const call_context* const sender = co_await occasional_yield();
  for (;;) {
    error problem = post(message);
    const bool waits = problem.code == errc::overloaded && !holds_key_of(*message.client, *sender);
    if (problem.code == errc::overloaded && !waits) problem = post(message, send_mode::plain);
    if (!problem) co_return success{};
    if (!waits) co_return problem;
    if (sender->now() + room_check_period >= sender->deadline()) co_return no_room_in_time();
    co_await sleep_time{room_check_period};
  }
}

[[gnu::flatten]] std::shared_ptr<service_client> own_client(const call_context& context,
                                                            own_handle wanted,
                                                            const std::type_info& request,
                                                            const std::type_info& response) {
  const task_scope* const scope = scope_of(context);
  if (scope == nullptr || !scope->self)
    throw std::logic_error("an isolated worker has no handle of its own");
  if (!scope->self->has_types(request, response))
    throw std::logic_error("this_actor and this_service need the class of the running handler");
  if (wanted == own_handle::keys && !context.key())
    throw std::logic_error("this_service is for the workers of `add_keyed`");
  const bool is_key = wanted == own_handle::actor && context.key();
  std::shared_ptr<service_client> client;
  if (is_key && scope->has_local_keys && context.key().get() == key_of_thread.session) {
    client = static_cast<hosted_client*>(key_of_thread.client)->shared_self();
  } else {
    client = is_key ? client_of_own_key(context) : scope->self->client();
  }
  if (!client) client = missing_service();
  return client;
}

std::shared_ptr<service_client> client_of_own_key(const call_context& context) {
  const task_scope* const scope = scope_of(context);
  if (scope == nullptr || !scope->self || !context.key()) return nullptr;
  const auto keys = scope->self->client();
  return keys ? keys->client_of_key(*static_cast<const key_session&>(*context.key()).key) : nullptr;
}

std::shared_ptr<service_client> client_by_name(const call_context& context, std::string_view name,
                                               const std::type_info& request,
                                               const std::type_info& response) {
  const task_scope* const scope = scope_of(context);
  if (scope == nullptr || !scope->self)
    throw std::logic_error("an isolated worker cannot reach the services of its node");
  const std::shared_ptr<const own_service> found = scope->self->neighbours().find(name);
  if (!found) throw std::invalid_argument(concat({"this node has no service '", name, "'"}));
  if (!found->has_types(request, response))
    throw std::invalid_argument(
        concat({"the service '", name, "' has other types than this class"}));
  std::shared_ptr<service_client> client = found->client();
  return client ? client : missing_service();
}

}  // namespace troupe::detail
