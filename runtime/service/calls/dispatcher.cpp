#include "runtime/service/calls/dispatcher.hpp"

#include <algorithm>
#include <span>
#include <thread>
#include <utility>

#include "runtime/service/calls/dispatcher_transport.hpp"

namespace troupe::detail {

namespace {

// Callbacks that call again could keep a thread routing for ever.
constexpr int max_rounds = 4;
constexpr std::size_t max_searched_workers = 8;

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

[[gnu::noinline]] void lose(service_call& call) {
  call.respond(not_run(to_error(caf::sec::request_receiver_down)));
}

void respond_unrouted(service_call& call, attempt_outcome& outcome) {
  if (auto* const value = std::get_if<any_value>(&outcome)) return call.respond(std::move(*value));
  call.respond(to_error(std::get<caf::error>(outcome)));
}

bool is_recalled(const worker_queue& queue, std::uint64_t sequence) {
  return sequence <= queue.recalled && sequence > queue.claimed;
}

void claim(worker_queue& queue, std::uint64_t sequence) {
  queue.skips_next = is_recalled(queue, sequence);
  if (!queue.skips_next) queue.claimed = sequence;
}

/// The interceptors beside the metrics and the breaker.
std::size_t other_interceptors(const service_policies& policies) {
  return policies.chain->links.size() - (policies.breaker ? 2U : 1U);
}

}  // namespace

dispatcher::dispatcher(const service_policies& policies)
    : only_checks_(!policies.batch_counts && policies.chain &&
                   other_interceptors(policies) == policies.chain->checks.size()),
      only_counts_(only_checks_ && policies.chain->checks.empty()),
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
    queue->is_needed.store(true, std::memory_order_relaxed);
    return queue->wake(&hold);
  }
  wake_router(hold);
}

std::size_t dispatcher::suspended_requests() const {
  const std::lock_guard hold(lock_);
  std::size_t sum = unrouted_requests();
  for (const auto& queue : queues_) sum += queue->suspended;
  return sum;
}

