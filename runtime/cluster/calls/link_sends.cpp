#include "runtime/cluster/calls/link_sends.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <ranges>

#include "actors/cluster/calls/send_bundle.hpp"
#include "runtime/cluster/calls/cluster_send.hpp"
#include "runtime/cluster/transport/link_set.hpp"
#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

std::uint64_t address_of(std::uint64_t receiver, const wire::Call& call) {
  return call.target().empty() ? receiver : mix(receiver, stable_hash(call.target()));
}

}  // namespace

class link_sends::step {
 public:
  step(link_sends& owner, const route_table& its_routes)
      : routes(its_routes), owner_(owner), hold_(owner.lock_) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
  ~step() {
    owner_.size_.store(owner_.queues_.size());
    const bool is_alone = owner_.queues_.size() == 1 && batches_ == 1;
    hold_.unlock();
    for (const std::shared_ptr<link>& way : ways_) way->flush_soon(is_alone, bytes_);
    if (batches_ > 0) owner_.home_.sent_calls.fetch_add(batches_, std::memory_order_relaxed);
    if (ended.empty()) return;
    detail::run_off_links([groups = std::move(ended), open = owner_.home_.hub->open_calls] mutable {
      for (; !groups.empty(); groups.pop_front()) {
        groups.front()->finish({});
        open->remove();
      }
    });
  }
  step(const step&) = delete;
  step& operator=(const step&) = delete;

  void note_batch(const std::shared_ptr<link>& way, std::size_t bytes) {
    if (!std::ranges::contains(ways_, way)) ways_.push_back(way);
    ++batches_;
    bytes_ += bytes;
  }
  [[nodiscard]] time_point now() {
    return now_ ? *now_ : now_.emplace(owner_.home_.hub->host->now());
  }

  const route_table& routes;
  list<std::shared_ptr<open_send_group>> ended;

 private:
  link_sends& owner_;
  std::unique_lock<std::mutex> hold_;
  list<std::shared_ptr<link>> ways_;
  std::uint64_t batches_ = 0;
  std::size_t bytes_ = 0;
  std::optional<time_point> now_;
};

bool link_sends::start(const std::shared_ptr<open_send_group>& group, const route_table& routes) {
  step current(*this, routes);
  if (is_closed_ || home_.hub->messages.has_marks(group->receiver())) return false;
  const auto [own, is_new] = queues_.try_emplace(address_of(group->receiver(), *group->common()));
  if (own->second.is_claimed) return false;
  home_.hub->open_calls->add();
  own->second.groups.push_back(group);
  if (is_new) end_turn(own, current);
  return true;
}

void link_sends::send(position own, step& current) {
  open_send_group& group = *own->second.groups.front();
  const route* const target = current.routes.find_for_batch(*group.common(), group.key());
  // The routes may be those of a restarted actor.
  if (target == nullptr || &target->way->home() != &home_ || !target->way->takes_batches())
    return leave_to_actor(own->first);
  send_queue& sends = group.close();
  const outgoing_batch batch{.common = &group.common(),
                             .key = group.key(),
                             .sender = current.routes.node_id,
                             .receiver = &target->for_batches,
                             .id = last_batch_ += 2,
                             .tag = own->first,
                             .sends = &sends,
                             .extent = extent_of(sends, max_batch_sends)};
  const time_point deadline = current.now() + duration(group.common()->remaining_ns());
  own->second.batch.emplace(target->way, batch.id, deadline, target->for_batches,
                            batch.extent.count);
  if (target->way->add_batch(batch, current.now()))
    return fail_batch(own, misrouted("the link has not taken the sends"));
  current.note_batch(target->way, batch.extent.bytes);
  if (home_.lower_next_due(deadline + batch_reply_time)) home_.post([](link_set&) {});
}

link_sends::position link_sends::find_batch(const link& source, std::uint64_t id,
                                            std::uint64_t address) {
  const auto own = queues_.find(address);
  if (own == queues_.end()) return own;
  const std::optional<open_batch>& batch = own->second.batch;
  return batch && batch->id == id && batch->way.get() == &source ? own : queues_.end();
}

// Senders need not wait for a whole frame.
void link_sends::receive(const link& source, wire::BundleOutcomes& outcomes) {
  constexpr int numbers_in_step = 2 * 64;
  const auto routes = home_.hub->routes.get();
  const auto end = [&](std::uint64_t id, std::uint64_t address, wire::Reply* reply, step& current) {
    if (const auto own = find_batch(source, id, address); own != queues_.end())
      end_batch(own, reply, current);
  };
  const int size = outcomes.succeeded_size() / 2 * 2;
  for (int first = 0; first < size; first += numbers_in_step) {
    step current(*this, *routes);
    for (int place = first; place < std::min(size, first + numbers_in_step); place += 2)
      end(outcomes.succeeded(place), outcomes.succeeded(place + 1), nullptr, current);
  }
  for (wire::BundleOutcomes::Other& other : *outcomes.mutable_others()) {
    step current(*this, *routes);
    end(other.id(), other.tag(), other.mutable_reply(), current);
  }
}

