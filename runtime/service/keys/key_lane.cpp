#include "runtime/service/keys/key_lane.hpp"

#include "runtime/routing/call_spans.hpp"
#include "runtime/service/fault_seam.hpp"
#include "runtime/service/keys/in_place_run.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/lane_timing.hpp"

namespace troupe::detail {
namespace {

constexpr int max_messages_of_key = 8;  // in a row, while other keys wait
constexpr int cost_of_message =
    worker_lane::turn_budget / 256;  // A sample pays for the untimed sends.
constexpr std::size_t max_awaited_load = 16;
constexpr duration time_of_lane_turn = std::chrono::microseconds(200);
// An untimed handler that spans two ticks gets a time of its own, so that no slow one escapes the histogram.
constexpr duration min_noticed_time = 2 * watchdog::tick_period;
// A call with less time left is judged by the exact time.
constexpr duration min_time_without_clock = 10 * watchdog::tick_period;
constexpr duration max_short_handler = std::chrono::microseconds(100);  // see `worker_pace`
constexpr call_origin origin_of_plain_send{.source = call_origin::kind::send};

/// Only the router knows what to do about these.
bool asks_for_router(const call_attributes& attributes) {
  return attributes.cancel.stop_requested() || !attributes.version.empty() || attributes.receipt ||
         attributes.stream;
}

class alignas(2 * cache_line_bytes) key_lane final : public worker_lane {
 public:
  key_lane(std::shared_ptr<local_keys> keys, lane_slot& slot, lane_options options)
      : keys_(std::move(keys)), slot_(slot), options_(std::move(options)) {}

  void open(handler_runner& runner) override;
  void close() override;
  void run(int& budget, bool may_linger) override;
  void end_pause() override;
  void step_aside() override {
    if (runner_ == nullptr) return;
    slot_of_thread = &slot_;
    keys_->scheduler().step_aside(slot_);
  }
  void step_back() noexcept override {
    slot_of_thread = nullptr;
    if (runner_ != nullptr) slot_.is_aside.store(false, std::memory_order_relaxed);
  }

 private:
  class response_receiver;
  /// What has become of a running key.
  enum class key_fate : std::uint8_t { kept, passed_on };

  /// A send that `run_quick_sends` could not finish. Its key is not locked.
  struct unusual_send {
    owned_message message;
    in_place_run::outcome reached = in_place_run::outcome::not_run;
    bool keeps_key = true;
  };

  /// Returns a running key with its lock, or null if none is ready.
  [[nodiscard]] key_cell* claim_next();
  /// These three need the lock of a running key, and the first releases it.
  void run_key(key_cell& cell);
  [[nodiscard]] bool is_plain_send(const key_cell& cell, const key_message* first) const;
  /// These go on with other keys. They return the one that they have stopped at, like `claim_next`.
  [[nodiscard]] key_cell* run_series(key_cell* cell);
  template <bool Saves>
  [[nodiscard, gnu::hot, gnu::flatten, gnu::noinline]] key_cell* run_quick_sends(
      key_cell* cell, unusual_send& unusual);
  [[nodiscard]] owned_message take_message(key_cell& cell);
  [[nodiscard]] key_fate run_message(key_cell& cell, owned_message message);
  [[nodiscard]] key_fate run_timed_message(key_cell& cell, owned_message message);
  [[nodiscard]] bool may_skip_clock(const key_message& message) const;
  [[nodiscard]] key_fate end_send(key_cell& cell, unusual_send send, time_point start,
                                  bool is_timed);
  void run_call(key_cell& cell, key_request& call, time_point start, bool is_timed);
  void complete_call(key_request& call, any_value&& response, time_point start, bool is_timed);
  void fail_call(key_request& call, time_point now);
  void count_success(duration elapsed, bool is_sample, bool is_background);
  void run_request(key_cell& cell, owned_message message, time_point start,
                   std::vector<tracing::span> spans);
  [[nodiscard]] bool may_begin(key_message& message, time_point now) const;
  [[nodiscard]] bool may_suspend(time_point now) const;

