#include "runtime/cluster/links/link_sends.hpp"

#include <troupe/support/mix.hpp>

#include "runtime/cluster/links/link_set.hpp"

namespace troupe::cluster {

struct link_sends::open_batch {
  std::shared_ptr<link> way;  // It keeps the home.
  std::uint64_t address = 0;
  std::shared_ptr<pending_call> group;
  std::uint64_t id = 0;
  time_point deadline;
  batch_receiver receiver;
  std::size_t count = 0;
};

std::uint64_t link_sends::address_of(const wire::Call& call) {
  const std::uint64_t receiver = open_messages::receiver_hash(call.service(), call.key());
  return call.target().empty() ? receiver : mix(receiver, stable_hash(call.target()));
}

bool link_sends::start(const std::shared_ptr<pending_call>& group) {
  const wire::Call& call = group->request.call;
  const std::uint64_t address = address_of(call);
  std::unique_lock hold(lock_);
  if (is_closed_ ||
      home_.hub->messages.has_marks(open_messages::receiver_hash(call.service(), call.key())))
    return false;
  const auto [found, is_new] = queues_.try_emplace(address);
  queue& own = found->second;
  if (own.is_claimed) return false;
  own.groups.push_back(group);
  if (!is_new) return true;
  own.waiting = waiting_.insert(waiting_.end(), address);
  begin_next(hold);
  return true;
}

void link_sends::send(std::uint64_t address, std::shared_ptr<pending_call> group) {
  const call_request& common = group->request;
  const auto routes = home_.hub->routes.get();
  const route* const target = routes->find_for_batch(common.call);
  // The routes may be those of a restarted actor.
  if (target == nullptr || &target->way->home() != &home_) return leave_to_actor(address);
  const time_point now = home_.hub->host->now();
  const std::uint64_t id = last_batch_ += 2;
  // `Clear` destroys its batch.
  recycled<call_request> request = make_recycled<call_request>(common.call.key().size());
  request->call.MergeFrom(common.call);
  wire::SendBatch& batch =
      make_batch(request->call, target->for_batches, common.sends->close(), max_batch_sends, now);
  batch.set_sender(routes->node_id);
  batch.set_id(id);
  const time_point deadline = now + duration(common.call.remaining_ns());
  request->deadline = deadline + batch_reply_time;
  request->has_one_attempt = true;
  request->done = [this, open = open_batch{target->way, address, std::move(group), id, deadline,
                                           target->for_batches,
                                           static_cast<std::size_t>(count_of(batch))}](
                      wire::Reply&& reply) mutable { receive(open, std::move(reply)); };
  const auto call = std::make_shared<pending_call>(std::move(request), batches_);
  if (!target->way->calls().start(call, *target))
    call->complete(misrouted("the link has not taken the sends"));
}

void link_sends::receive(open_batch& batch, wire::Reply&& reply) {
  call_request& request = batch.group->request;
  if (reply.batch().succeeded() != batch.count || reply.batch().has_failure()) {
    request.begun = std::make_shared<begun_batch>(
        begun_batch{batch.id, batch.deadline, batch.receiver, batch.count, std::move(reply)});
    return leave_to_actor(batch.address);
  }
  const std::deque<queued_send>& sends = request.sends->close();
  end_spans(sends, batch.count, reply, home_.hub->host->now());
  batch.way->calls().confirm(batch.id);
  home_.further_sent.fetch_add(batch.count - 1, std::memory_order_relaxed);
  request.sends->end(batch.count, {});
  sends.empty() ? end_group(batch.address, *batch.group) : send(batch.address, batch.group);
}

void link_sends::end_group(std::uint64_t address, pending_call& group) {
  std::unique_lock hold(lock_);
  if (is_closed_) return;
  queue& own = queues_.at(address);
  if (own.groups.size() == 1 && own.is_claimed) {
    hold.unlock();
    return leave_to_actor(address);
  }
  own.groups.pop_front();
  if (!own.groups.empty() && (waiting_.empty() || own.is_claimed)) {
    std::shared_ptr<pending_call> next = own.groups.front();
    hold.unlock();
    send(address, std::move(next));
  } else {
    end_turn(address, hold);
  }
  group.complete({});
}

void link_sends::end_turn(std::uint64_t address, std::unique_lock<std::mutex>& hold) {
  const auto found = queues_.find(address);
  if (found->second.groups.empty()) {
    queues_.erase(found);
  } else {
    found->second.waiting = waiting_.insert(waiting_.end(), address);
  }
  begin_next(hold);
}

void link_sends::begin_next(std::unique_lock<std::mutex>& hold) {
  size_ = queues_.size();
  if (waiting_.empty() || 4 * (queues_.size() - waiting_.size()) >= home_.hub->settings.max_calls)
    return hold.unlock();
  const std::uint64_t next = waiting_.front();
  waiting_.pop_front();
  queue& begun = queues_.at(next);
  begun.waiting.reset();
  std::shared_ptr<pending_call> group = begun.groups.front();
  hold.unlock();
  send(next, std::move(group));
}

// A call may wait for these sends, and a handler of other sends for that call. So they ignore the limit.
bool link_sends::claim(const wire::Call& call) {
  if (empty()) return false;
  const std::uint64_t address = address_of(call);
  const std::lock_guard hold(lock_);
  const auto found = queues_.find(address);
  if (found == queues_.end() || std::exchange(found->second.is_claimed, true)) return false;
  if (const auto place = std::exchange(found->second.waiting, std::nullopt)) {
    waiting_.erase(*place);
    leave_to_actor(address);
  }
  return true;
}

void link_sends::leave_to_actor(std::uint64_t address) {
  home_.post([this, address](link_set& links) { hand_over(address, links.state().sends()); });
}

void link_sends::hand_over(std::uint64_t address, send_order& successor) {
  std::vector<call_request> groups;
  std::unique_lock hold(lock_);
  for (const auto& group : std::exchange(queues_.at(address).groups, {})) {
    call_request& request = groups.emplace_back(group->take_for(home_.actor));
    request.order_mark = home_.hub->order_mark(request.call.service(), request.call.key());
  }
  end_turn(address, hold);
  successor.take_over(std::move(groups));
}

void link_sends::close() {
  std::unique_lock hold(lock_);
  is_closed_ = true;
  const auto ended = std::exchange(queues_, {});
  hold.unlock();
}

}  // namespace troupe::cluster
