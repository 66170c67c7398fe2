// The lists of a `send_order`, its marks, and the work of the actor. send_order_streams.cpp has the rest.

#include "runtime/cluster/calls/send_order.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/cluster/calls/send_order_step.hpp"

namespace troupe::cluster {
namespace {

error stopped_links() {
  return on_the_way({errc::unavailable, "the links of this node were stopped or restarted"});
}

// An entity is on one member anyway.
std::string_view member_of_queue(std::string_view key, std::string_view member) {
  return key.empty() ? member : std::string_view();
}

}  // namespace

/// The lock of its order guards its members.
class send_order::mark {
 public:
  mark(std::shared_ptr<send_order> order, mark_kind its_kind)
      : kind(its_kind), order_(std::move(order)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
  ~mark() { order_->end_mark(*this); }
  mark(const mark&) = delete;
  mark& operator=(const mark&) = delete;

  mark_kind kind;
  receiver* target = nullptr;
  queue* blocked = nullptr;  // null unless it is a barrier
  list<barrier>::iterator place;

 private:
  std::shared_ptr<send_order> order_;
};

/// The first sends of a queue, whose entries stay there.
class send_order::group final : public send_group {
 public:
  group(send_order& order, queue& own) : order_(&order), queue_(&own) {}

  [[nodiscard]] send_queue& sends() override { return sends_; }
  void end(std::size_t count, const error& problem) override {
    sends_.erase(sends_.begin(), sends_.begin() + static_cast<std::ptrdiff_t>(count));
    step current(*order_, step::thread::of_actor);
    for (; count > 0; --count) order_->end(queue_->sends.begin(), problem, current);
  }