  /// `now` may be empty.
  void receive(const std::shared_ptr<key_request>& request, attempt_outcome&& outcome,
               time_point now);
  void complete(key_request& request, attempt_outcome&& outcome, time_point now);
  /// Returns the time.
  time_point measure(time_point start);
  [[nodiscard]] bool have_others_work() const noexcept {
    return slot_.own.size() > 0 || keys_->scheduler().shared().size() > 0;
  }
  [[nodiscard]] bool may_go_on_with(const key_cell& cell, int in_row) const noexcept {
    return cell.mailbox.first() != nullptr && (in_row < max_messages_of_key || !have_others_work());
  }
  /// Leaves a locked key, and returns the next one like `claim_next`.
  [[nodiscard]] key_cell* change_key(key_cell& cell);
  [[nodiscard]] bool ends_turn_of(const key_cell& cell, int count) const;
  [[nodiscard]] key_fate hand_over_send(key_cell& cell, unusual_send send, time_point start);
  void leave_keys_to_router();
  [[nodiscard]] bool begin_run(bool may_linger);
  void begin_period();
  void balance();
  void update_sampling();
  void report_successes();
  [[nodiscard]] std::size_t index() const noexcept {
    return static_cast<std::size_t>(&slot_ - keys_->scheduler().slots().data());
  }
  [[nodiscard]] bool routes() const noexcept { return runner_ != nullptr && !options_.is_blocking; }

  const std::shared_ptr<local_keys> keys_;
  lane_slot& slot_;
  const lane_options options_;
  dispatcher& calls_ = *keys_->parts().runners->parts().calls;
  success_tally& successes_ = *slot_.successes;
  const duration send_time_ = keys_->parts().runners->send_time();
  const bool saves_ = keys_->setup().saves();
  const bool runs_in_place_ = !saves_ && !options_.is_blocking;
  // The cluster checks and counts the changes of a saved state, and an idle time needs the clock.
  const bool may_run_series_ = options_.max_open == SIZE_MAX &&
                               !(saves_ && keys_->setup().cluster) &&
                               keys_->setup().options.idle_time <= duration{0};
  handler_runner* runner_ = nullptr;  // null unless it is open
  std::shared_ptr<worker_queue> queue_;
  std::optional<in_place_run> in_place_;
  routing::call_spans spans_{options_.spans, keys_->parts().chain.get()};
  lane_timing timing_;
  std::vector<std::pair<std::shared_ptr<key_request>, attempt_outcome>> paused_;  // see `end_pause`
  std::uint64_t reported_background_ = 0;
  std::uint64_t reported_of_callers_ = 0;
  // Of the present run.
  time_point now_;             // the latest time that it knows
  time_point tick_;            // the latest that it has seen
  duration run_time_{0};       // of the latest message that was timed
  bool has_run_time_ = false;  // It is that of the present message.
  std::size_t peak_load_ = 0;  // see `lane_slot::load`
  int budget_ = 0;
  bool has_suspended_ = false;  // Its service has handlers that respond later.
  bool owes_balance_ = false;
  bool expects_answers_ = false;
  bool may_linger_ = false;
  bool has_lingered_ = false;
  bool is_hot_ = false;
  bool samples_ = false;    // It is hot and quick, and nothing needs the time of each message.
  bool is_sample_ = false;  // The present send is timed by chance.
};

class key_lane::response_receiver final : public worker_responses::receiver {
 public:
  response_receiver(key_lane& lane, std::shared_ptr<key_request> request)
      : lane_(lane), request_(std::move(request)) {
    ++queue_.suspended_by_lane;
  }
  ~response_receiver() override { --queue_.suspended_by_lane; }
  response_receiver(const response_receiver&) = delete;
  response_receiver& operator=(const response_receiver&) = delete;

  void receive(attempt_outcome&& outcome) override {
    lane_.receive(request_, std::move(outcome), {});
  }

