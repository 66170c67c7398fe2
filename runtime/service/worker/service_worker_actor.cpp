#include "runtime/service/worker/service_worker_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::detail {

namespace {

// A turn counts as one message for `node.max_throughput`.
constexpr int max_turn_requests = 64;
constexpr duration max_turn_time = std::chrono::microseconds(200);
// After this many quick responses in a row, a worker keeps the calls that it routes.
constexpr std::uint32_t min_quick_requests = 32;

// A worker with a thread of its own must see the order to end before its next request.
int requests_in_turn(const worker_queue& queue) {
  return queue.shares_thread ? max_turn_requests : 1;
}

bool has_results(const worker_queue& queue) {
  return queue.answer.outcome || !queue.reports.empty();
}

}  // namespace

/// See `worker_lane::step_aside`.
class service_worker_state::stepped_aside {
 public:
  explicit stepped_aside(const service_worker_state& worker) : lane_(worker.lane_.get()) {
    if (lane_ != nullptr) lane_->step_aside();
  }
  ~stepped_aside() {
    if (lane_ != nullptr) lane_->step_back();
  }
  stepped_aside(const stepped_aside&) = delete;
  stepped_aside& operator=(const stepped_aside&) = delete;

 private:
  worker_lane* const lane_;
};

service_worker_state::service_worker_state(handle::pointer self, dependencies deps)
    : self_(self),
      host_(deps.host.get()),
      calls_(deps.calls.get()),
      time_(deps.time),
      max_quick_time_(deps.quick_time.value_or(duration::min())),
      lane_(std::move(deps.lane)),
      runner_(self, std::move(deps)) {}

// The runner gives these attempts back to the dispatcher.
service_worker_state::~service_worker_state() {
  if (lane_) lane_->close();
  std::ranges::move(batch_, std::back_inserter(queue_->taken));
}

service_worker_state::handle::behavior_type service_worker_state::make_behavior() {
  runner_.start();
  if (lane_) lane_->open(runner_);
  return {
      [this](wake_atom) { take_turn(); },
      [this](const service_job& job) { return handle_message(job); },
      [this](const posted_function& function) {
        runner_.run_later_work(function.open_request_key, function.call, host_->now());
        hand_in();
      },
      [this](timers_atom) {
        has_due_timers_ = false;
        run_timers();
        runner_.set_timer();
        hand_in();
      },
      [this](tick_atom) {
        const auto now = time_.now(self_);
        runner_.record_tick(now);
        run_timers();
        if (runner_.responses().open().next_due() <= now)
          runner_.responses().open().answer_due(
              now, make_error(errc::deadline_exceeded, "no answer before the deadline"));
        runner_.set_timer();
        hand_in();
      },
  };
}

void service_worker_state::run_timers() {
  const stepped_aside aside(*this);
  const auto now = time_.now(self_);
  while (const auto start = runner_.run_timer(now)) {
    if (runner_.ending().end_if_due()) return;
    // Its response leaves before the next timer runs.
    const bool was_long =
        measure_later_work(*start) > max_short_run || runner_.screen().owes_time();
    if (!was_long || !runner_.has_due_timer(now)) continue;
    if (!std::exchange(has_due_timers_, true)) self_->send(self_, timers_atom::value);
    return;
  }
}

[[gnu::hot, gnu::flatten, gnu::noinline]] bool service_worker_state::settle_all() {
  if (runner_.screen().pauses_for_cost()) return false;
  if (runner_.ending().has_begun() && runner_.ending().end_if_due()) return false;
  if (!runner_.responses().has_finished()) return true;
  runner_.responses().deliver_finished();
  return !runner_.ending().end_if_due();
}

inline void service_worker_state::exchange() {
  if (!batch_.empty()) queue_->next = batch_.back().ticket.sent.attempt.sequence;
  calls_->exchange(*queue_, !batch_.empty());
}

// In a simulation, the time of the latest work has passed.
[[gnu::noinline]] void service_worker_state::end_pause() {
  const time_point start = runner_.screen().end_pause();
  if (host_->now() - start > max_short_run) queue_->pace.record_run(false);
  if (calls_ && (runner_.open_requests() > 0 || (lane_ && lane_->has_open_turns())))
    calls_->record_later_work(queue_->gate, start, host_->now());
  queue_->is_free = true;
}

