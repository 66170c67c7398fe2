#include "runtime/service/keys/quick_call.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "runtime/service/keys/lane_turn.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

quick_call::quick_call(task_frame& frame, shared_attributes&& its_attributes,
                       lane_turn& its_caller) noexcept
    : key_message(message_kind::quick_call, {frame.context().id(), frame.context().trace()},
                  nullptr),
      wait(frame),
      origin(frame.context().nested_origin(true)),
      caller(&its_caller) {
  attributes = std::move(its_attributes);
}

// Attributes without an owner only name the calling service; see `lane_setup::as_caller`.
std::shared_ptr<suspension::state> quick_call::send(entity_cell& cell, planned_call& plan,
                                                    task_frame& frame, time_point now) {
  const call_context& context = frame.context();
  const task_scope* const scope = task_scope::of_thread;
  if (scope != context.scope().get() || scope->own_turn == nullptr) return nullptr;
  lane_turn& waiting = *scope->own_turn;
  time_point deadline = context.deadline();
  if (frame.max_time)
    deadline = std::min(deadline, deadline_after(now = cell.keys().now(), *frame.max_time));
  shared_attributes attributes = context.nested_attributes();
  if (!waiting.is_open || deadline < now + (10 * max_unrecorded_time) || attributes.use_count() > 0)
    return nullptr;
  auto shared = make_transient<quick_call>(frame, std::move(attributes), waiting);
  quick_call& call = *shared;
  call.sent = now;
  call.deadline = deadline;
  call.request.swap(plan.request);
  call.cell = {std::move(plan.client), &cell};
  if (!key_turns::try_accept_send(cell, call, false)) [[unlikely]] {
    plan.request.swap(call.request);
    plan.client = std::move(call.cell);
    return nullptr;
  }
  waiting.add_call(shared);
  return {std::move(shared), &call.wait};
}

void quick_call::respond(any_result&& response) {
  wait.response.emplace(std::move(response));
  caller->post_response(*this);
}

}  // namespace troupe::detail