 private:
  send_order* order_;
  queue* queue_;
  send_queue sends_;
};

std::uint64_t send_order::receiver_hash(std::string_view service, std::string_view key) {
  return mix(stable_hash(service), stable_hash(key));
}

bool send_order::has_receiver(std::uint64_t hash) const {
  const std::scoped_lock hold(lock_);
  return receivers_.contains(hash);
}

std::uint64_t send_order::end_round() const {
  const std::scoped_lock hold(lock_);
  return sends_ == 0 ? 0 : last_serial_ + 1;
}

bool send_order::has_sends_before(std::uint64_t round, std::uint64_t hash) const {
  const std::scoped_lock hold(lock_);
  const auto found = receivers_.find(hash);
  if (found == receivers_.end()) return false;
  for (const queue& own : found->second.queues) {
    if (!own.sends.empty() && own.sends.front().serial < round) return true;
    if (!own.is_ordered) break;  // It is the oldest of these.
  }
  return false;
}

send_order::receiver& send_order::receiver_for(std::uint64_t hash) {
  receiver& target = receivers_[hash];
  target.hash = hash;
  return target;
}

// A receiver gets no more than is left for the others. Senders that can wait leave a quarter to those that cannot.
bool send_order::has_room(const receiver& target, detail::send_mode mode) const {
  const bool may_wait = mode == detail::send_mode::if_room;
  const auto fits = [may_wait](std::size_t all, std::size_t own, std::size_t limit) {
    return may_wait ? all + (2 * own) < limit / 4 * 3 : all + own < limit;
  };
  return fits(sends(), target.sends, max_open_sends) && fits(bytes_, target.bytes, max_bytes_) &&
         (!may_wait || target.sends < enough_sends);
}

send_order::queue* send_order::find_queue(receiver& target, std::string_view member) {
  for (queue& own : target.queues) {
    if (!own.is_ordered) break;
    if (own.member == member) return &own;
  }
  return nullptr;
}

send_order::queue& send_order::add_queue(receiver& target, std::string_view member,
                                         bool is_ordered) {
  const auto added =
      target.queues.emplace(is_ordered ? target.queues.begin() : target.queues.end());
  added->owner = &target;
  added->self = added;
  added->is_ordered = is_ordered;
  if (!member.empty()) added->member = member;
  return *added;
}

send_order::queue& send_order::queue_for(receiver& target, const wire::Call& call,
                                         const std::string& key) {
  const std::string_view member = member_of_queue(key, call.target());
  const bool is_ordered =
      !key.empty() || !member.empty() || !routes_ || !routes_->is_balanced(call.service());
  queue* const known = is_ordered ? find_queue(target, member) : nullptr;
  return known != nullptr ? *known : add_queue(target, member, is_ordered);
}

send_order::entry& send_order::append(queue& own) {
  const auto added = own.sends.emplace(own.sends.end());
  added->owner = &own;
  added->serial = ++last_serial_;
  if (own.next == own.sends.end()) own.next = added;
  ++entries_;
  return *added;
}

error send_order::add(std::shared_ptr<const send_kind> kind, const std::string& key,
                      queued_send&& send, detail::send_mode mode) {
  const std::uint64_t hash = receiver_hash(kind->call.service(), key);
  step current(*this, step::thread::any);
  if (!node_) return stopped_links();
  receiver& target = receiver_for(hash);
  if (!has_room(target, mode)) {
    forget_if_idle(target);
    return on_the_way({errc::overloaded,
                       "as many sends wait for the cluster as may: use send_when_ready",
                       std::chrono::milliseconds(100)});
  }
  queue& own = queue_for(target, kind->call, key);
  entry& added = append(own);
  added.kind = std::move(kind);
  added.key = key;
  added.bytes = send.payload.size();
  added.send = std::move(send);
  ++target.sends;
  ++sends_;
  target.bytes += added.bytes;
  bytes_ += added.bytes;
  advance(own, current);
  return {};
}

void send_order::add_group(call_request&& request) {
  const wire::Call& call = request.call;
  step current(*this, step::thread::of_actor);
  queue& own = queue_for(receiver_for(receiver_hash(call.service(), call.key())), call, call.key());
  append(own).own_group = std::make_unique<call_request>(std::move(request));
  advance(own, current);
}

void send_order::end(position ended, const error& problem, step& current) {
  queue& own = *ended->owner;
  if (ended->number != 0) leave_stream(*ended);
  if (ended->kind) {
    if (ended->send.observer) ended->send.observer->finish(problem.code);
    if (problem) current.note_loss(ended->kind->call.service(), problem);
    --own.owner->sends;
    --sends_;
    own.owner->bytes -= ended->bytes;
    bytes_ -= ended->bytes;
  }
  if (own.next == ended) ++own.next;
  current.ended.splice(current.ended.end(), own.sends, ended);
  --entries_;
}

void send_order::set_barrier(mark& added, queue& own) {
  added.target = own.owner;
  added.blocked = &own;
  added.place = own.barriers.insert(own.barriers.end(), {++last_serial_, &added});
}

void send_order::lift_barrier(mark& lifted) {
  queue& own = *std::exchange(lifted.blocked, nullptr);
  if (lifted.place->holds_call) --own.held_calls;
  own.barriers.erase(lifted.place);
  if (lifted.kind == mark_kind::brief) {
    lifted.target = nullptr;
  } else {
    ++lifted.target->marks;
  }
}

std::shared_ptr<void> send_order::add_mark(std::string_view service, std::string_view key,
                                           std::string_view member, mark_kind kind) {
  auto added = detail::make_transient<mark>(shared_from_this(), kind);
  const std::uint64_t hash = receiver_hash(service, key);
  const step current(*this, step::thread::any);
  receiver& target = receiver_for(hash);
  if (kind == mark_kind::begun) {
    added->target = &target;
    ++target.marks;
  } else {
    member = member_of_queue(key, member);
    queue* const known = find_queue(target, member);
    set_barrier(*added, known != nullptr ? *known : add_queue(target, member, true));
  }
  return added;
}

void send_order::end_mark(mark& ended) {
  step current(*this, step::thread::any);
  if (queue* const own = ended.blocked) {
    ended.kind = mark_kind::brief;
    lift_barrier(ended);
    advance(*own, current);
  } else if (ended.target != nullptr) {
    --ended.target->marks;
    forget_if_idle(*ended.target);
  }
}

// A call without a mark of its own follows all sends so far.
void send_order::place(call_request& request, bool may_wait) {
  if (!request.order_mark && !has_entries()) return;
  const wire::Call& call = request.call;
  const std::uint64_t hash = receiver_hash(call.service(), call.key());
  std::shared_ptr<void> former;
  step current(*this, step::thread::of_actor);
  const auto target = receivers_.find(hash);
  queue* const own = target == receivers_.end()
                         ? nullptr
                         : find_queue(target->second, member_of_queue(call.key(), call.target()));
  auto* placed = static_cast<mark*>(request.order_mark.get());
  queue* const blocked = placed != nullptr ? placed->blocked : nullptr;
  const bool waits = may_wait && own != nullptr && !own->sends.empty() &&
                     (blocked != own || own->sends.front().serial < placed->place->serial);
  if (blocked != nullptr && !(waits && blocked == own)) {
    lift_barrier(*placed);
    advance(*blocked, current);
  }
  if (!waits) {
    if (placed != nullptr && placed->target == nullptr) former = std::move(request.order_mark);
    return;
  }
  if (blocked != own) {
    former = std::exchange(request.order_mark,
                           detail::make_transient<mark>(shared_from_this(), mark_kind::lasting));
    placed = static_cast<mark*>(request.order_mark.get());
    set_barrier(*placed, *own);
  }
  if (!std::exchange(placed->place->holds_call, true)) ++own->held_calls;
  request.after_send = placed->place->serial;
  advance(*own, current);
}

send_order::barrier* send_order::due_barrier(queue& own) {
  if (own.held_calls == 0) return nullptr;
  for (barrier& each : own.barriers) {
    if (!own.sends.empty() && own.sends.front().serial < each.serial) break;
    if (each.holds_call) return &each;
  }
  return nullptr;
}

void send_order::advance(queue& own, step& current) {
  const bool has_group = fill_stream(own, current);
  if (has_group && own.held_calls == 0)
    return list_for_actor(own, &service_of(own.sends.front()).ready, current);
  if (has_group || due_barrier(own) != nullptr) return list_for_actor(own, &awaited_, current);
  list_for_actor(own, nullptr, current);
  if (!own.sends.empty() || !own.barriers.empty() || own.at_actor != nullptr) return;
  receiver& target = *own.owner;
  target.queues.erase(own.self);
  forget_if_idle(target);
}

void send_order::list_for_actor(queue& own, list<queue*>* target, step& current) {
  if (own.listed_in == target) return;
  if (own.listed_in != nullptr) {
    own.listed_in->erase(own.place);
    --listed_;
  }
  own.listed_in = target;
  if (target == nullptr) return;
  own.place = target->insert(target->end(), &own);
  ++listed_;
  current.has_listed = true;
}

void send_order::forget_if_idle(receiver& target) {
  if (target.queues.empty() && target.marks == 0) receivers_.erase(auto(target.hash));
}

send_order::service_groups& send_order::service_of(const entry& first) {
  return services_[(first.kind ? first.kind->call : first.own_group->call).service()];
}

// The service with the fewest groups goes first.
send_order::queue* send_order::next_for_actor(std::size_t max_groups) {
  if (!awaited_.empty()) return awaited_.front();
  const service_groups* next = nullptr;
  for (const service_groups& each : services_ | std::views::values) {
    if (!each.ready.empty() && (next == nullptr || each.under_way < next->under_way)) next = &each;
  }
  const bool may_go =
      next != nullptr && (groups_ < max_groups || next->under_way <= max_groups / 16);
  return may_go ? next->ready.front() : nullptr;
}

std::optional<send_order::work> send_order::take_work(std::size_t max_groups) {
  if (!has_work_.load(std::memory_order_acquire)) return std::nullopt;
  step current(*this, step::thread::of_actor);
  while (queue* const found = next_for_actor(max_groups)) {
    queue& own = *found;
    list_for_actor(own, nullptr, current);
    std::optional<work> next;
    if (const barrier* const due = due_barrier(own)) {
      next.emplace(due->serial);
      due->owner->kind = mark_kind::lasting;  // No stream may take a send before the call has left.
      lift_barrier(*due->owner);
    } else if (fill_stream(own, current)) {
      next.emplace(take_group(own));
    }
    advance(own, current);
    if (next) return next;
  }
  has_woken_ = false;
  return std::nullopt;
}

call_request send_order::take_group(queue& own) {
  entry& first = own.sends.front();
  own.at_actor = &service_of(first);
  own.needs_actor = false;
  ++own.at_actor->under_way;
  ++groups_;
  if (first.own_group) {
    call_request request = std::move(*std::exchange(first.own_group, nullptr));
    request.done = [this, &own, done = std::move(request.done)](wire::Reply&& reply) {
      {
        step current(*this, step::thread::of_actor);
        end(own.sends.begin(), {}, current);
      }
      end_group(own);
      done(std::move(reply));
    };
    return request;
  }
  const auto taken = std::make_shared<group>(*this, own);
  const std::uint64_t limit = own.barriers.empty() ? UINT64_MAX : own.barriers.front().serial;
  for (entry& each : own.sends | std::views::take(max_batch_sends)) {
    if (each.serial > limit || !each.kind || *each.kind != *first.kind || each.key != first.key)
      break;
    each.send.observer = taken->sends().emplace_back(std::move(each.send)).observer;
  }
  call_request request{.call = first.kind->call,
                       .deadline = time_point::max(),
                       .done = [this, &own](const wire::Reply& /*reply*/) { end_group(own); },
                       .cancel = first.kind->cancel,
                       .sends = taken};
  if (!first.key.empty()) request.call.set_key(first.key);
  return request;
}

void send_order::end_group(queue& own) {
  step current(*this, step::thread::of_actor);
  --std::exchange(own.at_actor, nullptr)->under_way;
  --groups_;
  advance(own, current);
}

void send_order::attach(std::shared_ptr<sending_node> node) {
  const std::scoped_lock hold(lock_);
  node_ = std::move(node);
}

void send_order::set_routes(std::shared_ptr<const send_routes> routes) {
  const std::scoped_lock hold(lock_);
  routes_.swap(routes);
}

void send_order::detach() {
  set_routes(nullptr);
  std::map<std::uint64_t, stream> streams;
  step current(*this, step::thread::of_actor);
  std::vector<queue*> all;
  for (receiver& target : receivers_ | std::views::values) {
    for (queue& own : target.queues) all.push_back(&own);
  }
  for (queue* const own : all) {
    while (!own->sends.empty()) end(own->sends.begin(), stopped_links(), current);
    if (own->at_actor != nullptr) --std::exchange(own->at_actor, nullptr)->under_way;
    advance(*own, current);
  }
  streams.swap(streams_);
  groups_ = 0;
  has_woken_ = false;
  current.drops_node = true;
}

}  // namespace troupe::cluster