void service_worker_state::take_turn() {
  queue_->now = {};
  if (lane_) return void(take_turn_with_keys(false));
  if (runner_.screen().is_pausing()) {  // It only ends the turn in which that work began.
    end_pause();
    if (has_run_posts_) queue_->wake();
    return run_requests(0, duration{0});
  }
  const bool defers_posts =
      has_run_posts_ || queue_->calls_came_first.load(std::memory_order_relaxed);
  queue_->is_woken.exchange(false);
  if (runner_.ending().needs_restart()) runner_.plan_restart();
  posts_.collect();
  duration elapsed{0};
  has_run_posts_ = posts_.has_next() && !defers_posts;
  if (has_run_posts_ && !run_posts(elapsed)) return;
  has_run_posts_ = false;
  run_requests(requests_in_turn(*queue_), std::min(elapsed, max_turn_time / 2));
}

inline bool service_worker_state::has_requests() const noexcept {
  return queue_->is_needed.load(std::memory_order_relaxed) || !batch_.empty() ||
         !queue_->taken.empty() || has_results(*queue_);
}

inline bool service_worker_state::has_other_work() const noexcept {
  return posts_.has_added() || posts_.has_next() || has_requests();
}

inline bool service_worker_state::has_work() const noexcept {
  return lane_->has_work() || has_other_work();
}

inline bool service_worker_state::serve(source next, int& budget) {
  constexpr int cost_of_step = worker_lane::turn_budget / max_turn_requests;
  duration elapsed{0};
  if (next == source::keys) {
    if (!lane_->has_work()) return true;
    lane_->run(budget);
  } else if (next == source::posts) {
    posts_.collect();
    if (!posts_.has_next()) return true;
    const stepped_aside aside(*this);
    if (!run_posts(elapsed)) return false;
    budget -= cost_of_step + static_cast<int>(std::min(elapsed, max_turn_time) *
                                              worker_lane::turn_budget / max_turn_time);
  } else {
    if (!has_requests()) return true;
    queue_->is_needed = false;
    if (runner_.ending().needs_restart()) runner_.plan_restart();
    const stepped_aside aside(*this);
    const std::uint64_t before = queue_->through;
    run_requests(requests_in_turn(*queue_), elapsed);
    if (queue_->through != before) budget = 0;
  }
  if (runner_.ending().has_begun()) lane_->close();
  return settle();
}

// The three sources of work take turns, also across pauses. Nobody needs to wake the worker until it has none left.
[[gnu::hot, gnu::flatten, gnu::noinline]] bool service_worker_state::take_turn_with_keys(
    bool is_direct) {
  // A plain store would end the release sequence by which `ask_for_turn` sees the work of those who have set the flag.
  if (!queue_->is_woken.load(std::memory_order_relaxed))
    queue_->is_woken.exchange(true, std::memory_order_relaxed);
  int budget = queue_->shares_thread ? worker_lane::turn_budget : 1;
  if (runner_.screen().is_pausing()) {  // It only ends the turn in which that work began.
    end_pause();
    lane_->end_pause();
    run_requests(budget = 0, duration{0});
  }
  if (runner_.ending().has_begun()) lane_->close();
  while (budget > 0 && has_work()) {
    const source next = next_source_;
    next_source_ = next == source::keys ? source::posts
                                        : (next == source::posts ? source::requests : source::keys);
    if (!serve(next, budget)) return false;
  }
  if (budget > 0 || !has_other_work()) next_source_ = source::keys;
  if (is_direct && budget <= 0 && lane_->has_work()) return true;
  ask_for_turn();
  return false;
}

inline bool service_worker_state::take_direct_turn() {
  if (!lane_) {
    take_turn();
    return false;
  }
  queue_->now = {};
  return take_turn_with_keys(true);
}

void service_worker_state::ask_for_turn() {
  // Whoever has added work without waking it has written the flag before.
  queue_->is_woken.exchange(false);
  if (has_work()) queue_->wake();
}

