#include "actors/pipelines/flow.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::pipelines {
namespace {

// A ticket has the index of its piece in the low half, and above it the number of the call and this bit.
constexpr std::uint64_t open_bit = std::uint64_t{1} << 63U;

std::uint32_t piece_of(std::uint64_t ticket) { return static_cast<std::uint32_t>(ticket); }

bool counts_as_failure(errc code, const stage_rules& rules) {
  if (code == errc::stopping) return false;
  return rules.counts_rejections ||
         (code != errc::overloaded && code != errc::rate_limited && code != errc::unavailable);
}

// After `fenced`, another owner of the lease can take the item.
bool deserves_another_attempt(errc code) { return is_retryable(code) || code == errc::fenced; }

error missed_deadline() { return {errc::deadline_exceeded, "the deadline of the item has passed"}; }

}  // namespace

flow::flow(std::uint32_t max_items, const std::vector<stage_rules>& stages,
           duration max_dead_letter_time)
    : max_items_(max_items), has_order_(std::ranges::any_of(stages, &stage_rules::is_ordered)) {
  for (const stage_rules& rules : stages) stages_.push_back({rules});
  stages_.push_back({{.max_open_time = max_dead_letter_time}});
}

std::uint32_t flow::admit(flow_value value, const std::string& key, time_point deadline) {
  if (credit() == 0) throw std::logic_error("the source gave more items than it had credit for");
  if (free_items_.empty()) {
    free_items_.push_back(static_cast<std::uint32_t>(items_.size()));
    items_.emplace_back();
  }
  const std::uint32_t item = free_items_.back();
  free_items_.pop_back();
  ++under_way_;
  if (has_order_ && !key.empty()) {
    auto& entry = *keys_.try_emplace(key).first;
    if (entry.second.items++ == 0) entry.second.lanes.resize(stages_.size());
    items_[item].key = &entry;
  }
  items_[item].deadline = deadline;
  enter(0, item).value = std::move(value);
  return item;
}

void flow::advance(time_point now) {
  const duration elapsed = std::max(duration{0}, now - now_.value_or(now));
  now_ = now;
  const auto has_queue = [](const stage_state& stage) { return stage.counts.waiting > 0; };
  stall_balance_ += credit() == 0 || std::ranges::any_of(stages_, has_queue) ? elapsed : -elapsed;
  const double seconds = std::chrono::duration<double>(elapsed).count();
  for (std::size_t stage = 0; stage < stages_.size(); ++stage) {
    std::size_t culprit = stage;
    while (const auto blocker = blocker_of(culprit)) culprit = *blocker;
    stage_counts& counts = stages_[stage].counts;
    counts.held_seconds += seconds * static_cast<double>(counts.open);
    stages_[culprit].counts.held_seconds += seconds * static_cast<double>(counts.waiting);
  }
  for (; !pauses_.empty() && pauses_.top().time <= now; pauses_.pop()) {
    const std::uint32_t index = pauses_.top().piece;
    push(stages_[pieces_[index].stage].ready, index);
  }
}

void flow::fail_overdue() {
  if (now() < next_overdue_) return;
  next_overdue_ = time_point::max();
  for (std::size_t index = pieces_.size(); index-- > 0;) {  // `fail` may add pieces.
    const piece& member = pieces_[index];
    if (member.ticket == 0) continue;
    if (member.overdue > now()) {
      next_overdue_ = std::min(next_overdue_, member.overdue);
    } else {
      fail(member.ticket,
           {errc::deadline_exceeded, "no receipt within the write_deadline of the sink"});
    }
  }
}

time_point flow::next_due() const {
  if (under_way_ == 0) return time_point::max();
  return pauses_.empty() ? next_overdue_ : std::min(next_overdue_, pauses_.top().time);
}

std::optional<flow_call> flow::next_call() {
  while (const std::optional<std::uint32_t> index = open_next()) {
    piece& next = pieces_[*index];
    if (is_too_late(next)) {
      give_up(*index, missed_deadline());
      continue;
    }
    if (const duration limit = stages_[next.stage].rules.max_open_time; limit > duration{0}) {
      next.overdue = now() + limit;
      next_overdue_ = std::min(next_overdue_, next.overdue);
    }
    return flow_call{.ticket = next.ticket,
                     .stage = next.stage,
                     .item = next.item,
                     .value = next.value,
                     .failure = next.failure,
                     .goes_alone = next.goes_alone};
  }
  return std::nullopt;
}