dispatcher::worker_summary dispatcher::summarize_workers() const {
  const std::lock_guard hold(lock_);
  worker_summary summary{.suspended = unrouted_requests()};
  for (const auto& queue : queues_) {
    if (queue->is_ejected) continue;
    summary.suspended += queue->suspended;
    if ((cordoned_ && cordoned_->contains(queue->path)) || queue->is_replaced) continue;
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
[[gnu::noinline]] void dispatcher::wake_router(lock& hold) {
  if (is_routing_ || (inbox_.empty() && arrivals_.empty())) return;
  if (!router_) route(hold, nullptr);
  if (!router_ || std::exchange(is_router_woken_, true)) return;
  const auto alive = caf::actor_cast<caf::strong_actor_ptr>(router_);
  hold.unlock();
  if (alive) wake(*alive->get());
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void dispatcher::route(lock& hold, worker_queue* queue) {
  for (int round = 0; !is_routing_ && (round < max_rounds || !router_); ++round) {
    if (inbox_.empty() && arrivals_.empty()) return;
    if (!inbox_.empty()) round_.swap(inbox_);
    round_calls_.swap(arrivals_);
    begin_round(hold, queue);
    for (routing_event& event : round_) execute(event);
    round_.clear();
    accept_round_calls();
    end_round(hold);
  }
}

inline void dispatcher::begin_round(lock& hold, worker_queue* queue) {
  routing_worker_ = queue;
  const bool keeps_calls = queue != nullptr && queue->is_quick;
  if (transport_) transport_->router().prefer(keeps_calls ? queue->index : routing::no_worker);
  is_routing_ = true;
  hold.unlock();
}

inline void dispatcher::end_round(lock& hold) {
  hold.lock();
  is_routing_ = is_stuck_ = false;
  if (has_keys_) publish_pressure();
}

[[gnu::noinline]] void dispatcher::publish_pressure() {
  const bool is_needed =
      !only_checks_ || !router_ || !transport_ || transport_->router().is_under_pressure();
  if (needs_permits_.load(std::memory_order_relaxed) != is_needed) needs_permits_ = is_needed;
}

inline void dispatcher::accept_round_calls() {
  time_point now;
  for (std::shared_ptr<service_call>& call : round_calls_) {
    try {
      if (transport_ && now == time_point{}) now = transport_->router().read_clock();
      if (!transport_) {
        lose(*call);
      } else if (!transport_->accept(std::move(call), now)) {
        now = {};
      }
    } catch (...) {
      crash();
    }
  }
  if (routing_worker_ != nullptr)
    routing_worker_->now = round_calls_.size() == 1 ? now : time_point{};
  round_calls_.clear();
  if (!batch_metrics_ || !transport_) return;
  // Calls that arrive together, and those that wait when a batch ends, can share a batch.
  routing_event last = [this] { transport_->send_batches(); };
  execute(last);
}

[[gnu::noinline]] void dispatcher::execute(routing_event& event) try {
  if (auto* call = std::get_if<std::shared_ptr<service_call>>(&event)) {
    if (!transport_) return lose(**call);
    transport_->accept(std::move(*call), transport_->router().read_clock());
  } else if (auto* answer = std::get_if<ended_attempt<any_value>>(&event)) {
    if (answer->ticket.epoch == epoch_) transport_->receive(*answer, {});
  } else if (const auto* failure = std::get_if<ended_attempt<caf::error>>(&event)) {
    if (failure->ticket.epoch == epoch_) transport_->receive(*failure);
  } else {
    std::get<std::function<void()>>(event)();
  }
} catch (...) {
  crash();
}

[[gnu::noinline]] void dispatcher::crash() {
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
  if (std::exchange(queue->is_awake, true)) return;
  queue->is_needed.store(true, std::memory_order_relaxed);
  queue->wake(&hold);
}

void dispatcher::begin(const caf::actor_addr& router, routing::router_setup setup,
                       call_protection protection) {
  const std::lock_guard hold(lock_);
  router_ = router;
  is_router_woken_ = true;  // by its start
  inbox_.emplace_back([this, router, protection, setup = std::move(setup)] {
    ++epoch_;
    transport_.reset();
    transport_ = std::make_unique<transport>(*this, router, setup, protection);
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
    std::ranges::move(std::exchange(arrivals_, {}), std::back_inserter(inbox_));
    inbox_.emplace_back([this, order = std::move(order)] { order(transport_->router()); });
  } else {
    is_router_woken_ = false;
  }
  route(hold, nullptr);
  wake_router(hold);
}

void dispatcher::tick(const caf::actor_addr& router) {
  run(router, [this](routing::job_router&) { transport_->tick(); });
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
  needs_permits_ = true;
  inbox_.emplace_back([this] {
    ++epoch_;
    transport_.reset();
  });
  route(hold, nullptr);
  wake_router(hold);
}

std::vector<caf::actor> dispatcher::end_replaced_workers() {
  std::vector<caf::actor> replaced;
  lock hold(lock_);
  for (const auto& queue : queues_) {
    if (!queue->is_replaced) continue;
    if (auto alive = caf::actor_cast<caf::actor>(queue->worker))
      replaced.push_back(std::move(alive));
  }
  hold.unlock();
  for (const caf::actor& worker : replaced)
    caf::anon_send_exit(worker, caf::exit_reason::user_shutdown);
  return replaced;
}

void dispatcher::list_held(held_resources& held) const {
  const std::lock_guard hold(lock_);
  if (is_routing_) return held.add("jobs", 1);
  if (transport_) transport_->router().list_held(held);
}

void dispatcher::adopt(std::shared_ptr<service_call> call, own_attempt attempt, bool routes) {
  auto take_over = [this, call = std::move(call), attempt = std::move(attempt)]() mutable {
    if (!transport_ || !transport_->adopt(call, attempt)) respond_unrouted(*call, attempt.outcome);
  };
  run_between_callbacks(std::move(take_over), routes);
}

void dispatcher::count_successes(std::shared_ptr<const worker_queue> queue,
                                 const own_successes& successes, bool routes) {
  auto count = [this, queue = std::move(queue), successes] {
    if (!transport_) return;
    const time_point now = transport_->router().read_clock();
    transport_->router().count_successes(queue->path, successes.count, successes.run_time, now);
    if (breaker_) breaker_->count_successes(successes, now);
  };
  run_between_callbacks(std::move(count), routes);
}

void dispatcher::run_between_callbacks(std::function<void()> function, bool routes) {
  lock hold(lock_);
  inbox_.emplace_back(std::move(function));
  if (routes) route(hold, nullptr);
  wake_router(hold);
}

void dispatcher::publish_cordon(routing::shared_paths cordoned) {
  const std::lock_guard hold(lock_);
  cordoned_.swap(cordoned);
}

// The order is that of the paths, so that calls without company go to the first worker.
void dispatcher::add(std::shared_ptr<worker_queue> queue) {
  const std::lock_guard hold(lock_);
  const auto position = std::ranges::upper_bound(queues_, queue->path, {}, &worker_queue::path);
  queues_.insert(position, std::move(queue));
}

[[gnu::noinline]] void dispatcher::collect_reports(worker_queue& queue) {
  if (queue.answer.outcome) inbox_.emplace_back(std::move(queue.answer));
  move_all(queue.reports, inbox_);
}

void dispatcher::hand_in(lock& hold, worker_queue& queue) {
  if (!queue.reports.empty() || !inbox_.empty() || is_routing_ || !queue.shares_thread ||
      batch_metrics_) {
    return collect_reports(queue);
  }
  if (!queue.answer.outcome) return;
  begin_round(hold, &queue);
  try {
    if (queue.answer.ticket.epoch == epoch_) transport_->receive(queue.answer, queue.now);
  } catch (...) {
    crash();
  }
  queue.answer.outcome = nullptr;
  queue.now = {};
  end_round(hold);
}

[[gnu::noinline]] void dispatcher::report_progress(routing::worker_index worker) {
  inbox_.emplace_back([this, worker] {
    if (!transport_) return;
    routing::job_router& router = transport_->router();
    const time_point now = router.read_clock();
    router.workers_at(now).record_progress(worker);
    router.continue_sending(now);
  });
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void dispatcher::exchange(worker_queue& queue,
                                                                    bool has_work) {
  const bool is_awaited = queue.pace.set_through(queue.through);
  lock hold(lock_);
  move_all(queue.assigned, queue.taken);
  if (woken_to_route_ == &queue) woken_to_route_ = nullptr;
  hand_in(hold, queue);
  if (is_awaited) report_progress(queue.index);
  // A quick worker will be back in a moment, and then routes many calls at once.
  queue.is_awake = true;
  if (has_work && queue.is_quick && inbox_.empty()) return claim(queue, queue.next);
  if (queue.shares_thread && (!inbox_.empty() || !arrivals_.empty())) route(hold, &queue);
  queue.is_awake = has_work || !queue.taken.empty();
  if (queue.is_awake)
    claim(queue, has_work ? queue.next : queue.taken.front().ticket.sent.attempt.sequence);
  if (!inbox_.empty() || !arrivals_.empty()) wake_router(hold);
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
  queue.is_free = false;
  std::erase_if(queues_, [&](const auto& each) { return each.get() == &queue; });
  if (woken_to_route_ == &queue) woken_to_route_ = nullptr;
  move_all(queue.assigned, queue.taken);
  for (const assigned_attempt& attempt : queue.taken) {
    if (!is_recalled(queue, attempt.ticket.sent.attempt.sequence))
      queue.reports.emplace_back(dropped(attempt));
  }
  collect_reports(queue);
  wake_router(hold);
}

}  // namespace troupe::detail
