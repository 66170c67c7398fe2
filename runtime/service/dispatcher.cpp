#include "runtime/service/dispatcher.hpp"

#include <troupe/module/external_request.hpp>

#include <algorithm>
#include <span>
#include <thread>
#include <utility>

#include "runtime/service/dispatcher_transport.hpp"

namespace troupe::detail {

namespace {

// Callbacks that call again could keep a thread routing for ever.
constexpr int max_rounds = 4;
constexpr std::size_t max_searched_workers = 8;
// A longer queue belongs into the tables, which keep its deadlines and show it in the metrics.
constexpr std::size_t max_unlisted_arrivals = 64;

template <class Item>
void move_all(std::vector<Item>& from, std::vector<Item>& to) {
  if (from.empty()) return;
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

ended_attempt<caf::error> dropped(const assigned_attempt& attempt) {
  return {attempt.ticket, caf::sec::request_receiver_down};
}

void lose(service_call& call) { call.respond(to_error(caf::sec::request_receiver_down)); }

void unlock_and_wake(std::unique_lock<std::mutex>& hold, const caf::actor_addr& guarded) {
  const auto alive = caf::actor_cast<caf::strong_actor_ptr>(guarded);
  hold.unlock();
  if (alive) wake(*alive->get());
}

}  // namespace

void wake(caf::abstract_actor& actor) {
  actor.enqueue(caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, wake_atom::value),
                current_unit(actor.home_system()));
}

dispatcher::dispatcher(const service_policies& policies)
    : needs_tables_(policies.max_held > 0 || policies.batch_counts),
      metrics_(policies.metrics),
      breaker_(policies.breaker),
      batch_options_(policies.batch),
      batch_metrics_(policies.batch_counts) {}

dispatcher::~dispatcher() = default;

void dispatcher::submit(std::shared_ptr<service_call>&& call) {
  lock hold(lock_);
  if (!router_) {
    hold.unlock();
    return lose(*call);
  }
  arrivals_.push_back(std::move(call));
  if (is_routing_ || is_router_woken_ || (woken_to_route_ != nullptr && woken_to_route_->is_free))
    return;
  for (const auto& queue :
       std::span(queues_).first(std::min(queues_.size(), max_searched_workers))) {
    if (!queue->shares_thread || queue->is_awake || !queue->is_free) continue;
    queue->is_awake = true;
    woken_to_route_ = queue.get();
    return unlock_and_wake(hold, queue->worker);
  }
  wake_router(hold);
}

std::size_t dispatcher::suspended_requests() const {
  const std::lock_guard hold(lock_);
  std::size_t sum = 0;
  for (const auto& queue : queues_) sum += queue->suspended;
  return sum;
}

dispatcher::worker_summary dispatcher::summarize_workers() const {
  const std::lock_guard hold(lock_);
  worker_summary summary;
  for (const auto& queue : queues_) {
    if (queue->is_ejected) continue;
    summary.suspended += queue->suspended;
    if (queue->is_cordoned) continue;
    ++summary.count;
    summary.has_brisk_one |= queue->pace.keeps_up();
  }
  return summary;
}

std::vector<std::string> dispatcher::ejected_workers() const {
  const std::lock_guard hold(lock_);
  std::vector<std::string> paths;
  for (const auto& queue : queues_) {
    if (queue->is_ejected) paths.push_back(queue->path);
  }
  return paths;
}

void dispatcher::run_alone(const std::function<void()>& function) {
  const time_point end = std::chrono::steady_clock::now() + watchdog::held_grace;
  lock hold(lock_);
  while (is_routing_ && !is_stuck_ && std::chrono::steady_clock::now() < end) {
    hold.unlock();
    std::this_thread::yield();
    hold.lock();
  }
  const bool was_taken = is_stuck_ = std::exchange(is_routing_, true);
  hold.unlock();
  function();
  if (was_taken) return;
  hold.lock();
  is_routing_ = is_stuck_ = false;
  wake_router(hold);
}

void dispatcher::post(routing_event event) {
  lock hold(lock_);
  if (!router_) return;
  inbox_.push_back(std::move(event));
  wake_router(hold);
}

// May release the lock.
void dispatcher::wake_router(lock& hold) {
  if (is_routing_ || (inbox_.empty() && arrivals_.empty())) return;
  if (!router_) route(hold, nullptr);
  if (router_ && !std::exchange(is_router_woken_, true)) unlock_and_wake(hold, router_);
}

bool dispatcher::may_skip_tables(const worker_queue* queue) const {
  return queue != nullptr && queue->is_quick && !queue->is_cordoned && !needs_tables_ &&
         transport_ && (!breaker_ || breaker_->closed_permit().generation != 0) &&
         arrivals_.size() <= max_unlisted_arrivals &&
         transport_->may_skip(*queue, *arrivals_.front());
}

bool dispatcher::route(lock& hold, worker_queue* queue) {
  if (is_routing_) return false;
  for (int round = 0;; ++round) {
    const bool skips = !arrivals_.empty() && may_skip_tables(queue);
    if (inbox_.empty() && (skips || arrivals_.empty())) return skips;
    if (round >= max_rounds && router_) return false;
    routing_worker_ = queue;
    if (!skips) list_arrivals();
    run_round(hold);
  }
}

void dispatcher::list_arrivals() {
  for (; !arrivals_.empty(); arrivals_.pop_front())
    inbox_.emplace_back(std::move(arrivals_.front()));
}

void dispatcher::send_waiting_calls() {
  inbox_.emplace_back([this] {
    if (transport_) transport_->router().continue_sending(transport_->router().read_clock());
  });
}

// Calls that arrive together, and those that wait when a batch ends, can then share a batch.
void dispatcher::end_round_with_batches() {
  inbox_.emplace_back([this] {
    if (transport_) transport_->send_batches();
  });
}

void dispatcher::run_round(lock& hold) {
  const bool keeps_calls = routing_worker_ != nullptr && routing_worker_->is_quick;
  if (transport_)
    transport_->router().prefer(keeps_calls ? routing_worker_->index : routing::no_worker);
  if (batch_metrics_) end_round_with_batches();
  round_.swap(inbox_);
  is_routing_ = true;
  hold.unlock();
  for (routing_event& event : round_) execute(event);
  round_.clear();
  hold.lock();
  is_routing_ = is_stuck_ = false;
}

void dispatcher::finish(unlisted_call& ended) {
  const std::shared_ptr<service_call> call = std::move(ended.call);
  if (transport_) {
    const duration elapsed = ended.end - call->job.sent;
    if (breaker_) breaker_->count(ended.permit, call->job.request, errc::none, elapsed, ended.end);
    metrics_->count(errc::none, elapsed);
    transport_->router().count_unlisted_answer(ended.end);
  }
  call->respond(std::move(ended.value));
}

void dispatcher::fail_unlisted(worker_queue& queue, caf::error reason) {
  queue.reports.emplace_back(
      [this, failed = std::exchange(queue.unlisted, {}), reason = std::move(reason)] {
        if (failed.epoch != epoch_) return failed.call->respond(to_error(reason));
        transport_->adopt(failed, reason);
      });
}

void dispatcher::execute(routing_event& event) try {
  if (auto* call = std::get_if<std::shared_ptr<service_call>>(&event)) {
    transport_ ? transport_->accept(std::move(*call)) : lose(**call);
  } else if (auto* answer = std::get_if<ended_attempt<any_value>>(&event)) {
    if (answer->ticket.epoch == epoch_) transport_->receive(*answer);
  } else if (const auto* failure = std::get_if<ended_attempt<caf::error>>(&event)) {
    if (failure->ticket.epoch == epoch_) transport_->receive(*failure);
  } else {
    std::get<std::function<void()>>(event)();
  }
} catch (...) {
  if (!transport_) std::terminate();  // There was no memory for one.
  transport_->crash(std::current_exception());
}

void dispatcher::assign(worker_queue* queue, assigned_attempt&& attempt) {
  if (queue != nullptr) queue->pace.record_assignment();
  if (queue != nullptr && queue == routing_worker_)
    return queue->taken.push_back(std::move(attempt));
  lock hold(lock_);
  if (queue == nullptr || queue->has_ended) {
    inbox_.emplace_back(dropped(attempt));
    return;
  }
  queue->assigned.push_back(std::move(attempt));
  if (!std::exchange(queue->is_awake, true)) unlock_and_wake(hold, queue->worker);
}

void dispatcher::begin(const caf::actor_addr& router, routing::router_setup setup,
                       bool is_protected) {
  const std::lock_guard hold(lock_);
  router_ = router;
  is_router_woken_ = true;  // by its start
  inbox_.emplace_back([this, router, is_protected, setup = std::move(setup)] {
    ++epoch_;
    transport_.reset();
    transport_ = std::make_unique<transport>(*this, router, setup, is_protected);
  });
}

void dispatcher::publish(const caf::actor& decorated) {
  const std::lock_guard hold(lock_);
  is_open_ = decorated.address() == router_;
}

void dispatcher::run(const caf::actor_addr& router,
                     std::function<void(routing::job_router&)> order) {
  lock hold(lock_);
  if (router != router_) return;
  if (order) {
    list_arrivals();
    inbox_.emplace_back([this, order = std::move(order)] { order(transport_->router()); });
  } else {
    is_router_woken_ = false;
  }
  route(hold, nullptr);
  wake_router(hold);
}

void dispatcher::run_call(std::shared_ptr<service_call> call) {
  lock hold(lock_);
  arrivals_.push_back(std::move(call));
  route(hold, nullptr);
  wake_router(hold);
}

void dispatcher::end(const caf::actor_addr& router) {
  lock hold(lock_);
  if (router != router_) return;
  router_ = nullptr;
  is_open_ = false;
  inbox_.emplace_back([this] {
    ++epoch_;
    transport_.reset();
  });
  route(hold, nullptr);
  wake_router(hold);
}

void dispatcher::list_held(held_resources& held) const {
  const std::lock_guard hold(lock_);
  if (is_routing_) return held.add("jobs", 1);
  if (transport_) transport_->router().list_held(held);
}

void dispatcher::set_cordoned(const std::string& path, bool is_cordoned) {
  const std::lock_guard hold(lock_);
  cordoned_.erase(path);
  if (is_cordoned) cordoned_.insert(path);
  for (const auto& queue : std::ranges::equal_range(queues_, path, {}, &worker_queue::path))
    queue->is_cordoned = is_cordoned;
}

bool dispatcher::has_unlisted_call(const std::string& path, time_point now) const {
  const std::lock_guard hold(lock_);
  return std::ranges::any_of(std::ranges::equal_range(queues_, path, {}, &worker_queue::path),
                             [now](const auto& queue) { return now <= queue->unlisted_deadline; });
}

// The order is that of the paths, so that calls without company go to the first worker.
void dispatcher::add(std::shared_ptr<worker_queue> queue) {
  const std::lock_guard hold(lock_);
  const auto position = std::ranges::upper_bound(queues_, queue->path, {}, &worker_queue::path);
  queue->is_cordoned = cordoned_.contains(queue->path);
  queues_.insert(position, std::move(queue));
}

void dispatcher::exchange(worker_queue& queue, bool has_work) {
  unlisted_call& unlisted = queue.unlisted;
  lock hold(lock_);
  if (unlisted.value && (is_routing_ || !inbox_.empty())) {
    inbox_.emplace_back([this, ended = std::move(unlisted)]() mutable { finish(ended); });
  } else if (unlisted.value) {
    is_routing_ = true;
    hold.unlock();
    finish(unlisted);
    hold.lock();
    is_routing_ = is_stuck_ = false;
  }
  move_all(queue.reports, inbox_);
  if (queue.pace.set_through(queue.through)) send_waiting_calls();
  move_all(queue.assigned, queue.taken);
  if (woken_to_route_ == &queue) woken_to_route_ = nullptr;
  const bool skips = queue.shares_thread && route(hold, &queue);
  has_work = has_work || !queue.taken.empty() || queue.unlisted.call;
  if (skips && !has_work) take_arrival(queue);
  queue.unlisted_deadline =
      queue.unlisted.call ? queue.unlisted.call->job.deadline : time_point::min();
  queue.is_awake = has_work || skips;
  if (!skips) wake_router(hold);
}

void dispatcher::take_arrival(worker_queue& queue) {
  queue.unlisted.call.swap(arrivals_.front());
  arrivals_.pop_front();
  queue.unlisted.epoch = epoch_;
  queue.unlisted.worker = queue.index;
  if (breaker_) queue.unlisted.permit = breaker_->closed_permit();
}

void dispatcher::announce(worker_queue& queue, placement runs_on) {
  queue.reports.emplace_back(
      [this, runs_on, path = queue.path, incarnation = queue.incarnation, worker = queue.worker] {
        const auto handle = caf::actor_cast<caf::actor>(worker);
        if (transport_ && handle)
          transport_->router().worker_up({path, incarnation, runs_on, handle});
      });
}

void dispatcher::give_up(worker_queue& queue, const std::string& reason) {
  const child_down event{queue.path, {queue.incarnation.value - 1}, {errc::crashed, reason}, false};
  queue.reports.emplace_back([this, event] {
    if (transport_) transport_->router().worker_down(event);
  });
}

void dispatcher::retire(worker_queue& queue) {
  queue.reports.emplace_back([this, event = child_down{queue.path, queue.incarnation, {}, true}] {
    if (transport_) transport_->router().worker_down(event);
  });
}

void dispatcher::remove(worker_queue& queue) {
  lock hold(lock_);
  queue.has_ended = true;
  std::erase_if(queues_, [&](const auto& each) { return each.get() == &queue; });
  if (woken_to_route_ == &queue) woken_to_route_ = nullptr;
  move_all(queue.assigned, queue.taken);
  for (const assigned_attempt& attempt : queue.taken) queue.reports.emplace_back(dropped(attempt));
  move_all(queue.reports, inbox_);
  if (queue.unlisted.call) arrivals_.push_front(std::move(queue.unlisted.call));
  wake_router(hold);
}

}  // namespace troupe::detail