[[gnu::hot, gnu::flatten, gnu::noinline]] bool service_worker_state::run_posts(duration& elapsed) {
  for (;;) {
    const time_point start = read_clock();
    {
      const posted_function function = posts_.next();
      runner_.run_later_work(function.open_request_key, function.call, start);
    }
    elapsed += measure_later_work(start);
    if (!settle()) return false;
    if (!posts_.has_next() || elapsed >= max_turn_time) return true;
    if (calls_ && has_results(*queue_)) exchange();
  }
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void service_worker_state::run_requests(
    int count, duration elapsed) {
  for (; settle() && calls_; --count) {
    exchange();
    if (batch_.empty() && queue_->taken.empty()) break;
    if (batch_.empty()) {
      batch_.swap(queue_->taken);
      std::ranges::reverse(batch_);
    }
    if (count == 0 || elapsed >= max_turn_time) return queue_->wake();
    if (!queue_->skips_next) elapsed += run_attempt(*batch_.back().job, batch_.back().ticket);
    batch_.pop_back();
    ++queue_->through;
  }
  if (runner_.ending().has_begun()) runner_.ending().make_way();
  if (posts_.has_next()) queue_->wake();
}

inline duration service_worker_state::measure(time_point start) {
  const time_point end = host_->now();
  queue_->now = runner_.screen().has_seam() ? time_point{} : end;
  return end - start;
}

duration service_worker_state::measure_later_work(time_point start) {
  const duration elapsed = measure(start);
  if (elapsed > max_short_run && calls_) calls_->record_later_work(queue_->gate, start, start + elapsed);
  return elapsed;
}

inline duration service_worker_state::run_attempt(const service_job& job,
                                                  const attempt_ticket& ticket) {
  const time_point start = read_clock();
  std::optional<any_result> response = runner_.handle_request(job, &ticket, start);
  const duration elapsed = job.origin.is_admitted ? measure_later_work(start) : measure(start);
  if (response && *response) {
    if (**response) ++quick_requests_;
    runner_.responses().report(ticket, **std::move(response));
  } else if (response) {
    runner_.responses()
        .target_of(job, &ticket)
        .deliver(runner_.responses().failure(response->error()));
  }
  if (elapsed > max_quick_time_) quick_requests_ = 0;
  queue_->is_quick = quick_requests_ >= min_quick_requests;
  queue_->pace.record_run(elapsed <= max_short_run);
  return elapsed;
}

caf::result<service_response> service_worker_state::handle_message(const service_job& job) {
  const stepped_aside aside(*this);
  std::optional<any_result> response = runner_.handle_request(job, nullptr, host_->now());
  hand_in();
  if (!response) return caf::delegated<service_response>{};
  if (!*response) return runner_.responses().failure(response->error());
  return service_response{job.request, **std::move(response)};
}

void service_worker_state::hand_in() {
  runner_.responses().publish_open_count();
  queue_->now = {};
  if (lane_ && runner_.ending().has_begun()) lane_->close();
  if (!settle() || !has_results(*queue_)) return;
  const stepped_aside aside(*this);
  run_requests(requests_in_turn(*queue_), duration{0});
}

void scheduled_worker::schedule(caf::strong_actor_ptr& actor, caf::execution_unit& unit) {
  // NOLINTBEGIN(cppcoreguidelines-pro-type-static-cast-downcast): it is this class, once its constructor has ended
  if (!static_cast<caf::scheduled_actor*>(actor->get())->mailbox().try_unblock()) return;
  auto* const self = static_cast<scheduled_worker*>(actor->get());
  // NOLINTEND(cppcoreguidelines-pro-type-static-cast-downcast)
  self->owes_turn_.store(true, std::memory_order_relaxed);
  actor.release();
  unit.exec_later(self);
}

caf::resumable::resume_result scheduled_worker::resume(caf::execution_unit* unit,
                                                       std::size_t throughput) {
  if (!owes_turn_.load(std::memory_order_relaxed)) {
    // A turn with keys may be a whole slow handler, and is no cheaper if another follows.
    const service_worker_state* const worker = current_state();
    return actor_base::resume(unit, worker != nullptr && worker->has_keys() ? 1 : throughput);
  }
  owes_turn_.store(false, std::memory_order_relaxed);
  take_over(this);
  context(unit);
  bool goes_on = false;
  try {
    goes_on = current_state()->take_direct_turn();
    if (goes_on && !mailbox().empty()) {
      goes_on = false;
      current_state()->ask_for_turn();
    }
  } catch (...) {
    quit(crash_error(std::current_exception(), {}, false));
  }
  if (!has_behavior() && finalize()) return done;
  hand_over(this);
  if (goes_on) owes_turn_.store(true, std::memory_order_relaxed);
  return !goes_on && mailbox().try_block() ? awaiting_message : resume_later;
}

}  // namespace troupe::detail
