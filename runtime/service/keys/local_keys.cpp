#include "runtime/service/keys/local_keys.hpp"

#include <troupe/support/text.hpp>

#include <bit>

#include "runtime/service/fault_seam.hpp"
#include "runtime/service/keys/lane.hpp"
#include "runtime/service/service_id.hpp"

namespace troupe::detail {
namespace {

// After this time without a free lane, a call goes to the router's queue, where callers take turns and overload is shed.
constexpr duration max_wait_for_lane = std::chrono::milliseconds(5);

}  // namespace

local_keys::local_keys(dependencies deps, const service_options& options)
    : client_home{deps.host, deps.runners->deadline(), deps.log},
      deps_(std::move(deps)),
      id_(service_id(deps_.path)),
      system_(&host->system()),
      threads_(host->system().scheduler().num_workers()),
      calls_(deps_.runners->parts().calls.get()),
      scheduler_(std::make_shared<key_scheduler>(deps_.worker_paths, deps_.loops, *this)),
      obstacles_(deps_.runners->parts().fallback ||
                         (options.blocking && deps_.runners->parts().hedges)
                     ? by_options
                     : 0),
      is_restricted_(setup().cluster != nullptr),
      lifecycle_(deps_.path.substr(deps_.path.find('/') + 1), setup(), *host, system_, threads_),
      turns_(*this, options, threads_),
      permits_(*this, options) {}

std::optional<error> local_keys::call(const std::string& key, outgoing_request& request,
                                      key_callback& done) {
  error problem;
  const std::shared_ptr<entity_cell> cell = directory_.find_or_add(std::string(key));
  if (requests_.call(*cell, request, done, problem) == delivery::left_to_cluster)
    return std::nullopt;
  return problem;
}

std::optional<error> local_keys::post(const std::string& key, const outgoing_request& request,
                                      send_mode mode) {
  const std::shared_ptr<entity_cell> cell = directory_.find_or_add(std::string(key));
  any_value content = request.content;
  owned_message message =
      make_message(mode == send_mode::if_alive ? message_kind::notice : message_kind::send,
                   {request.id, request.trace}, request.attributes, &content, shared_content);
  error problem;
  const bool sender_waits = mode == send_mode::if_room;
  const delivery outcome = turns_.accept(*cell, message, sender_waits, problem);
  if (outcome == delivery::left_to_cluster) return std::nullopt;
  if (outcome == delivery::accepted) return problem;
  if (!sender_waits || problem.code != errc::overloaded) cell->losses()->count(problem);
  return not_run(std::move(problem));
}

void local_keys::inspect(const std::function<void(const entity_cell&)>& visit) const {
  constexpr std::size_t keys_in_slice = 256;
  const auto slices = static_cast<std::uint32_t>(std::bit_ceil(alive() / keys_in_slice));
  const std::function<void(entity_cell&)> visit_locked = [&](const entity_cell& cell) {
    const std::lock_guard hold(cell.lock);
    if (cell.exists()) visit(cell);
  };
  for (std::uint32_t slice = 0; slice < slices; ++slice)
    directory_.for_each(slice, slices, visit_locked);
}

[[gnu::noinline]] bool local_keys::router_needs_messages() const {
  const caf::actor router = deps_.runners->parts().router->get();
  return !router || needs_messages(router);
}

[[gnu::noinline]] void local_keys::offer_ready_keys(bool needs_lane, bool has_calls) {
  if (closure()) return drop_ready_keys();
  if (scheduler_->shared().size() == 0) return;
  if (needs_permits()) return permits_.request_for_ready_keys();
  if (needs_lane && scheduler_->offer_keys()) return;
  if (has_calls && !has_waiting_calls_.load(std::memory_order_relaxed) &&
      !has_waiting_calls_.exchange(true))
    ring_by(now() + max_wait_for_lane);
}

lane* local_keys::lane_at(loop& runner) {
  std::shared_ptr<const lane_setup> latest = scheduler_->setup_of(scheduler_->slot(runner.index()));
  if (!latest) return nullptr;
  std::shared_ptr<lane>& own = lanes_[runner.index()];
  if (!own || own->setup() != latest.get())
    own = std::make_shared<lane>(*this, runner, std::move(latest), nullptr);
  return own.get();
}

void local_keys::drop_ready_keys() {
  const std::shared_ptr<local_keys> alive = shared_from_this();
  for (const ready_queue queue : {ready_queue::calls, ready_queue::sends}) {
    for (ready_key key; (key = scheduler_->take_shared(queue)).cell != nullptr;) {
      if (!key_turns::claim(key)) continue;
      cell_lock hold(key.cell->lock, std::adopt_lock);
      key_effects effects;  // `close` may not have reached it yet.
      key.cell->phase = key_phase::ready;
      turns_.clear(*key.cell, closure_, effects);
      hold.unlock();
      turns_.apply(*key.cell, effects);
    }
  }
}

void local_keys::route_waiting_calls(time_point time) {
  std::vector<std::shared_ptr<entity_cell>> cells;
  scheduler_->for_each_key_with_calls(
      [&](entity_cell& cell) { cells.push_back(cell.shared_from_this()); });
  bool has_younger = false;
  for (const std::shared_ptr<entity_cell>& cell : cells) {
    if (permits_.take_ready_call(*cell, nullptr, time - max_wait_for_lane)) continue;
    const std::lock_guard hold(cell->lock);
    has_younger |= cell->phase == key_phase::ready && cell->mailbox.first() != nullptr &&
                   cell->mailbox.first()->is_call();
  }
  if (has_younger) has_waiting_calls_ = true;
}

void local_keys::attach(const caf::actor& alarm) {
  alarm_.set(alarm);
  if (alarm) return void(obstacles_ &= static_cast<std::uint8_t>(~no_alarm));
  obstacles_ |= no_alarm;
  review_turns(time_point::max());
}

[[gnu::noinline]] void local_keys::plan_review() {
  activity().add();
  const time_point due = now() + (2 * max_unrecorded_time);
  next_review_ = due;
  if (is_review_planned_.exchange(true)) return activity().remove();
  obstacles_ >= no_alarm ? review_turns(time_point::max()) : ring_by(due);
}

// A turn that lacks a record after the flag was cleared is found here, or its lane sets the flag again.
void local_keys::review_turns(time_point time) {
  if (!is_review_planned_.exchange(false)) return;
  if (scheduler_->turns().review(time)) plan_review();
  activity().remove();
}

bool local_keys::lower_next_tick(time_point due) noexcept {
  time_point next = next_tick_;
  while (due < next) {
    if (next_tick_.compare_exchange_weak(next, due)) return true;
  }
  return false;
}

[[gnu::noinline]] void local_keys::wake_alarm(time_point due) {
  if (!lower_next_tick(due)) return;
  const auto permit = host->enter_nested();
  if (const caf::actor actor = permit ? alarm_.get() : nullptr)
    wake(*caf::actor_cast<caf::abstract_actor*>(actor));
}

// What becomes due meanwhile needs no wake-up, until the schedules are read at the end.
time_point local_keys::tick() {
  next_tick_ = time_point::min();
  const time_point time = now();
  std::ignore = requests_.end_overdue(time, {errc::deadline_exceeded, {}});
  for (key_request* const request : permits_.take_paused(time)) {
    request->start = time;
    requests_.route(*request);
  }
  for (const std::shared_ptr<entity_cell>& cell : lifecycle_.take_due(time)) {
    key_effects effects;
    cell_lock hold(cell->lock);
    if (cell->alarm) cell->alarm->due = time_point::max();
    if (cell->phase == key_phase::parked) key_supervisor::park(*cell, effects);
    const bool may_expire = cell->is_alive || key_watches::mark_of(*cell) != nullptr;
    if ((!cell->is_busy() && may_expire) || lifecycle_.ends_late_borrow(*cell, time, effects))
      turns_.advance(*cell, effects);
    hold.unlock();
    turns_.apply(*cell, effects);
  }
  scheduler_->turns().ring(time);
  if (time >= next_review_.load()) review_turns(time - max_unrecorded_time);
  if (has_waiting_calls_.exchange(false)) route_waiting_calls(time);
  next_tick_ = time_point::max();
  const time_point for_calls = has_waiting_calls_ ? time + max_wait_for_lane : time_point::max();
  const time_point for_turns = is_review_planned_ ? next_review_.load() : time_point::max();
  std::ignore = lower_next_tick(
      std::min({for_calls, for_turns, requests_.next_deadline(), permits_.next_due(),
                lifecycle_.next_alarm(), scheduler_->turns().next_due()}));
  return next_tick_;
}

void local_keys::clear(const error& reason,
                       const std::function<void(std::function<void()>)>& finish) {
  using cleared_key = std::pair<std::shared_ptr<entity_cell>, key_effects>;
  const auto cleared = std::make_shared<std::deque<cleared_key>>();
  directory_.for_each([&](entity_cell& cell) {
    auto& [kept, effects] = cleared->emplace_back(cell.shared_from_this(), key_effects());
    const std::lock_guard hold(cell.lock);
    turns_.clear(cell, reason, effects);
  });
  finish([self = shared_from_this(), cleared, paused = permits_.take_paused(time_point::max())] {
    for (; !cleared->empty(); cleared->pop_front())
      self->turns_.apply(*cleared->front().first, cleared->front().second);
    self->end_paused(paused);
  });
}

void local_keys::end_paused(const std::vector<key_request*>& paused) {
  for (key_request* const request : paused) requests_.finish(*request, lost_key());
}

void local_keys::close() {
  bool is_first = false;
  std::call_once(closing_, [&] {
    is_first = true;
    closure_ = {errc::unavailable, concat({"the service '", deps_.path, "' does not run"})};
    if (const auto permit = host->enter(); !permit) closure_ = permit.error();
  });
  if (!is_first) return;
  alarm_.set(nullptr);
  gate_.set(nullptr);
  obstacles_ |= closed;
  is_restricted_ = true;
  if (const std::size_t alive = lifecycle_.alive(); alive > 0 && setup().cluster)
    log.warn("keys_dropped", {{"service", name()}, {"keys", std::to_string(alive)}});
  steps_.close();
  review_turns(time_point::max());
  directory_.for_each([this](entity_cell& cell) {
    key_effects effects;
    cell_lock hold(cell.lock);
    turns_.clear(cell, closure_, effects);
    hold.unlock();
    turns_.apply(cell, effects);
  });
  end_paused(permits_.take_paused(time_point::max()));
  offer_ready_keys(false, false);
}

}  // namespace troupe::detail
