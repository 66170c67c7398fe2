#include "runtime/service/keys/lane.hpp"

#include <troupe/module/actor_base.hpp>

#include "messages/error_with_cause.hpp"
#include "runtime/service/fault_seam.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/send_run.hpp"

namespace troupe::detail {
namespace {

constexpr int max_messages_of_key = 8;  // in a row, while other entities wait
constexpr std::size_t max_admitted_sends = 16;
// An entity that has rested for longer is unlikely to get another message before the run of its loop ends.
constexpr duration max_rest_of_resident = std::chrono::microseconds(50);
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

bool has_idempotency_key(const key_message& message) {
  return message.attributes && !message.attributes->idempotency_key.empty();
}

const void* first_content_of(key_message& message) {
  return message.kind == message_kind::sends ? static_cast<send_run&>(message).first_content()
                                             : content_of(message);
}

std::shared_ptr<worker_activity> activity_of(const lane_setup& setup, handler_runner* worker) {
  if (worker != nullptr && worker->activity()) return worker->activity();
  auto own = std::make_shared<worker_activity>();
  own->path = setup.queue->path;
  if (const std::shared_ptr<watchdog> watcher = setup.host->watch()) watcher->add_worker(own);
  return own;
}

}  // namespace

/// Shows the watchdog and a fatal signal that code of the program runs.
class lane::running_handler {
 public:
  running_handler(const lane& own, time_point now, time_point deadline) noexcept
      : activity_(*own.activity_), site_(own.setup_->site) {
    activity_.begun.store(now, std::memory_order_relaxed);
    activity_.deadline.store(deadline, std::memory_order_relaxed);
  }
  ~running_handler() {
    activity_.begun.store(worker_activity::idle, std::memory_order_relaxed);
    activity_.deadline.store(worker_activity::idle, std::memory_order_relaxed);
  }
  running_handler(const running_handler&) = delete;
  running_handler& operator=(const running_handler&) = delete;

