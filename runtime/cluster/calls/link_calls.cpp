#include "runtime/cluster/calls/link_calls.hpp"

#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {

// Needs the lock.
bool link_calls::send(open_call& open, const route& target) {
  call_request& request = open.call->request;
  begun_attempt& attempt = open.attempt;
  wire::Call& call = request.call;
  if (!attempt.has_fixed_target) call.set_target(target.member);
  call.set_id(++last_id_);
  call.set_cancellable(request.cancel.stop_possible());
  call.set_remaining_ns((request.deadline - attempt.start).count());
  call.set_monotonic_ns(attempt.start.time_since_epoch().count());
  if (request.observer) {
    attempt.span = request.observer->begin(target.member, attempt.start);
    call.mutable_position()->set_span(attempt.span);
  }
  open.payload = take_large_payload(call);
  const error problem = link_.send(call, attempt.start, open.payload);
  if (!problem) return true;
  if (open.payload) call.set_payload(*open.payload);
  if (request.observer) request.observer->end(attempt.span, problem.code, false, attempt.start);
  if (!attempt.has_fixed_target) call.clear_target();
  return false;
}

bool link_calls::start(const std::shared_ptr<pending_call>& call, const route& target) {
  call_request& request = call->request;
  const time_point deadline = request.deadline;
  const std::size_t max_attempts =
      is_item(request.call) ? target.max_attempts_of_items : target.max_attempts;
  open_call open{call,
                 {.start = home_.hub->now(),
                  .max_attempts = request.has_one_attempt ? 1 : max_attempts,
                  .has_fixed_target = !request.call.target().empty()},
                 call_slots::slot_of(request.call)};
  const call_slots::slot slot = open.slot;
  if (deadline <= open.attempt.start || home_.sent_slots->acquire(slot, request.call.priority()))
    return false;
  std::unique_lock hold(lock_);
  if (!send(open, target)) {
    home_.sent_slots->release(slot);
    return false;
  }
  if (request.cancel.stop_possible()) {
    open.on_cancel = std::make_unique<std::stop_callback<std::function<void()>>>(
        request.cancel, [this, id = last_id_] {
          home_.post([source = link_.id(), id](link_set& links) { links.adopt(source, id); });
        });
  }
  const bool is_alone = open_.empty();
  open_.try_emplace(last_id_, std::move(open));
  hold.unlock();
  link_.flush_soon(is_alone, slot.bytes);
  home_.sent_calls.fetch_add(1, std::memory_order_relaxed);
  if (home_.lower_next_due(deadline)) home_.post([](link_set&) {});
  return true;
}

bool link_calls::receive(wire::Frame& frame, link_work& work) {
  if (!frame.reply().error_code().empty()) return false;
  std::optional<open_call> open = take(frame.reply().id());
  if (!open) return false;
  const call_request& request = open->call->request;
  home_.sent_slots->release(open->slot);
  if (request.observer) request.observer->end(open->attempt.span, errc::none, true, work.now);
  work.add(std::move(open->call), {frame.unsafe_arena_release_reply(), {work.frame_bytes}});
  return true;
}

std::optional<link_calls::open_call> link_calls::take(std::uint64_t id) {
  if (!is_own_id(id)) return std::nullopt;
  const std::lock_guard hold(lock_);
  auto found = open_.extract(id);
  return found ? std::optional(std::move(found.mapped())) : std::nullopt;
}

std::vector<link_calls::open_call> link_calls::take_due(time_point last_deadline) {
  std::vector<open_call> due;
  time_point next_deadline = time_point::max();
  const std::lock_guard hold(lock_);
  for (auto next = open_.begin(); next != open_.end();) {
    const time_point deadline = next->second.call->request.deadline;
    if (deadline <= last_deadline) {
      due.push_back(std::move(open_.extract(next++).mapped()));
    } else {
      next_deadline = std::min(next_deadline, deadline);
      ++next;
    }
  }
  std::ignore = home_.lower_next_due(next_deadline);
  std::ranges::sort(due, {}, [](const open_call& each) { return each.call->request.call.id(); });
  return due;
}

}  // namespace troupe::cluster