void link_sends::end_batch(position own, wire::Reply* reply, step& current) {
  const open_batch& batch = own->second.batch.value();
  if (reply != nullptr &&
      (reply->batch().succeeded() != batch.count || reply->batch().has_failure()))
    return fail_batch(own, std::move(*reply));
  open_send_group& group = *own->second.groups.front();
  const send_queue& sends = group.close();
  for (const queued_send& send : sends | std::views::take(batch.count)) {
    if (send.observer) send.observer->end(send.span, errc::none, true, current.now());
  }
  batch.way->confirm(batch.id);
  if (batch.count > 1) home_.further_sent.fetch_add(batch.count - 1, std::memory_order_relaxed);
  group.end(batch.count, {});
  own->second.batch.reset();
  sends.empty() ? end_group(own, current) : send(own, current);
}

void link_sends::end_group(position own, step& current) {
  auto& groups = own->second.groups;
  const bool is_claimed = own->second.is_claimed;
  if (groups.size() == 1 && is_claimed) return leave_to_actor(own->first);
  current.ended.splice(current.ended.end(), groups, groups.begin());
  !groups.empty() && (waiting_.empty() || is_claimed) ? send(own, current) : end_turn(own, current);
}

void link_sends::fail_batch(position own, wire::Reply&& reply) {
  const open_batch batch = std::exchange(own->second.batch, std::nullopt).value();
  own->second.failed = std::make_shared<begun_batch>(
      begun_batch{batch.id, batch.deadline, batch.receiver, batch.count, std::move(reply)});
  leave_to_actor(own->first);
}

void link_sends::end_turn(position own, step& current) {
  if (own->second.groups.empty()) {
    queues_.erase(own);
  } else {
    own->second.waiting = waiting_.insert(waiting_.end(), own->first);
  }
  begin_next(current);
}

void link_sends::begin_next(step& current) {
  if (waiting_.empty() || 4 * (queues_.size() - waiting_.size()) >= home_.hub->settings.max_calls)
    return;
  const auto next = queues_.find(waiting_.front());
  waiting_.pop_front();
  next->second.waiting.reset();
  send(next, current);
}

// A call may wait for these sends, and a handler of other sends for that call. So they ignore the limit.
bool link_sends::claim(const wire::Call& call) {
  if (empty()) return false;
  const std::uint64_t address =
      address_of(open_messages::receiver_hash(call.service(), call.key()), call);
  const std::lock_guard hold(lock_);
  const auto found = queues_.find(address);
  if (found == queues_.end() || std::exchange(found->second.is_claimed, true)) return false;
  if (const auto place = std::exchange(found->second.waiting, std::nullopt)) {
    waiting_.erase(*place);
    leave_to_actor(address);
  }
  return true;
}

void link_sends::fail_batches(const std::function<error(const open_batch&)>& problem_of) {
  std::map<std::uint64_t, std::pair<position, error>>
      failed;  // in the order in which they have left
  const std::lock_guard hold(lock_);
  for (auto own = queues_.begin(); own != queues_.end(); ++own) {
    const std::optional<open_batch>& batch = own->second.batch;
    if (error problem = batch ? problem_of(*batch) : error())
      failed.try_emplace(batch->id, own, std::move(problem));
  }
  for (const auto& [own, problem] : failed | std::views::values) fail_batch(own, failure(problem));
}

void link_sends::take_lost(const link& closed) {
  fail_batches([&](const open_batch& batch) {
    return batch.way.get() == &closed ? lost_link(batch.receiver.member) : error();
  });
}

void link_sends::take_late(time_point last_due) {
  fail_batches([&](const open_batch& batch) -> error {
    const time_point due = batch.deadline + batch_reply_time;
    if (due <= last_due)
      return {errc::deadline_exceeded, concat({batch.receiver.member, " did not respond in time"})};
    std::ignore = home_.lower_next_due(due);
    return {};
  });
}

void link_sends::leave_to_actor(std::uint64_t address) {
  home_.post([this, address](link_set& links) { hand_over(address, links.state().sends()); });
}

void link_sends::hand_over(std::uint64_t address, send_order& successor) {
  const cluster_hub& hub = *home_.hub;
  const auto routes = hub.routes.get();
  std::vector<call_request> requests;
  {
    step current(*this, *routes);
    const auto own = queues_.find(address);
    for (const auto& group : std::exchange(own->second.groups, {})) {
      requests.push_back(std::make_shared<pending_call>(group->as_request(), hub.open_calls)
                             ->take_for(home_.actor));
      hub.open_calls->remove();
    }
    requests.front().begun = std::move(own->second.failed);
    end_turn(own, current);
  }
  successor.take_over(std::move(requests));
}

// A `pending_call` that ends without a reply counts its sends as lost.
void link_sends::close() {
  std::unique_lock hold(lock_);
  is_closed_ = true;
  const queue_map ended = std::exchange(queues_, {});
  waiting_.clear();
  hold.unlock();
  for (const queue& own : ended | std::views::values) {
    for (const std::shared_ptr<open_send_group>& group : own.groups) {
      const pending_call lost(group->as_request(), home_.hub->open_calls);
      home_.hub->open_calls->remove();
    }
  }
}

}  // namespace troupe::cluster