 private:
  worker_activity& activity_;
  const site_scope site_;
};

lane::lane(local_keys& keys, loop& owner, std::shared_ptr<const lane_setup> setup,
           handler_runner* worker)
    : keys_(keys),
      loop_(owner),
      slot_(keys.scheduler().slot(owner.index())),
      setup_(std::move(setup)),
      worker_(worker),
      seam_(worker != nullptr ? worker->screen().seam() : nullptr),
      activity_(activity_of(*setup_, worker)),
      suspends_(keys.setup().worker().may_suspend ? keys.setup().suspends : nullptr),
      checks_(keys.parts().chain->checks),
      reported_background_(successes_.background()),
      reported_of_callers_(successes_.of_callers()) {}

[[gnu::noinline]] void lane::refresh() {
  const bool is_free = loop_.is_hot() && !options_.times_all_messages && calls_.is_open() &&
                       !is_screened() && !keys_.needs_permits();
  samples_ = is_free && timing_.is_quick();
  // The other ways without a record decide under the lock of the cell, where no check may run.
  defers_records_ = is_free && has_quick_sends_ && runs_in_place_ && checks_.empty();
  skips_sends_ = samples_ && has_quick_sends_ && checks_.empty();
  runs_residents_ = samples_ && may_have_residents_;
  checks_sends_ = suspends_ != nullptr || spans_.is_on() || !checks_.empty();
  if (loop_.is_hot())
    keys_.scheduler().publish_pace(!timing_.may_be_hot(), samples_ && !saves_, defers_records_);
  if (runs_residents_ && spans_.is_on()) spans_.find_ring(keys_.thread(), keys_.threads());
}

void lane::run(ready_key key) {
  if (!samples_ && keys_.needs_permits()) [[unlikely]] {
    loop_.count_message();
    report_successes();
    return key_scheduler::put_back(ready_item(key));
  }
  if (key_turns::claim(key) && !(runs_residents_ && try_admit(*key.cell))) run_claimed(*key.cell);
}

inline bool lane::suits_resident(const key_message& message, const void* content) const {
  const trace_id& trace = message.ids.trace;
  if (message.kind == message_kind::quick_call) {
    return defers_records_ && !suspends(content) && !spans_.wants(trace) &&
           static_cast<const quick_call&>(message).deadline > loop_.now() + min_time_without_clock;
  }
  return !checks_sends_ ||
         (!suspends(content) && (!spans_.wants(trace) || spans_.may_be_brief(trace)));
}

inline bool lane::passes_checks(const void* content, time_point deadline, time_point now) const {
  for (const interceptors::request_check* const check : checks_) {
    if (!check->passes(content, deadline, now)) return false;
  }
  return true;
}

inline bool lane::may_reside(const entity_cell& cell) const {
  return cell.is_alive && cell.worker && (!cell.extras || cell.extras->deferred_calls == 0);
}

inline bool lane::try_admit(entity_cell& cell) {
  key_message* const first = cell.mailbox.first();
  if (first == nullptr || !first->is_plain ||
      (first->next == nullptr && first->count == 1 &&
       loop_.now() - cell.used > max_rest_of_resident) ||
      !may_reside(cell) || !suits_resident(*first, first_content_of(*first)))
    return false;
  residents& all = loop_.own_residents();
  if (all.is_full() || !all.has_room()) return false;
  admit(cell);
  return true;
}

[[gnu::noinline, gnu::flatten]] void lane::admit(entity_cell& cell) {
  residents& all = loop_.own_residents();
  residence& home = all.prepare(cell, *this);
  std::size_t sends = 0;
  for (bool takes_next = true; takes_next;) {
    key_message& message = keys_.turns().pop_send(cell);
    sends += message.count;
    all.push(home, message);
    key_message* const next = cell.mailbox.first();
    takes_next = next != nullptr && next->is_plain && sends < max_admitted_sends &&
                 all.has_room() && suits_resident(*next, first_content_of(*next));
  }
  all.admit(home);
  cell.lock.unlock();
}

inline void lane::clear(residents::entry& ended) {
  residence& home = *ended.home;
  loop_.own_residents().pop(ended);
  if (--home.messages == 0 && home.status() != residence::state::open) [[unlikely]]
    evict(home);
}

// Only a mailbox splits a run, so a content of one that may suspend goes back there.
inline bool lane::check_content(residents::entry& next, const void* content, std::uint64_t& span,
                                unusual_send& unusual) {
  key_message& message = *next.message;
  if (suspends_ != nullptr && suspends_(content)) {
    if (message.kind == message_kind::sends) unusual = {.entry = &next};
    return false;
  }
  const bool is_traced = spans_.wants(message.ids.trace);
  if ((is_traced && !spans_.may_be_brief(message.ids.trace)) ||
      !passes_checks(content, loop_.now() + send_time_, loop_.now())) [[unlikely]] {
    message.is_plain = false;
    unusual = {.entry = &next};
    return false;
  }
  if (is_traced) span = spans_.begin_brief(message.ids.trace, loop_.now());
  return true;
}

template <bool Checks>
inline bool lane::run_content(residents::entry& next, const void* content, bool is_timed,
                              unusual_send& unusual) {
  const residence& home = *next.home;
  key_message& message = *next.message;
  std::uint64_t span = 0;
  if (home.status() == residence::state::recalled) [[unlikely]] {
    unusual = {.entry = &next};
    return false;
  }
  if (Checks && !check_content(next, content, span, unusual)) return false;
  const handler_turn::outcome reached = in_place_.run(home, message, content, span);
  if (reached != handler_turn::outcome::succeeded || is_timed || loop_.has_ticked()) [[unlikely]] {
    unusual = {.entry = &next, .has_run = true, .reached = reached, .span = span};
    return false;
  }
  if (span != 0) spans_.end_brief();
  return true;
}

template <bool Checks>
inline bool lane::run_contents(residents::entry& next, std::size_t& left, unusual_send& unusual) {
  auto& run = static_cast<send_run&>(*next.message);
  for (; run.count > 0; --left, run.destroy_first()) {
    if (left == 0 || !run_content<Checks>(next, run.first_content(), false, unusual)) return false;
  }
  run.release();
  return true;
}

// This is the path of most messages of a busy node. It reads no clock, and takes no lock of an entity.
template <bool Checks>
inline residents::entry* lane::run_series(residents::entry* next, std::size_t& left,
                                          unusual_send& unusual) {
  residents& all = loop_.own_residents();
  do {
    if (key_message& message = *next->message; message.kind == message_kind::send) [[likely]] {
      if (!run_content<Checks>(*next, storage_of(message), false, unusual)) break;
      --left;
      delete_plain_message(message);
    } else if (message.kind != message_kind::sends || !run_contents<Checks>(*next, left, unusual)) {
      break;
    }
    clear(*next);
    next = all.next();
  } while (next != nullptr && left > 0 && next->home->runner == this);
  return next;
}

[[gnu::hot, gnu::noinline, gnu::flatten]] residents::entry* lane::run_resident_sends(
    residents::entry& first, std::size_t& left) {
  const std::size_t planned = std::min<std::size_t>(left, timing_.until_sample());
  if (planned == 0 || !runs_residents_) [[unlikely]] {
    --left;
    runs_residents_ ? run_resident_sample(first) : evict(*first.home);
    return loop_.own_residents().next();
  }
  std::size_t rest = planned;
  unusual_send unusual;
  residents::entry* next = nullptr;
  {
    const in_place_run::request_times times{loop_.now() + send_time_, &origin_of_plain_send};
    const running_handler running(*this, loop_.now(), times.deadline);
    const in_place_run::series series(in_place_, times, nullptr);
    next = checks_sends_ ? run_series<true>(&first, rest, unusual)
                         : run_series<false>(&first, rest, unusual);
  }
  const auto count = static_cast<std::uint32_t>(planned - rest);
  left -= count;
  timing_.skip(count);
  loop_.count_quick_sends(count);
  successes_.add_untimed(true, count);
  if (unusual.entry == nullptr) [[likely]]
    return next;
  end_resident_send(unusual, loop_.now(), false);
  return loop_.own_residents().next();
}

[[gnu::noinline]] void lane::run_resident_sample(residents::entry& next) {
  const time_point start = begin_measuring();
  unusual_send sample;
  {
    const in_place_run::request_times times{start + send_time_, &origin_of_plain_send};
    const running_handler running(*this, start, times.deadline);
    const in_place_run::series series(in_place_, times, nullptr);
    std::ignore = run_content<true>(next, first_content_of(*next.message), true, sample);
  }
  end_resident_send(sample, start, true);
}

[[gnu::noinline]] void lane::end_resident_send(const unusual_send& send, time_point start,
                                               bool is_timed) {
  residents::entry& entry = *send.entry;
  if (!send.has_run) return evict(*entry.home);
  auto* const run =
      entry.message->kind == message_kind::sends ? static_cast<send_run*>(entry.message) : nullptr;
  ended_send ended{run != nullptr ? run->take_first() : owned_message(entry.message), send.reached};
  std::vector<tracing::span> spans;
  if (send.span != 0 && send.reached == handler_turn::outcome::succeeded && !loop_.has_ticked()) {
    spans_.end_brief();
  } else if (send.span != 0) {
    ended.message->ids.trace.position.span = send.span;
    spans = spans_.spans_of_brief();
  }
  is_sample_ = is_timed && timing_.takes_sample();
  std::ignore = end_send(*entry.home->cell, std::move(ended), start, is_timed, std::move(spans));
  if (run != nullptr && run->count > 0) return;
  if (run != nullptr) run->release();
  clear(entry);
}

bool lane::run_resident_alone(residents::entry& next) {
  key_message& message = *next.message;
  const bool is_call = message.kind == message_kind::quick_call;
  if (suspends_ != nullptr && message.kind != message_kind::sends &&
      suspends_(is_call ? static_cast<quick_call&>(message).request.get() : storage_of(message))) {
    run_resident_turn(next);
    return true;
  }
  if (is_call) run_resident_call(next);
  return is_call;
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void lane::run_resident_turn(residents::entry& next) {
  residence& home = *next.home;
  key_message& message = *next.message;
  const time_point now = loop_.now();
  if (home.status() == residence::state::recalled || home.messages > 1 || !runs_residents_ ||
      !defers_records_ || spans_.wants(message.ids.trace) || !may_suspend(now) ||
      !(message.kind == message_kind::quick_call
            ? static_cast<quick_call&>(message).deadline > now + min_time_without_clock
            : timing_.skips_message())) [[unlikely]]
    return evict(home);
  loop_.count_quick_sends(1);
  start_unrecorded(loop_.own_residents().depart(next, now), message, now, false);
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void lane::run_resident_call(residents::entry& next) {
  residence& home = *next.home;
  auto& call = static_cast<quick_call&>(*next.message);
  if (home.status() == residence::state::recalled || !runs_residents_ || !defers_records_ ||
      spans_.wants(call.ids.trace) || call.deadline <= loop_.now() + min_time_without_clock)
      [[unlikely]]
    return evict(home);
  any_value response;
  {
    const in_place_run::request_times times{call.deadline, &call.origin};
    const running_handler running(*this, loop_.now(), call.deadline);
    const in_place_run::series single(in_place_, times, &response);
    if (in_place_.run_call(home, call) == handler_turn::outcome::failed) [[unlikely]]
      response.reset();
  }
  loop_.count_quick_sends(1);
  const bool is_quick = response && !loop_.has_ticked();
  if (is_quick) [[likely]]
    successes_.add_untimed(call.origin.source != call_origin::kind::caller);
  if (is_quick || count_timed_call(*home.cell, call, response, loop_.now(), false)) [[likely]]
    call.succeed(std::move(response), &loop_);
  clear(next);
}

[[gnu::noinline, gnu::flatten]] void lane::run_claimed(entity_cell& cell) {
  if (!saves_) return run_key<false>(cell);
  run_key<true>(cell);
  std::ignore = in_place_.take_cell();
}

// An entity that has got here runs one message at least, so that each turn makes progress.
template <bool Saves>
inline void lane::run_key(entity_cell& cell) {
  key_message* first = cell.mailbox.first();
  for (int in_row = 1; first != nullptr; ++in_row) {
    key_fate fate = key_fate::kept;
    if (first->kind == message_kind::sends) first = &key_turns::split_run(cell);
    if (is_quick_send<Saves>(cell, *first)) {
      fate = run_quick_send<Saves>(cell);
    } else if (!Saves && needs_no_record(cell, *first)) {
      fate = run_unrecorded(cell);
    } else {
      fate = run_next_message(cell);
    }
    if (fate == key_fate::passed_on) return;
    first = cell.mailbox.first();
    if (first == nullptr || !loop_.has_budget() || (!samples_ && keys_.needs_permits()) ||
        in_row == max_messages_of_key)
      break;
  }
  keys_.turns().leave(cell);
}

inline bool lane::suspends(const void* content) const {
  // A timer that is not decoded yet has no content.
  return content == nullptr || (suspends_ != nullptr && suspends_(content));
}

template <bool Saves>
inline bool lane::is_quick_send(const entity_cell& cell, key_message& first) {
  if (!skips_sends_ || first.kind != message_kind::send || first.attributes ||
      first.kilobytes != 0 || (start_suspends_ && !cell.worker)) [[unlikely]]
    return false;
  return (cell.is_alive || keys_.lifecycle().may_begin(cell, message_kind::send)) &&
         (!spans_.is_on() || !spans_.wants(first.ids.trace)) &&
         (!Saves || in_place_.may_borrow(cell)) &&
         (suspends_ == nullptr || !suspends_(content_of(first))) && timing_.skips_message();
}

// It reads no clock.
template <bool Saves>
inline lane::key_fate lane::run_quick_send(entity_cell& cell) {
  ended_send send{keys_.turns().remove_first_send(cell)};
  const time_point now = loop_.now();
  {
    const running_handler running(*this, now, now + send_time_);
    const in_place_run::request_times times{now + send_time_, &origin_of_plain_send};
    if constexpr (Saves) {
      send.reached = in_place_.run_borrowed(cell, *send.message, times, now, nullptr);
      send.keeps_key = in_place_.give_back(send.reached);
    } else {
      cell.lock.unlock();
      send.reached = in_place_.run(cell, *send.message, times, nullptr);
    }
  }
  if (send.reached != handler_turn::outcome::succeeded || (Saves && !send.keeps_key) ||
      loop_.has_ticked()) [[unlikely]]
    return end_quick_send(cell, std::move(send));
  successes_.add_untimed(true);
  loop_.count_quick_sends(1);
  send.message.reset();
  cell.lock.lock();
  cell.used = now;
  return key_fate::kept;
}

[[gnu::noinline]] lane::key_fate lane::end_quick_send(entity_cell& cell, ended_send send) {
  if (end_send(cell, std::move(send), loop_.now(), false, {}) == key_fate::passed_on)
    return key_fate::passed_on;
  cell.lock.lock();
  return key_fate::kept;
}

// It is true only for a quick call, or a send whose handler suspends.
inline bool lane::needs_no_record(const entity_cell& cell, key_message& first) {
  if (!defers_records_ || !cell.is_alive || !cell.worker ||
      (cell.extras && cell.extras->deferred_calls > 0) ||
      (checks_sends_ && spans_.wants(first.ids.trace)))
    return false;
  if (first.kind == message_kind::quick_call) {
    const auto& call = static_cast<const quick_call&>(first);
    return call.deadline > loop_.now() + min_time_without_clock &&
           (!suspends(call.request.get()) || may_suspend(loop_.now()));
  }
  return first.kind == message_kind::send && !first.attributes && first.kilobytes == 0 &&
         suspends(content_of(first)) && may_suspend(loop_.now()) &&
         (!samples_ || timing_.skips_message());
}

inline time_point lane::begin_step() {
  if (samples_) [[likely]]
    return loop_.now();
  is_sample_ = false;
  loop_.share();
  return begin_measuring();
}

[[gnu::hot, gnu::noinline, gnu::flatten]] lane::key_fate lane::run_unrecorded(entity_cell& cell) {
  loop_.count_message();
  key_message& message = keys_.turns().pop_send(cell);
  if (message.kind == message_kind::quick_call) {
    auto& call = static_cast<quick_call&>(message);
    if (!suspends(call.request.get())) {
      cell.lock.unlock();
      run_quick_call(cell, call);
      cell.lock.lock();
      cell.used = loop_.now();
      return key_fate::kept;
    }
  }
  cell.lock.unlock();
  const bool is_timed = !samples_;
  start_unrecorded(cell, message, begin_step(), is_timed);
  return key_fate::passed_on;
}

inline void lane::start_unrecorded(entity_cell& cell, key_message& message, time_point start,
                                   bool is_timed) {
  lane_turn& begun = turns_.take();
  begun.runner = this;
  const request_id id = message.ids.request;
  try {
    const running_handler running(*this, start, start + send_time_);
    begun.start_unrecorded(cell, message, slot_, start, start + send_time_, is_timed);
  } catch (...) {
    begun.crash(in_place_.report_crash(id));
  }
  settle(begun, start, is_timed, false);
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void lane::run_quick_call(entity_cell& cell,
                                                                    quick_call& call) {
  const bool is_timed = !samples_;
  const time_point start = begin_step();
  any_value response;
  {
    const running_handler running(*this, start, call.deadline);
    if (in_place_.run(cell, call, {call.deadline, &call.origin}, &response) ==
        handler_turn::outcome::failed)
      response.reset();
  }
  const bool is_quick = response && !is_timed && !loop_.has_ticked();
  if (is_quick) successes_.add_untimed(call.origin.source != call_origin::kind::caller);
  if (is_quick || count_timed_call(cell, call, response, start, is_timed))
    call.succeed(std::move(response), nullptr);
}

[[gnu::noinline]] bool lane::count_timed_call(entity_cell& cell, quick_call& call,
                                              any_value& response, time_point start,
                                              bool is_timed) {
  if (response) note_end_of_step(start, is_timed, false);
  const duration elapsed = loop_.now() - start;
  if (!response || elapsed >= min_noticed_time) {
    end_quick_call(cell, call, std::move(response), start);
    return false;
  }
  const bool is_background = call.origin.source != call_origin::kind::caller;
  is_timed ? successes_.add(elapsed, is_background) : successes_.add_untimed(is_background);
  return true;
}

// Without a response, its handler has failed.
[[gnu::noinline]] void lane::end_quick_call(entity_cell& cell, quick_call& call,
                                            any_value&& response, time_point start) {
  key_requests& requests = keys_.requests();
  const std::shared_ptr<key_request> record = requests.record_of_running(cell, call, start);
  record->start = start;
  if (response) response = small_value::lasting(std::move(response));
  requests.begin(*record, slot_.path, start);
  end_call(*record, response ? attempt_outcome(std::move(response)) : in_place_.take_failure(),
           start, false);
}

bool lane::count_unrecorded(const call_context& context, time_point start, bool is_timed) {
  const time_point now = is_timed || !samples_ || loop_.has_ticked() ? read_clock() : loop_.now();
  const duration elapsed = now - start;
  if (elapsed > options_.max_quick_time || now > context.deadline() || is_closed_) return false;
  const bool is_background = context.origin().source != call_origin::kind::caller;
  is_timed || elapsed >= min_noticed_time ? successes_.add(elapsed, is_background)
                                          : successes_.add_untimed(is_background);
  return true;
}

void lane::leave_key(entity_cell& cell, key_timers& timers) {
  cell.lock.lock();
  if (!timers.empty() && !cell.is_cleared) cell.more().timers.swap(timers);
  const duration time = loop_.now() - std::exchange(cell.used, loop_.now());
  if (runs_residents_ && time <= max_rest_of_resident && cell.mailbox.first() == nullptr &&
      may_reside(cell) && !loop_.own_residents().is_full()) {
    loop_.own_residents().admit(loop_.own_residents().prepare(cell, *this));
    cell.lock.unlock();
  } else {
    keys_.turns().leave(cell);
  }
  if (!timers.empty()) timers.clear();
}

[[gnu::noinline, gnu::flatten]] lane::key_fate lane::run_next_message(entity_cell& cell) {
  loop_.count_message();
  has_run_time_ = false;
  owned_message message = take_message(cell);
  if (!message || run_message(cell, std::move(message)) == key_fate::passed_on)
    return key_fate::passed_on;
  if (!has_quick_sends_ && keys_.setup().options.idle_time > duration{0}) read_clock();
  cell.lock.lock();
  cell.used = loop_.now();
  if (!has_run_time_) return key_fate::kept;
  cell.turn_time.record(run_time_);
  if (key_turns::is_slow_for_streams(cell)) [[unlikely]]
    return_streamed(cell);
  return key_fate::kept;
}

[[gnu::cold, gnu::noinline]] void lane::return_streamed(entity_cell& cell) const {
  key_effects effects;
  keys_.turns().return_streamed(cell, true, effects);
  cell.lock.unlock();
  keys_.turns().notify(effects);
  cell.lock.lock();
}

// It releases the lock. Without a message, the entity is no longer running.
inline owned_message lane::take_message(entity_cell& cell) {
  key_message& first = *cell.mailbox.first();
  if (!cell.is_alive ||
      (first.kind != message_kind::send && (!first.is_call() || first.is_waiting)))
    return keys_.turns().take_and_unlock(cell, samples_ ? loop_.now() : read_clock());
  owned_message message = keys_.turns().remove(cell, first);
  cell.lock.unlock();
  return message;
}

inline bool lane::may_skip_clock(const key_message& message, bool is_suspending) {
  if (!samples_ || !runs_in_place_ || options_.max_open != SIZE_MAX || !checks_.empty() ||
      (message.attributes && asks_for_router(*message.attributes)) ||
      has_idempotency_key(message) || spans_.wants(message.ids.trace) ||
      (is_suspending && !may_suspend(loop_.now())))
    return false;
  if (!message.is_call())
    return is_suspending && message.kind == message_kind::send && timing_.skips_message();
  const auto& call = static_cast<const key_request&>(message);
  return call.timed == key_request::timing::none &&
         call.deadline > loop_.now() + min_time_without_clock;
}

inline lane::key_fate lane::run_message(entity_cell& cell, owned_message message) {
  const bool starts = message->kind == message_kind::start;
  const bool is_suspending =
      (start_suspends_ && (starts || !cell.worker)) || (!starts && suspends(content_of(*message)));
  if (!may_skip_clock(*message, is_suspending))
    return run_timed_message(cell, std::move(message), is_suspending);
  if (!is_suspending) {
    run_call(cell, call_of(*message.release()), loop_.now(), false);
    return key_fate::kept;
  }
  const std::shared_ptr<key_request> request =
      keys_.requests().record_of(cell, std::move(message), loop_.now());
  request->timed = key_request::timing::none;
  run_turn(request, loop_.now(), true);
  return key_fate::passed_on;
}

[[gnu::noinline]] lane::key_fate lane::run_timed_message(entity_cell& cell, owned_message message,
                                                         bool is_suspending) {
  if (!timing_.is_quick()) loop_.share();
  const time_point start = begin_measuring();
  is_sample_ = samples_ && message->kind == message_kind::send && timing_.takes_sample();
  if (!may_begin(*message, start) || (is_suspending && !may_suspend(start))) {
    keys_.permits().request(cell, std::move(message), start);
    refresh();
    return key_fate::passed_on;
  }
  if (message->is_call()) call_of(*message).correct_start(start, min_noticed_time);
  std::vector<tracing::span> spans;
  if (spans_.wants(message->ids.trace) && message->kind != message_kind::start) {
    const time_point turn_start = message->is_call() ? call_of(*message).start : start;
    spans = spans_.begin_alone(message->ids.trace, turn_start, start);
  }
  if (saves_ && message->is_call() && !is_suspending && spans.empty() &&
      try_borrow_for(cell, call_of(*message), start))
    return run_borrowed_call(cell, call_of(*message.release()), start);
  if (!runs_in_place_ || is_suspending || message->kind == message_kind::timer || is_screened() ||
      has_idempotency_key(*message)) {
    run_turn(timed_record_of(cell, std::move(message), start, std::move(spans)), start,
             is_suspending);
    return key_fate::passed_on;
  }
  if (message->is_call()) {
    call_of(*message).spans = std::move(spans);
    run_call(cell, call_of(*message.release()), start, true);
    return key_fate::kept;
  }
  ended_send send{std::move(message)};
  {
    const running_handler running(*this, start, start + send_time_);
    send.reached =
        in_place_.run(cell, *send.message, {start + send_time_, &origin_of_plain_send}, nullptr);
  }
  return end_send(cell, std::move(send), start, true, std::move(spans));
}

std::shared_ptr<key_request> lane::timed_record_of(entity_cell& cell, owned_message message,
                                                   time_point start,
                                                   std::vector<tracing::span>&& spans) const {
  std::shared_ptr<key_request> request =
      keys_.requests().record_of(cell, std::move(message), start);
  request->spans = std::move(spans);
  if (request->timed == key_request::timing::none) request->timed = key_request::timing::exact;
  if (is_sample_) request->timed = key_request::timing::sample;
  return request;
}

bool lane::passes_checks(key_message& message, time_point now) const {
  if (message.kind == message_kind::start) return true;
  const void* const content = content_of(message);
  const time_point deadline = message.is_call() ? call_of(message).deadline : now + send_time_;
  return content != nullptr && passes_checks(content, deadline, now);
}

// A timer has no ids yet, and gets none once the node stops.
bool lane::may_begin(key_message& message, time_point now) const {
  if ((message.is_call() && call_of(message).deadline <= now) ||
      (message.attributes && asks_for_router(*message.attributes)) ||
      (worker_ != nullptr && worker_->open_requests() >= options_.max_open))
    return false;
  if (!calls_.is_open()) {
    const caf::actor published = slot_.handle.get();
    if (!published || (published.address() != setup_->queue->worker && needs_messages(published)))
      return false;
  }
  if (!checks_.empty() && !passes_checks(message, now)) return false;
  return message.ids.request ||
         !prepare_message(*keys_.host, message.ids.request, message.ids.trace, nullptr);
}

inline bool lane::may_suspend(time_point now) const {
  const worker_queue& queue = *setup_->queue;
  const std::size_t open = slot_.suspended.load(std::memory_order_relaxed) +
                           queue.suspended.load(std::memory_order_relaxed);
  return open < options_.max_suspended && !queue.awaits_many_calls() &&
         !queue.gate.is_pacing(now) && !own_gate_.is_pacing(now);
}

// Without `is_timed`, `start` may be up to a tick too early.
[[gnu::noinline]] lane::key_fate lane::end_send(entity_cell& cell, ended_send send,
                                                time_point start, bool is_timed,
                                                std::vector<tracing::span> spans) {
  const duration elapsed = (is_timed ? measure(start) : read_clock()) - start;
  if (!is_timed) {
    loop_.end_run();
    timing_.sample_soon();
  }
  if (send.message->kind == message_kind::start) {  // It is no request.
    std::ignore = in_place_.take_failure();
    return key_fate::kept;
  }
  if (send.reached != handler_turn::outcome::succeeded || elapsed > options_.max_quick_time)
    return hand_over_send(cell, std::move(send), start, std::move(spans));
  if (!spans.empty()) spans_.end_alone(spans, loop_.now());
  if (!is_timed && elapsed < min_noticed_time) {
    successes_.add_untimed(true);
  } else {
    count_success(elapsed, is_timed && is_sample_, true);
  }
  return send.keeps_key ? key_fate::kept : key_fate::passed_on;
}

[[gnu::noinline]] lane::key_fate lane::hand_over_send(entity_cell& cell, ended_send send,
                                                      time_point start,
                                                      std::vector<tracing::span> spans) {
  key_requests& requests = keys_.requests();
  const bool has_failed = send.reached != handler_turn::outcome::succeeded;
  if (has_failed && !send.keeps_key) {  // Nothing can run it again.
    const caf::error reason = in_place_.take_failure();
    requests.reject(cell, std::move(send.message), reason ? to_error(reason) : lost_key());
    return key_fate::passed_on;
  }
  const std::shared_ptr<key_request> request =
      requests.record_of(cell, std::move(send.message), start);
  request->worker = &slot_.path;
  request->attempt_start = start;
  request->spans = std::move(spans);
  // Nobody reads the response to a send.
  attempt_outcome outcome =
      has_failed ? attempt_outcome(in_place_.take_failure()) : request->request;
  const bool may_run_again = has_failed && saves_;
  if (!may_run_again || requests.take_key(*request)) hand_over(*request, std::move(outcome));
  return may_run_again || !send.keeps_key ? key_fate::passed_on : key_fate::kept;
}

// The router may want to see each message from now on.
[[gnu::noinline]] void lane::hand_over(key_request& request, attempt_outcome&& outcome) {
  if (!is_closed_) report_successes();
  keys_.requests().hand_over(request, std::move(outcome), routes());
  samples_ = defers_records_ = skips_sends_ = runs_residents_ = false;
}

inline void lane::run_call(entity_cell& cell, key_request& call, time_point start, bool is_timed) {
  const std::shared_ptr<key_request> alive = call.self;
  keys_.requests().begin(call, slot_.path, start);
  any_value response;
  handler_turn::outcome reached{};
  {
    const running_handler running(*this, start, call.deadline);
    reached = in_place_.run(cell, call, {call.deadline, &call.origin}, &response);
  }
  if (reached == handler_turn::outcome::failed) [[unlikely]]
    return end_call(call, in_place_.take_failure(), start, is_timed);
  if (is_timed || loop_.has_ticked()) return end_call(call, std::move(response), start, is_timed);
  if (!key_requests::claim(call)) return;
  successes_.add_untimed(call.origin.source != call_origin::kind::caller);
  keys_.requests().succeed(call, std::move(response), start, routes());
}

inline bool lane::try_borrow_for(entity_cell& cell, const key_request& call, time_point start) {
  if (!samples_ || has_idempotency_key(call) || call.deadline > start + send_time_) return false;
  cell_lock hold(cell.lock);
  return !cell.is_cleared && in_place_.may_borrow(cell) && hold.release() != nullptr;
}

// Its change takes effect only if this lane has won the response.
[[gnu::noinline, gnu::flatten]] lane::key_fate lane::run_borrowed_call(entity_cell& cell,
                                                                       key_request& call,
                                                                       time_point start) {
  using outcome = handler_turn::outcome;
  const std::shared_ptr<key_request> alive = call.self;
  keys_.requests().begin(call, slot_.path, start);
  cell.extras->busy_time += timing_.mean();
  any_value response;
  outcome reached{};
  {
    const running_handler running(*this, start, call.deadline);
    reached = in_place_.run_borrowed(cell, call, {call.deadline, &call.origin}, start, &response);
  }
  const time_point now = measure(start);
  const bool has_won = key_requests::claim(call);
  // The response to a call from another node must be encoded before its change counts.
  const auto* const remote = envelope_of<remote_request>(call.request);
  if (remote != nullptr && has_won && reached == outcome::succeeded)
    reached = in_place_.check_response(*remote, response);
  const bool is_owner = keys_.gate().is_open_at(now) || in_place_.has_released_key() ||
                        call.origin.source == call_origin::kind::send;
  const bool is_late = now > call.deadline;
  if (!has_won || is_late || !is_owner) reached = outcome::failed;
  const bool keeps_key = in_place_.give_back(reached);
  const key_fate fate = keeps_key ? key_fate::kept : key_fate::passed_on;
  if (reached == outcome::succeeded) [[likely]] {
    count_success(now - call.start, false, call.origin.source != call_origin::kind::caller);
    keys_.requests().succeed(call, std::move(response), now, routes());
    return fate;
  }
  caf::error reason = in_place_.take_failure();
  if (!has_won) return fate;
  if (!reason && is_late)
    reason = error_with_cause({errc::deadline_exceeded, "no answer before the deadline"});
  return fail_borrowed_call(call, reason, keeps_key);
}

// Only a call that has its entity can be tried again. Without a reason, the node may have lost the entity.
[[gnu::noinline]] lane::key_fate lane::fail_borrowed_call(key_request& call,
                                                          const caf::error& reason,
                                                          bool keeps_key) {
  key_requests& requests = keys_.requests();
  if (!reason || !keeps_key) {
    requests.reject(*call.cell, owned_message(&call),
                    reason ? to_error(reason) : uncertain_owner());
    return keeps_key ? key_fate::kept : key_fate::passed_on;
  }
  if (requests.take_key(call)) hand_over(call, reason);
  return key_fate::passed_on;
}

[[gnu::noinline]] void lane::end_call(key_request& call, attempt_outcome&& outcome,
                                      time_point start, bool is_timed) {
  const time_point now = is_timed ? measure(start) : read_clock();
  if (!is_timed) loop_.end_run();
  if (call.timed == key_request::timing::none && is_timed) call.timed = key_request::timing::exact;
  complete(call, std::move(outcome), now);
}

[[gnu::noinline]] void lane::run_turn(const std::shared_ptr<key_request>& request, time_point start,
                                      bool is_suspending) {
  key_requests& requests = keys_.requests();
  if (!requests.take_key(*request)) return;
  const bool is_timed = request->timed != key_request::timing::none;
  if (is_suspending) key_requests::count_suspension(*request, slot_.suspended);
  requests.begin(*request, slot_.path, start);
  lane_turn& begun = turns_.take();
  try {
    const running_handler running(*this, start, request->deadline);
    is_screened() ? start_screened(begun, request, start) : begun.start(request);
  } catch (...) {
    begun.crash(in_place_.report_crash(request->ids.request));
  }
  settle(begun, start, is_timed, request->origin.is_admitted);
}

// An exception of the seam is a crash of the worker, and not of the entity.
[[gnu::cold, gnu::noinline]] void lane::start_screened(lane_turn& begun,
                                                       const std::shared_ptr<key_request>& request,
                                                       time_point now) {
  const service_job job{.id = request->ids.request,
                        .trace = request->ids.trace,
                        .deadline = request->deadline,
                        .request = enclose<key_envelope>(request->request, request),
                        .attributes = request->attributes,
                        .sent = request->start,
                        .origin = request->origin};
  const request_screen* const screen = setup_->screen.get();
  begun.take_over(request);
  const result<fatal_mark> mark = screen != nullptr && !request->is_start
                                      ? screen->check(job, seam_ != nullptr && is_poisoned(job))
                                      : fatal_mark();
  if (!mark) return begun.crash(error_with_cause(mark.error()));
  begun.mark = *mark;
  const marked_scope marked(screen, *mark);
  try {
    if (error injected = seam_ != nullptr ? seam_->before_handler(job, now) : error())
      return begun.crash(handler_failure(std::move(injected)));
  } catch (...) {
    return begun.crash(worker_->crash(job.id));
  }
  begun.start(request);
  if (seam_ != nullptr) seam_->after_handler();
}

void lane::resume(lane_turn& resumed) {
  loop_.count_message();
  if (resumed.claim()) go_on(resumed, nullptr);
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void lane::resume(quick_call& answered) {
  loop_.count_quick_sends(1);
  lane_turn& resumed = *answered.caller;
  if (!samples_ || !timing_.skips_message()) [[unlikely]]
    return go_on(resumed, &answered);
  resumed.runner = this;
  const time_point start = loop_.now();
  try {
    const running_handler running(*this, start, start + send_time_);
    resumed.run_response(answered);
  } catch (...) {
    crash(resumed);
  }
  settle(resumed, start, false, true);
}

[[gnu::cold, gnu::noinline]] void lane::crash(lane_turn& resumed) {
  const std::shared_ptr<key_request>& request = resumed.unanswered();
  resumed.crash(in_place_.report_crash(request ? request->ids.request : request_id{}));
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void lane::go_on(lane_turn& resumed,
                                                           quick_call* answered) {
  resumed.runner = this;
  const bool is_timed = !samples_ || !timing_.skips_message();
  is_sample_ = is_timed && samples_ && timing_.takes_sample();
  if (!timing_.is_quick()) loop_.share();
  const time_point start = is_timed ? begin_measuring() : loop_.now();
  while (answered != nullptr || (resumed.has_next() && !owes_time())) {
    try {
      const running_handler running(*this, start, start + send_time_);
      answered != nullptr ? resumed.run_response(*std::exchange(answered, nullptr))
                          : resumed.run_next();
    } catch (...) {
      crash(resumed);
    }
  }
  settle(resumed, start, is_timed, true);
}

inline void lane::settle(lane_turn& turn_that_ran, time_point start, bool is_timed,
                         bool is_later_work) {
  const bool knows_time = is_timed || loop_.has_ticked();
  if (knows_time) note_end_of_step(start, is_timed, is_later_work);
  if (turn_that_ran.has_outcome()) respond(turn_that_ran, knows_time);
  if (owes_time()) [[unlikely]]
    return paused_turns_.push_back(&turn_that_ran);
  const bool needs_review = turn_that_ran.has_unrecorded();
  turns_.leave(turn_that_ran);
  if (needs_review) keys_.expect_review();
}

[[gnu::noinline]] void lane::note_end_of_step(time_point start, bool is_timed, bool is_later_work) {
  const time_point end = is_timed ? measure(start) : read_clock();
  if (!is_timed) timing_.sample_soon();
  if (!is_timed || (worker_ != nullptr && (owes_time() || worker_->ending().has_begun())))
    loop_.end_run();
  if (is_later_work && end - start > (is_timed ? max_short_handler : min_noticed_time))
    calls_.record_later_work(gate(), start, end);
}

[[gnu::noinline]] void lane::respond(lane_turn& ended, bool knows_time) {
  const std::shared_ptr<key_request>& request = ended.unanswered();
  if (!knows_time && (request->timed != key_request::timing::none ||
                      request->deadline <= loop_.now() + min_time_without_clock))
    read_clock();
  if (owes_time()) {
    paused_.emplace_back(request, std::move(ended.outcome_of_request()));
  } else {
    complete(*request, std::move(ended.outcome_of_request()), loop_.now());
  }
  ended.forget_request();
}

// The work of a simulated node that has crashed meanwhile has no result.
void lane::end_pause() {
  for (auto& [request, outcome] : std::exchange(paused_, {})) {
    if (!calls_.has_router()) outcome = caf::make_error(caf::sec::request_receiver_down);
    complete(*request, std::move(outcome), keys_.now());
  }
  for (lane_turn* const each : std::exchange(paused_turns_, {})) turns_.leave(*each);
  if (!is_closed_) report_successes();
}

void lane::close() {
  is_closed_ = true;
  end_pause();
  worker_ = nullptr;
  seam_ = nullptr;
}

[[gnu::noinline]] void lane::complete(key_request& request, attempt_outcome&& outcome,
                                      time_point now) {
  if (!key_requests::claim(request)) return;
  auto* const response = std::get_if<any_value>(&outcome);
  if (request.is_start) [[unlikely]] {
    return keys_.requests().finish(request, response != nullptr
                                                ? any_result(std::move(*response))
                                                : to_error(std::get<caf::error>(outcome)));
  }
  const duration elapsed = now - request.start;
  if (response == nullptr || now > request.deadline || elapsed > options_.max_quick_time ||
      is_closed_)
    return hand_over(request, std::move(outcome));
  const bool is_background = request.origin.source != call_origin::kind::caller;
  if (request.timed == key_request::timing::none && elapsed < min_noticed_time) {
    successes_.add_untimed(is_background);
  } else {
    run_time_ = now - request.attempt_start;
    count_success(elapsed, request.timed == key_request::timing::sample, is_background);
  }
  if (!request.spans.empty()) spans_.end_alone(request.spans, now);
  // Whoever has the response may look at the breaker.
  if (request.is_call() && !loop_.is_hot()) report_successes();
  keys_.requests().succeed(request, std::move(*response), now, routes());
}

// A sample stands for the untimed messages before it, unless it was so slow that none like it went unnoticed.
inline void lane::count_success(duration elapsed, bool is_sample, bool is_background) {
  if (is_sample && elapsed < min_noticed_time) return successes_.add_sample(elapsed, is_background);
  successes_.add(elapsed, is_background);
}

inline time_point lane::read_clock() {
  loop_.set_now(keys_.now());
  return loop_.now();
}

inline time_point lane::begin_measuring() {
  earlier_busy_receivers_ = loop_.busy_receivers();
  return read_clock();
}

[[gnu::noinline]] time_point lane::measure(time_point start) {
  const time_point end = read_clock();
  run_time_ = end - start;
  has_run_time_ = true;
  // A handler that sends many messages to one receiver gains nothing if that runs beside it.
  const duration time_of_step = run_time_ / (1 + loop_.busy_receivers() - earlier_busy_receivers_);
  timing_.record(time_of_step);
  if (worker_ != nullptr) setup_->queue->pace.record_run(run_time_ <= max_short_handler);
  loop_.record(time_of_step, run_time_ * (is_sample_ ? lane_timing::mean_gap : 1));
  refresh();
  return end;
}

[[gnu::noinline]] void lane::report_successes() {
  const std::uint64_t background = successes_.background();
  const std::uint64_t of_callers = successes_.of_callers();
  const std::uint64_t new_of_callers = of_callers - std::exchange(reported_of_callers_, of_callers);
  const std::uint64_t count =
      new_of_callers + background - std::exchange(reported_background_, background);
  if (count > 0)
    calls_.count_successes(setup_->queue, {count, run_time_, new_of_callers > 0}, routes());
}

}  // namespace troupe::detail
