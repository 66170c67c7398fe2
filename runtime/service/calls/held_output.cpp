#include "runtime/service/calls/held_output.hpp"

#include "runtime/service/calls/awaiting_session.hpp"
#include "runtime/service/calls/keyed_work.hpp"

namespace troupe::detail {
namespace {

error full_gate() {
  return not_run(caused_by(
      failure_cause::limit,
      {errc::overloaded, "as many messages of the key wait for its commit as may (250,000)"}));
}

// The gate sends on another thread, where the turn may end meanwhile.
std::shared_ptr<const key_lifetime> copy_of_awaiting_session() {
  const auto* const own = static_cast<const awaiting_session*>(awaiting_key::of_thread);
  if (own == nullptr) return nullptr;
  auto copy = std::make_shared<awaiting_session>();
  copy->request = own->request;
  copy->is_open = own->is_open;
  return copy;
}

}  // namespace

[[gnu::noinline]] void hold_call(hosted_client& client, outgoing_request&& request,
                                 std::move_only_function<void(any_result)>&& done) {
  const unconfirmed_state& seen = *unconfirmed_scope::of_thread;
  const logger& log = client.host().parts().log;
  if (seen.gate->is_full()) return deliver_response(std::move(done), full_gate(), log);
  const std::shared_ptr<watchdog> watch = client.host().watch();
  const watched_callback caller(watch.get(), request.deadline, std::move(done));
  auto send = [receiver = client.shared_self(), request = std::move(request), caller = caller,
               watch, log, awaiting = copy_of_awaiting_session()](const error& problem) mutable {
    watchdog::callback callback = caller.take();
    if (!callback) return;  // Its deadline has passed.
    if (problem) return deliver_response(std::move(callback), problem, log);
    const awaiting_key waiter(awaiting.get());
    receiver->send(std::move(request), std::move(callback));
  };
  seen.gate->pass(seen.version, std::move(send));
}

[[gnu::noinline]] error hold_send(hosted_client& client, any_value&& message,
                                  const shared_attributes& attributes, send_mode mode) {
  const unconfirmed_state& seen = *unconfirmed_scope::of_thread;
  if (mode == send_mode::if_room) return full_gate();  // Its sender waits, and asks again.
  const std::shared_ptr<lost_messages> losses = client.losses();
  if (seen.gate->is_full()) {
    if (losses) losses->count(full_gate());
    return full_gate();
  }
  auto post = [receiver = client.shared_self(), message = std::move(message), attributes, mode,
               losses, ids = call_of_thread != nullptr ? call_of_thread->ids : log_context()](
                  const error& problem) mutable {
    if (problem && losses) losses->count(problem);
    if (problem) return;
    running_call sender{ids};
    const call_scope in_call(sender);
    std::ignore = receiver->post(std::move(message), attributes, mode);  // It counts its errors.
  };
  seen.gate->pass(seen.version, std::move(post));
  return {};
}

[[gnu::noinline]] error await_commit(service_host& host, time_point deadline) {
  const unconfirmed_state& seen = *unconfirmed_scope::of_thread;
  const auto outcome = std::make_shared<awaited_value<error>>();
  seen.gate->pass(seen.version, [outcome](const error& problem) { outcome->set(problem); });
  return wait_for(host, *outcome, deadline)
      .value_or(not_run({errc::deadline_exceeded, "the commit of the calling key took too long"}));
}

}  // namespace troupe::detail