std::optional<std::uint32_t> flow::open_next() {
  for (std::size_t stage = stages_.size(); stage-- > 0;) {
    auto& [rules, ready, counts] = stages_[stage];
    if (ready.first == none || counts.open >= rules.concurrent || blocker_of(stage)) continue;
    const std::uint32_t index = pop(ready);
    pieces_[index].ticket = open_bit | std::uint64_t{++calls_} << 32U | index;
    --counts.waiting;
    ++counts.open;
    return index;
  }
  return std::nullopt;
}

std::optional<std::size_t> flow::stage_of(std::uint64_t ticket) const {
  const std::uint32_t index = piece_of(ticket);
  if (ticket == 0 || index >= pieces_.size() || pieces_[index].ticket != ticket)
    return std::nullopt;
  return pieces_[index].stage;
}

std::uint32_t flow::item_of(std::uint64_t ticket) const { return pieces_[piece_of(ticket)].item; }

void flow::complete(std::uint64_t ticket, std::span<flow_value> outputs) {
  const std::size_t stage = stage_of(ticket).value();
  const std::uint32_t item = item_of(ticket);
  ++stages_[stage].counts.completed;
  for (flow_value& output : outputs) enter(stage + 1, item).value = std::move(output);
  leave(piece_of(ticket));
}

void flow::fail(std::uint64_t ticket, const error& reason) {
  const stage_rules& rules = stages_[stage_of(ticket).value()].rules;
  const std::uint32_t index = piece_of(ticket);
  piece& failed = pieces_[index];
  if (counts_as_failure(reason.code, rules)) ++failed.failures;
  const bool is_exhausted = rules.attempts > 0 && failed.failures >= rules.attempts;
  if (!failed.failure && (is_exhausted || !deserves_another_attempt(reason.code)))
    return give_up(index, reason);
  if (is_too_late(failed)) return give_up(index, missed_deadline());
  pause(index, reason.retry_after);
}

void flow::fail_in_group(std::uint64_t ticket, const error& reason) {
  if (!counts_as_failure(reason.code, stages_[stage_of(ticket).value()].rules))
    return fail(ticket, reason);
  pieces_[piece_of(ticket)].goes_alone = true;
  pause(piece_of(ticket), reason.retry_after);
}

void flow::discard(std::uint64_t ticket) { leave(piece_of(ticket)); }

void flow::discard_waiting(const std::function<bool(std::uint32_t item)>& is_unwanted) {
  const auto discards = [&](std::uint32_t index, bool has_lane) {
    if (!is_unwanted(pieces_[index].item)) return false;
    --stages_[pieces_[index].stage].counts.waiting;
    if (has_lane) free_lane(pieces_[index]);
    release(index);
    return true;
  };
  const auto sift = [&](piece_queue& queue, bool has_lane) {
    for (piece_queue rest = std::exchange(queue, {}); rest.first != none;) {
      if (const std::uint32_t index = pop(rest); !discards(index, has_lane)) push(queue, index);
    }
  };
  const auto sift_lane = [&](lane& of_key) { sift(of_key.behind, false); };
  for (auto& [key, state] : keys_) std::ranges::for_each(state.lanes, sift_lane);
  for (stage_state& stage : stages_) sift(stage.ready, true);
  for (auto rest = std::exchange(pauses_, {}); !rest.empty(); rest.pop()) {
    if (!discards(rest.top().piece, true)) pauses_.push(rest.top());
  }
}

bool flow::is_too_late(const piece& member) const {
  return !member.failure && now() >= items_[member.item].deadline;
}

void flow::give_up(std::uint32_t index, const error& reason) {
  const piece& failed = pieces_[index];
  ++stages_[failed.stage].counts.failed;
  auto failure =
      std::make_shared<piece_failure>(piece_failure{failed.stage, reason, failed.failures});
  enter(stages_.size() - 1, failed.item).failure = std::move(failure);
  --stages_[pieces_[index].stage].counts.open;
  release(index);
}