 private:
  key_lane& lane_;
  worker_queue& queue_ = *lane_.queue_;
  const std::shared_ptr<key_request> request_;
};

void key_lane::open(handler_runner& runner) {
  runner_ = &runner;
  watch_for_work(&slot_.is_awake);
  queue_ = runner.shared_queue();
  in_place_.emplace(*keys_, runner);
  if (!keys_->setup().cluster) runner.shared_scope()->own_keys = make_key_client(keys_);
  reported_background_ = successes_.background();
  reported_of_callers_ = successes_.of_callers();
  keys_->scheduler().attach(slot_, queue_);
  keys_->steps().attach(index(), runner);
  keys_->offer_ready_keys(true, false);
}

[[gnu::noinline]] void key_lane::close() {
  if (runner_ == nullptr) return;
  keys_->steps().detach(index(), *std::exchange(runner_, nullptr));
  watch_for_work(nullptr);
  const bool is_latest = key_scheduler::is_attached(slot_, *queue_);
  end_pause();
  if (is_latest) report_successes();
  keys_->activity()
      .add();  // A stop must not take the moment between these two for the end of all work.
  keys_->scheduler().detach(slot_, *queue_);
  keys_->offer_ready_keys(true, false);
  keys_->activity().remove();
}

[[gnu::noinline]] void key_lane::leave_keys_to_router() {
  report_successes();
  keys_->activity().add();  // as in `close`
  keys_->scheduler().give_up(slot_);
  keys_->offer_ready_keys(true, false);
  keys_->activity().remove();
}

// A cold lane tells the router when it is busy, and what it has done. A hot one reports once for each tick.
[[gnu::hot, gnu::flatten]] void key_lane::run(int& budget, bool may_linger) {
  if (options_.is_blocking && !key_scheduler::is_attached(slot_, *queue_)) return close();
  if (keys_->needs_permits()) [[unlikely]] {
    budget -= cost_of_message;
    return leave_keys_to_router();
  }
  budget_ = budget - cost_of_message;
  const bool reports = begin_run(may_linger);
  slot_of_thread = &slot_;
  do {
    key_cell* cell = claim_next();
    if (cell != nullptr && samples_ && may_run_series_) cell = run_series(cell);
    if (cell == nullptr) break;
    run_key(*cell);
  } while (budget_ > 0 && !keys_->needs_permits());
  slot_of_thread = nullptr;
  budget = budget_;
  queue_->now = {};
  if (reports) report_successes();
  if (is_hot_) return;
  ++queue_->through;
  queue_->is_needed.store(true, std::memory_order_relaxed);
}

// Returns whether this run begins a period.
inline bool key_lane::begin_run(bool may_linger) {
  const time_point earlier_tick = tick_;
  is_hot_ = slot_.is_hot.load(std::memory_order_relaxed);
  tick_ = slot_.tick_time.load(std::memory_order_relaxed);
  now_ = is_hot_ ? std::max(now_, tick_) : keys_->now();
  if (!is_hot_) queue_->pace.record_own_work();
  peak_load_ = std::max(peak_load_, slot_.own.size());
  const bool is_new_period = !is_hot_ || tick_ != earlier_tick;
  if (is_new_period) begin_period();
  // It waits for a run with all its keys, since the others are on their way through other services.
  if (owes_balance_ &&
      slot_.own.size() >= std::min(slot_.load.load(std::memory_order_relaxed), max_awaited_load))
    balance();
  // An answer often comes while the other actors of the thread take their turns. After one miss, it waits for the next tick.
  if (std::exchange(has_lingered_, false) && !have_others_work()) expects_answers_ = false;
  may_linger_ = may_linger && expects_answers_;
  return is_new_period;
}

inline key_cell* key_lane::claim_next() {
  key_scheduler& scheduler = keys_->scheduler();
  for (;;) {
    const ready_key key = scheduler.next(slot_);
    if (key.cell == nullptr) return nullptr;
    if (!timing_.is_quick() && is_hot_ && slot_.own.size() > 0) [[unlikely]]
      scheduler.share(slot_);
    if (key_turns::claim(key)) [[likely]]
      return key.cell;
  }
}

inline bool key_lane::is_plain_send(const key_cell& cell, const key_message* first) const {
  if (first == nullptr || first->kind != message_kind::send || first->attributes) [[unlikely]]
    return false;
  if (cell.is_alive && !saves_ && !spans_.is_on()) [[likely]]
    return true;
  return (cell.is_alive || keys_->lifecycle().may_begin(cell, message_kind::send)) &&
         !spans_.wants(first->ids.trace) && (!saves_ || in_place_->may_borrow(cell));
}

inline key_cell* key_lane::run_series(key_cell* cell) {
  if (!is_plain_send(*cell, cell->mailbox.first()) ||
      (has_suspended_ && keys_->setup().suspends(content_of(*cell->mailbox.first()))))
    return cell;
  unusual_send unusual;
  cell = saves_ ? run_quick_sends<true>(cell, unusual) : run_quick_sends<false>(cell, unusual);
  const std::shared_ptr<service_client> alive = saves_ ? in_place_->take_cell() : nullptr;
  if (!unusual.message) return cell;
  budget_ -= cost_of_message;
  if (end_send(*cell, std::move(unusual), now_, false) == key_fate::passed_on)
    return budget_ > 0 ? claim_next() : nullptr;
  cell->lock.lock();
  return cell;
}

// This is the path of most messages of a busy node. It reads no clock, and ends before the next sample.
template <bool Saves>
key_cell* key_lane::run_quick_sends(key_cell* cell, unusual_send& unusual) {
  key_turns& turns = keys_->turns();
  const in_place_run::series series(*in_place_, now_, now_ + send_time_, origin_of_plain_send);
  for (int in_row = 1; timing_.skips_message(); ++in_row) {
    owned_message message = turns.remove_first_send(*cell);
    in_place_run::outcome reached{};
    if constexpr (Saves) {
      reached = in_place_->run_borrowed(*cell, *message, now_, unusual.keeps_key);
    } else {
      cell->lock.unlock();
      reached = in_place_->run(*cell, *message, nullptr);
    }
    const bool is_usual =
        reached == in_place_run::outcome::succeeded && (!Saves || unusual.keeps_key);
    if (!is_usual || slot_.tick_time.load(std::memory_order_relaxed) != tick_) [[unlikely]] {
      unusual.message = std::move(message);
      unusual.reached = reached;
      return cell;
    }
    successes_.add_untimed(true);
    message.reset();
    cell->lock.lock();
    cell->used = now_;
    if (!may_go_on_with(*cell, in_row)) {
      cell = change_key(*cell);
      in_row = 0;
    }
    if (cell == nullptr || !is_plain_send(*cell, cell->mailbox.first())) [[unlikely]]
      break;
  }
  return cell;
}

inline key_cell* key_lane::change_key(key_cell& cell) {
  keys_->turns().leave(cell);
  if (!may_linger_ || have_others_work()) return claim_next();
  has_lingered_ = true;
  budget_ = 0;
  return nullptr;
}

inline bool key_lane::ends_turn_of(const key_cell& cell, int count) const {
  return count == max_messages_of_key || budget_ <= 0 || keys_->needs_permits() ||
         (samples_ && may_run_series_ && is_plain_send(cell, cell.mailbox.first()));
}

// A key that has got here runs one message at least, so that each turn makes progress.
inline void key_lane::run_key(key_cell& cell) {
  for (int count = 0; cell.mailbox.first() != nullptr; ++count) {
    if (count > 0 && ends_turn_of(cell, count)) break;
    budget_ -= cost_of_message;
    has_run_time_ = false;
    owned_message message = take_message(cell);
    if (!message || run_message(cell, std::move(message)) == key_fate::passed_on) return;
    if (!may_run_series_ && keys_->setup().options.idle_time > duration{0}) now_ = keys_->now();
    cell.lock.lock();
    cell.used = now_;
    if (has_run_time_) cell.turn_time.record(run_time_);
  }
  keys_->turns().leave(cell);
}

// It releases the lock. Without a message, the key is no longer running.
inline owned_message key_lane::take_message(key_cell& cell) {
  key_message& first = *cell.mailbox.first();
  if (!cell.is_alive ||
      (first.kind != message_kind::send && (!first.is_call() || first.is_waiting)))
    return keys_->turns().take_and_unlock(cell, now_);
  owned_message message = keys_->turns().remove(cell, first);
  cell.lock.unlock();
  return message;
}

inline bool key_lane::may_skip_clock(const key_message& message) const {
  if (!samples_ || !message.is_call() || !runs_in_place_ || options_.max_open != SIZE_MAX)
    return false;
  const auto& call = static_cast<const key_request&>(message);
  return call.timed == key_request::timing::none && call.deadline > now_ + min_time_without_clock &&
         !(call.attributes && asks_for_router(*call.attributes)) && !spans_.wants(call.ids.trace) &&
         !keys_->setup().suspends(call.request.get());
}

inline key_lane::key_fate key_lane::run_message(key_cell& cell, owned_message message) {
  if (!may_skip_clock(*message)) return run_timed_message(cell, std::move(message));
  run_call(cell, call_of(*message.release()), now_, false);
  return key_fate::kept;
}

[[gnu::noinline]] key_lane::key_fate key_lane::run_timed_message(key_cell& cell,
                                                                 owned_message message) {
  now_ = keys_->now();
  const time_point start = now_;
  const void* const content = content_of(*message);  // null for a timer that is not decoded yet
  const bool suspends = content == nullptr || keys_->setup().suspends(content);
  has_suspended_ |= suspends;
  is_sample_ =
      samples_ && message->kind == message_kind::send && !suspends && timing_.takes_sample();
  if (!may_begin(*message, start) || (suspends && !may_suspend(start))) {
    keys_->permits().request(cell, std::move(message), start);
    return key_fate::passed_on;
  }
  if (message->is_call()) call_of(*message).correct_start(start, min_noticed_time);
  std::vector<tracing::span> spans;
  if (spans_.wants(message->ids.trace)) {
    const time_point turn_start = message->is_call() ? call_of(*message).start : start;
    spans = spans_.begin_alone(message->ids.trace, turn_start, start);
  }
  if (!runs_in_place_ || suspends || !spans.empty() || message->kind == message_kind::timer ||
      runner_->screen().is_active()) {
    run_request(cell, std::move(message), start, std::move(spans));
    return key_fate::passed_on;
  }
  if (message->is_call()) {
    run_call(cell, call_of(*message.release()), start, true);
    return key_fate::kept;
  }
  unusual_send send{std::move(message)};
  {
    const in_place_run::series series(*in_place_, start, start + send_time_, origin_of_plain_send);
    send.reached = in_place_->run(cell, *send.message, nullptr);
  }
  return end_send(cell, std::move(send), start, true);
}

// A timer has no ids yet, and gets none once the node stops.
bool key_lane::may_begin(key_message& message, time_point now) const {
  if ((message.is_call() && call_of(message).deadline <= now) ||
      (message.attributes && asks_for_router(*message.attributes)) ||
      runner_->open_requests() >= options_.max_open)
    return false;
  if (!calls_.is_open()) {
    const caf::actor published = slot_.handle.get();
    if (!published || (published.address() != queue_->worker && needs_messages(published)))
      return false;
  }
  return message.ids.request ||
         !prepare_message(*keys_->host, message.ids.request, message.ids.trace, nullptr);
}

bool key_lane::may_suspend(time_point now) const {
  return runner_->open_requests() < options_.max_suspended && !queue_->awaits_many_calls() &&
         !queue_->gate.is_pacing(now);
}

// Without `is_timed`, `start` may be up to a tick too early.
[[gnu::noinline]] key_lane::key_fate key_lane::end_send(key_cell& cell, unusual_send send,
                                                        time_point start, bool is_timed) {
  if (send.reached == in_place_run::outcome::not_run && send.keeps_key)
    return run_timed_message(cell, std::move(send.message));
  now_ = is_timed ? measure(start) : keys_->now();
  const duration elapsed = now_ - start;
  if (!is_timed) {
    budget_ = 0;
    timing_.sample_soon();
  }
  if (send.reached != in_place_run::outcome::succeeded || elapsed > options_.max_quick_time)
    return hand_over_send(cell, std::move(send), start);
  if (!is_timed && elapsed < min_noticed_time) {
    successes_.add_untimed(true);
  } else {
    count_success(elapsed, is_timed && is_sample_, true);
  }
  return send.keeps_key ? key_fate::kept : key_fate::passed_on;
}

[[gnu::noinline]] key_lane::key_fate key_lane::hand_over_send(key_cell& cell, unusual_send send,
                                                              time_point start) {
  key_requests& requests = keys_->requests();
  const bool has_failed = send.reached != in_place_run::outcome::succeeded;
  if (has_failed && !send.keeps_key) {  // Nothing can run it again.
    const caf::error reason = in_place_->take_failure();
    requests.reject(cell, std::move(send.message), reason ? to_error(reason) : lost_key());
    return key_fate::passed_on;
  }
  const std::shared_ptr<key_request> request =
      requests.record_of(cell, std::move(send.message), start);
  request->worker = &slot_.path;
  request->attempt_start = start;
  report_successes();
  // Nobody reads the response to a send.
  attempt_outcome outcome =
      has_failed ? attempt_outcome(in_place_->take_failure()) : request->request;
  const bool may_run_again = has_failed && saves_;
  if (!may_run_again || requests.take_key(*request))
    requests.hand_over(*request, std::move(outcome), routes());
  return may_run_again || !send.keeps_key ? key_fate::passed_on : key_fate::kept;
}

inline void key_lane::run_call(key_cell& cell, key_request& call, time_point start, bool is_timed) {
  const std::shared_ptr<key_request> alive = call.self;
  keys_->requests().begin(call, slot_.path, start);
  any_value response;
  in_place_run::outcome reached{};
  {
    const in_place_run::series series(*in_place_, start, call.deadline, call.origin);
    reached = in_place_->run(cell, call, &response);
  }
  if (reached == in_place_run::outcome::failed)
    return fail_call(call, is_timed ? measure(start) : keys_->now());
  if (is_timed || slot_.tick_time.load(std::memory_order_relaxed) != tick_)
    return complete_call(call, std::move(response), start, is_timed);
  if (!key_requests::claim(call)) return;
  successes_.add_untimed(call.origin.source != call_origin::kind::caller);
  keys_->requests().succeed(call, std::move(response), start, routes());
}

[[gnu::noinline]] void key_lane::fail_call(key_request& call, time_point now) {
  complete(call, in_place_->take_failure(), now);
}

[[gnu::noinline]] void key_lane::complete_call(key_request& call, any_value&& response,
                                               time_point start, bool is_timed) {
  now_ = is_timed ? measure(start) : keys_->now();
  if (!is_timed) budget_ = 0;
  complete(call, std::move(response), now_);
}

// A sample stands for the untimed messages before it, unless it was so slow that none like it went unnoticed.
inline void key_lane::count_success(duration elapsed, bool is_sample, bool is_background) {
  if (is_sample && elapsed < min_noticed_time) return successes_.add_sample(elapsed, is_background);
  successes_.add(elapsed, is_background);
}

[[gnu::noinline]] void key_lane::run_request(key_cell& cell, owned_message message,
                                             time_point start, std::vector<tracing::span> spans) {
  key_requests& requests = keys_->requests();
  const std::shared_ptr<key_request> request = requests.record_of(cell, std::move(message), start);
  if (!requests.take_key(*request)) return;
  request->spans = std::move(spans);
  if (is_sample_) request->timed = key_request::timing::sample;
  const service_job job{.id = request->ids.request,
                        .trace = request->ids.trace,
                        .deadline = request->deadline,
                        .request = enclose<key_envelope>(request->request, request),
                        .attributes = request->attributes,
                        .sent = request->start,
                        .origin = request->origin};
  requests.begin(*request, slot_.path, start);
  worker_responses& responses = runner_->responses();
  const worker_responses::receiver_factory make_receiver = [this, &request] {
    return std::make_unique<response_receiver>(*this, request);
  };
  responses.receive_by(&make_receiver);
  std::optional<any_result> response = runner_->handle_request(job, nullptr, start);
  responses.receive_by(nullptr);
  const time_point end = measure(start);
  if (job.origin.is_admitted && end - start > max_short_handler)
    calls_.record_later_work(*queue_, start, end);
  if (response && *response) {
    receive(request, **std::move(response), end);
  } else if (response) {
    receive(request, responses.failure(response->error()), end);
  }
  // The worker must settle what it has finished, and may have to pause or to end.
  if (runner_->screen().owes_time() || runner_->ending().has_begun()) {
    budget_ = 0;
  } else if (responses.has_finished()) {
    responses.deliver_finished();
  }
}

void key_lane::receive(const std::shared_ptr<key_request>& request, attempt_outcome&& outcome,
                       time_point now) {
  if (runner_ != nullptr && runner_->screen().owes_time()) {
    paused_.emplace_back(request, std::move(outcome));
    return;
  }
  if (now == time_point{} && is_hot_)
    now = queue_->now;  // The worker may just have read the clock.
  complete(*request, std::move(outcome), now == time_point{} ? keys_->now() : now);
  if (!slot_.is_hot.load(std::memory_order_relaxed) && runner_ != nullptr) report_successes();
}

// The work of a simulated node that has crashed meanwhile has no result.
void key_lane::end_pause() {
  for (auto& [request, outcome] : std::exchange(paused_, {})) {
    if (!calls_.has_router()) outcome = caf::make_error(caf::sec::request_receiver_down);
    complete(*request, std::move(outcome), keys_->now());
  }
  if (runner_ != nullptr) report_successes();
}

void key_lane::complete(key_request& request, attempt_outcome&& outcome, time_point now) {
  key_requests& requests = keys_->requests();
  if (!key_requests::claim(request)) return;
  auto* const response = std::get_if<any_value>(&outcome);
  const duration elapsed = now - request.start;
  if (response == nullptr || now > request.deadline || elapsed > options_.max_quick_time ||
      runner_ == nullptr) {
    if (runner_ != nullptr) report_successes();
    return requests.hand_over(request, std::move(outcome), routes());
  }
  run_time_ = now - request.attempt_start;
  count_success(elapsed, request.timed == key_request::timing::sample,
                request.origin.source != call_origin::kind::caller);
  if (!request.spans.empty()) spans_.end_alone(request.spans, now);
  // Whoever has the response may look at the breaker.
  if (request.is_call() && !slot_.is_hot.load(std::memory_order_relaxed)) report_successes();
  requests.succeed(request, std::move(*response), now, routes());
}

[[gnu::noinline]] time_point key_lane::measure(time_point start) {
  now_ = keys_->now();
  const duration elapsed = now_ - start;
  run_time_ = elapsed;
  has_run_time_ = true;
  timing_.record(elapsed);
  queue_->pace.record_run(elapsed <= max_short_handler);
  const duration spent = is_sample_ ? elapsed * lane_timing::mean_gap : elapsed;
  budget_ -= static_cast<int>(std::min(spent, time_of_lane_turn) * turn_budget / time_of_lane_turn);
  key_scheduler& scheduler = keys_->scheduler();
  if (is_hot_ && !timing_.may_be_hot()) scheduler.cool(slot_);
  if (!is_hot_ && scheduler.can_heat() && timing_.completes_burst(now_)) scheduler.heat(slot_);
  if (is_hot_ != slot_.is_hot.load(std::memory_order_relaxed)) budget_ = 0;
  slot_.measured_time.store(now_, std::memory_order_relaxed);
  update_sampling();
  return now_;
}

// It precedes each run of a cold lane, and the first one after each tick of a hot lane.
[[gnu::noinline]] void key_lane::begin_period() {
  update_sampling();
  expects_answers_ = is_hot_;
  owes_balance_ = is_hot_;
  slot_.load.store(std::exchange(peak_load_, 0), std::memory_order_relaxed);
}

[[gnu::noinline]] void key_lane::balance() {
  owes_balance_ = false;
  keys_->scheduler().balance(slot_);
}

inline void key_lane::update_sampling() {
  samples_ = is_hot_ && timing_.is_quick() && !options_.times_all_messages && calls_.is_open() &&
             !runner_->screen().is_active();
  slot_.samples.store(samples_ && runs_in_place_, std::memory_order_relaxed);
}

[[gnu::noinline]] void key_lane::report_successes() {
  const std::uint64_t background = successes_.background();
  const std::uint64_t of_callers = successes_.of_callers();
  const std::uint64_t new_of_callers = of_callers - std::exchange(reported_of_callers_, of_callers);
  const std::uint64_t count =
      new_of_callers + background - std::exchange(reported_background_, background);
  if (count > 0) calls_.count_successes(queue_, {count, run_time_, new_of_callers > 0}, routes());
}

}  // namespace

lane_options lane_options::of(const service_options& options, bool frees_slots,
                              routing::span_target spans) {
  constexpr duration min_outlier_time = std::chrono::milliseconds(20);  // see `outlier_detector`
  constexpr std::size_t max_unseen_requests = 1024;
  lane_options out{.spans = std::move(spans),
                   .is_blocking = options.blocking,
                   .max_quick_time = min_outlier_time};
  const duration slow_call = options.breaker.enabled ? options.breaker.slow_call : duration{0};
  for (const duration limit : {options.objective.latency, slow_call}) {
    if (limit <= duration{0}) continue;
    out.times_all_messages = true;
    out.max_quick_time = std::min(out.max_quick_time, limit);
  }
  if (frees_slots) {
    out.max_suspended = std::min<std::size_t>(max_unseen_requests,
                                              options.waiting_limit / options.worker_count() / 2);
  } else {
    // `max_suspended` stays 0, so the slots of the router count all that suspends.
    out.max_open = options.blocking ? 1 : options.max_concurrent();
  }
  return out;
}

std::shared_ptr<worker_lane> make_key_lane(std::shared_ptr<local_keys> keys, lane_slot& slot,
                                           lane_options options) {
  return std::make_shared<key_lane>(std::move(keys), slot, std::move(options));
}

}  // namespace troupe::detail
