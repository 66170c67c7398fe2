#include "runtime/service/keys/quick_call.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "runtime/service/keys/lane_turn.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

quick_call::quick_call(task_frame& frame, lane_turn& its_caller) noexcept
    : key_message(message_kind::quick_call, {frame.context().id(), frame.context().trace()},
                  nullptr),
      wait(frame),
      origin(frame.context().nested_origin(true)),
      caller(&its_caller) {
  is_plain = true;
}

namespace {

[[gnu::hot, gnu::noinline, gnu::flatten]] bool deliver_to_mailbox(entity_cell& cell,
                                                                  quick_call& call) {
  call.is_in_mailbox = true;
  return key_turns::try_accept_send(cell, call, false);
}

bool deliver(entity_cell& cell, quick_call& call, loop& near) {
  residence* const home = near.find_resident(cell.lock);
  return (home != nullptr && near.send_to(*home, call)) || deliver_to_mailbox(cell, call);
}

}  // namespace

// Attributes without an owner only name the calling service; see `lane_setup::as_caller`.
bool quick_call::send(entity_cell& cell, planned_call& plan, task_frame& frame, loop& near,
                      std::shared_ptr<suspension::state>& wait) {
  const call_context& context = frame.context();
  const task_scope* const scope = task_scope::of_thread;
  if (scope != context.scope().get() || scope->own_turn == nullptr) return false;
  lane_turn& waiting = *scope->own_turn;
  time_point now = near.now();
  time_point deadline = context.deadline();
  if (frame.max_time)
    deadline = std::min(deadline, deadline_after(now = cell.keys().now(), *frame.max_time));
  const shared_attributes& inherited = context.own_attributes();
  if (!waiting.is_open || deadline < now + (10 * max_unrecorded_time) || inherited.use_count() > 0)
    return false;
  auto owned = std::make_unique<quick_call>(frame, waiting);
  quick_call& call = *owned;
  call.attributes = {shared_attributes(), inherited ? inherited.get() : scope->as_caller.get()};
  call.sent = now;
  call.deadline = deadline;
  call.request = small_value::is_small(plan.request) ? call.room_of_request.copy(plan.request)
                                                     : std::move(plan.request);
  std::construct_at(&call.cell, std::move(plan.client), &cell);  // It was empty.
  call.wait_of_frame = &wait;
  if (!deliver(cell, call, near)) [[unlikely]] {
    if (!plan.request) plan.request = std::move(call.request);
    plan.client = std::move(call.cell);
    return false;
  }
  std::construct_at(&wait, std::shared_ptr<void>(), &call.wait);
  waiting.add_call(std::move(owned));
  return true;
}

void quick_call::respond(any_result&& response) {
  wait.response.emplace(std::move(response));
  caller->post_response(*this, nullptr);
}

void quick_call::succeed(any_value&& response, loop* free_loop) {
  if (wait.response) std::unreachable();
  wait.owns_response = true;
  wait.response.emplace(std::move(response));
  caller->post_response(*this, free_loop);
}

}  // namespace troupe::detail
