#include "runtime/service/calls/held_output.hpp"

#include "runtime/service/calls/awaiting_session.hpp"
#include "runtime/service/calls/keyed_work.hpp"

namespace troupe::detail {
namespace {

error full_output() {
  return not_run(caused_by(failure_cause::limit,
                           {errc::overloaded,
                            "as many messages of the key wait for the end of its request as may "
                            "(250,000): use send_when_ready"}));
}

void count_loss(const hosted_client& receiver, const error& problem) {
  if (&problem == &undone_request()) return;
  if (const std::shared_ptr<lost_messages> losses = receiver.losses()) losses->count(problem);
}

[[gnu::noinline]] error reject_effect(const hosted_client& receiver) {
  count_loss(receiver, full_output());
  return full_output();
}

running_call running_sender() noexcept {
  return {call_of_thread != nullptr ? call_of_thread->ids : log_context()};
}

/// The message follows it.
struct alignas(std::max_align_t) held_send : held_effect {
  static void end_send(held_effect& effect, const error* problem) {
    auto& own = static_cast<held_send&>(effect);
    const value_operations& operations = *own.operations;
    if (problem != nullptr) {
      count_loss(static_cast<hosted_client&>(*own.receiver), *problem);
    } else {  // The receiver counts its errors.
      const call_scope in_call(own.sender);
      if (own.attributes || !own.receiver->try_post(&own + 1, operations, false))
        std::ignore = own.receiver->post_moved(&own + 1, operations, own.attributes);
    }
    operations.destroy(&own + 1);
    std::destroy_at(&own);
    blocks_of_thread.put(&own, sizeof(held_send) + operations.bytes);
  }

  std::shared_ptr<service_client> receiver;
  shared_attributes attributes;
  const value_operations* operations;
  running_call sender;
};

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

// A handler that can wait may wait for any of its calls.
[[gnu::noinline]] bool hold_call(hosted_client& client, outgoing_request& request,
                                 std::move_only_function<void(any_result)>& done) {
  turn_output& output = *turn_output::of_thread;
  if (output.may_wait) {
    output.release_for_wait();
    if (!output.is_gated()) return false;
  }
  const logger& log = client.host().parts().log;
  if (output.is_full()) {
    deliver_response(std::move(done), full_output(), log);
    return true;
  }
  const std::shared_ptr<watchdog> watch = client.host().watch();
  const watched_callback caller(watch.get(), request.deadline, std::move(done));
  output.held.add([receiver = client.shared_self(), request = std::move(request), caller = caller,
                   watch, log,
                   awaiting = copy_of_awaiting_session()](const error* problem) mutable {
    watchdog::callback callback = caller.take();
    if (!callback) return;  // Its deadline has passed.
    if (problem != nullptr) return deliver_response(std::move(callback), *problem, log);
    const awaiting_key waiter(awaiting.get());
    receiver->send(std::move(request), std::move(callback));
  });
  if (output.may_wait) output.release();
  return true;
}

[[gnu::noinline]] error hold_send(hosted_client& client, any_value&& message,
                                  const shared_attributes& attributes, send_mode mode) {
  turn_output& output = *turn_output::of_thread;
  if (mode == send_mode::if_room) {
    output.release_for_wait();
    if (output.is_gated()) return full_output();  // Its sender waits, and asks again.
    output.has_let_out = true;
    const output_scope outside(nullptr);
    return client.post(std::move(message), attributes, mode);
  }
  return hold_effect(
      client, [message = std::move(message), attributes, mode](service_client& receiver) mutable {
        std::ignore = receiver.post(std::move(message), attributes, mode);  // It counts its errors.
        return error();
      });
}

[[gnu::hot]] error hold_moved(hosted_client& client, void* message,
                              const value_operations& operations,
                              const shared_attributes& attributes) {
  turn_output& output = *turn_output::of_thread;
  if (output.is_full()) return reject_effect(client);
  auto* const send = ::new (blocks_of_thread.take(sizeof(held_send) + operations.bytes)) held_send{
      {&held_send::end_send}, client.shared_self(), attributes, &operations, running_sender()};
  operations.move(message, send + 1);
  output.held.push(*send);
  return {};
}

error hold_watch(hosted_client& client, const std::shared_ptr<service_client>& watcher,
                 const any_value& notice) {
  turn_output::of_thread->has_watch = true;
  return hold_effect(client, [watcher, notice](service_client& watched) {
    return watched.watch_key(watcher, notice);
  });
}

void hold_unwatch(hosted_client& client, const std::shared_ptr<service_client>& watcher) {
  std::ignore = hold_effect(client, [watcher](service_client& watched) {
    watched.unwatch_key(watcher);
    return error();
  });
}

error hold_effect(hosted_client& client, std::move_only_function<error(service_client&)> effect) {
  if (turn_output::of_thread->is_full()) return reject_effect(client);
  return hold_output(
      [receiver = client.shared_self(), effect = std::move(effect)](const error* problem) mutable {
        const auto& hosted = static_cast<const hosted_client&>(*receiver);
        if (problem != nullptr) return count_loss(hosted, *problem);
        if (const error failure = effect(*receiver)) count_loss(hosted, failure);
      });
}

error hold_output(std::move_only_function<void(const error*)> effect) {
  turn_output& output = *turn_output::of_thread;
  if (output.is_full()) return full_output();
  output.held.add(
      [effect = std::move(effect), sender = running_sender()](const error* problem) mutable {
        const call_scope in_call(sender);
        effect(problem);
      });
  return {};
}

[[gnu::noinline]] error await_commit(service_host& host, time_point deadline) {
  turn_output& output = *turn_output::of_thread;
  output.release_for_wait();
  if (!output.is_gated()) return {};
  const auto outcome = std::make_shared<awaited_value<error>>();
  output.held.add(
      [outcome](const error* problem) { outcome->set(problem != nullptr ? *problem : error()); });
  output.release();
  return wait_for(host, *outcome, deadline)
      .value_or(not_run({errc::deadline_exceeded, "the commit of the calling key took too long"}));
}

}  // namespace troupe::detail