void flow::pause(std::uint32_t index, duration min_pause) {
  piece& failed = pieces_[index];
  auto& [rules, ready, counts] = stages_[failed.stage];
  failed.ticket = 0;
  failed.pause = std::min(std::max(2 * failed.pause, rules.pause), rules.max_pause);
  const time_point end =
      now() + std::max(failed.pause, std::min<duration>(min_pause, std::chrono::minutes(1)));
  pauses_.push(
      {failed.failure ? end : std::min(end, items_[failed.item].deadline), ++pause_count_, index});
  --counts.open;
  ++counts.waiting;
  ++counts.retries;
}

std::vector<std::uint32_t> flow::take_finished() {
  for (const std::uint32_t item : finished_) {
    auto* const key = std::exchange(items_[item].key, nullptr);
    if (key != nullptr && --key->second.items == 0) keys_.erase(keys_.find(key->first));
    free_items_.push_back(item);
    --under_way_;
  }
  return std::exchange(finished_, {});
}

flow_report flow::take_report() {
  flow_report report;
  for (stage_state& stage : stages_) {
    report.stages.push_back(stage.counts);
    stage.counts = {.waiting = stage.counts.waiting, .open = stage.counts.open};
  }
  if (std::exchange(stall_balance_, {}) > duration{0} && under_way_ > 0) {
    const auto slowest = std::ranges::max_element(report.stages, {}, &stage_counts::held_seconds);
    report.bottleneck = static_cast<std::size_t>(slowest - report.stages.begin());
  }
  return report;
}

flow::piece& flow::enter(std::size_t stage, std::uint32_t item) {
  if (free_pieces_.first == none) {
    pieces_.emplace_back();
    push(free_pieces_, static_cast<std::uint32_t>(pieces_.size() - 1));
  }
  const std::uint32_t index = pop(free_pieces_);
  piece& added = pieces_[index];
  added.stage = stage;
  added.item = item;
  ++stages_[stage].counts.waiting;
  ++items_[item].pieces;
  lane* const of_key = lane_of(added);
  const bool is_behind = of_key != nullptr && std::exchange(of_key->is_busy, true);
  push(is_behind ? of_key->behind : stages_[stage].ready, index);
  return added;
}

void flow::leave(std::uint32_t index) {
  --stages_[pieces_[index].stage].counts.open;
  free_lane(pieces_[index]);
  release(index);
}

void flow::free_lane(const piece& member) {
  lane* const of_key = lane_of(member);
  if (of_key == nullptr) return;
  of_key->is_busy = of_key->behind.first != none;
  if (!of_key->is_busy) return;
  const std::uint32_t next = pop(of_key->behind);
  push(stages_[pieces_[next].stage].ready, next);
}

void flow::release(std::uint32_t index) {
  const std::uint32_t item = pieces_[index].item;
  if (--items_[item].pieces == 0) finished_.push_back(item);
  pieces_[index] = {};
  push(free_pieces_, index);
}

void flow::push(piece_queue& queue, std::uint32_t index) {
  pieces_[index].next = none;
  (queue.first == none ? queue.first : pieces_[queue.last].next) = index;
  queue.last = index;
}

std::uint32_t flow::pop(piece_queue& queue) {
  return std::exchange(queue.first, pieces_[queue.first].next);
}

flow::lane* flow::lane_of(const piece& member) {
  auto* const key = items_[member.item].key;
  const std::size_t stage = member.failure ? member.failure->stage : member.stage;
  if (key == nullptr || !stages_[stage].rules.is_ordered) return nullptr;
  return &key->second.lanes[stage];
}

std::optional<std::size_t> flow::blocker_of(std::size_t stage) const {
  const std::size_t dead_letters = stages_.size() - 1;
  if (stage == dead_letters) return std::nullopt;
  for (const std::size_t later : {stage + 1, dead_letters}) {
    const stage_counts& counts = stages_[later].counts;
    if (counts.waiting + counts.open >= max_items_) return later;
  }
  return std::nullopt;
}

}  // namespace troupe::pipelines
