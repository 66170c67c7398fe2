#include "actors/pipelines/flow.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::pipelines {
namespace {

// A ticket has the index of its piece in the low half, and above it the number of the call and this bit.
constexpr std::uint64_t open_bit = std::uint64_t{1} << 63U;

}  // namespace

flow::flow(std::uint32_t max_items, const std::vector<stage_rules>& stages,
           duration max_dead_letter_time, std::uint32_t max_parked)
    : max_items_(max_items),
      max_parked_(max_parked),
      has_order_(std::ranges::any_of(stages, &stage_rules::is_ordered)) {
  for (const stage_rules& rules : stages) stages_.push_back({rules});
  stages_.push_back({{.max_open_time = max_dead_letter_time}});
}

[[gnu::flatten]] std::uint32_t flow::admit(flow_value value, const std::string& key,
                                           time_point deadline) {
  if (credit() == 0) throw std::logic_error("the source gave more items than it had credit for");
  if (free_items_.empty()) {
    free_items_.push_back(static_cast<std::uint32_t>(items_.size()));
    items_.emplace_back();
  }
  const std::uint32_t item = free_items_.back();
  free_items_.pop_back();
  ++under_way_;
  if (!key.empty() && (has_order_ || max_parked_ > 0)) {
    auto& entry = *keys_.try_emplace(key).first;
    if (entry.second.items++ == 0 && has_order_) entry.second.lanes.resize(stages_.size());
    if (entry.second.is_blocked) ++parked_;
    items_[item].key = &entry;
  }
  items_[item].deadline = deadline;
  enter(0, item, 0).value = std::move(value);
  return item;
}

void flow::advance(time_point now) {
  const duration elapsed =
      std::exchange(has_advanced_, true) ? std::max(duration{0}, now - now_) : duration{0};
  now_ = now;
  calling_stages_ = stages_.size();
  const auto has_queue = [](const stage_state& stage) { return stage.counts.waiting > 0; };
  stall_balance_ += credit() == 0 || std::ranges::any_of(stages_, has_queue) ? elapsed : -elapsed;
  const double seconds = std::chrono::duration<double>(elapsed).count();
  for (std::size_t stage = 0; stage < stages_.size(); ++stage) {
    std::size_t culprit = stage;
    while (const auto blocker = blocker_of(culprit, 0)) culprit = *blocker;
    stage_counts& counts = stages_[stage].counts;
    counts.held_seconds += seconds * static_cast<double>(counts.open);
    stages_[culprit].counts.held_seconds += seconds * static_cast<double>(counts.waiting);
  }
  for (; !pauses_.empty() && pauses_.top().time <= now; pauses_.pop()) {
    const std::uint32_t index = pauses_.top().piece;
    stage_state& stage = stages_[pieces_[index].stage];
    push(pieces_[index].past.is_suspect ? stage.suspects : stage.ready, index);
  }
}

time_point flow::next_due() const {
  if (under_way_ == 0) return time_point::max();
  time_point due = pauses_.empty() ? next_overdue_ : std::min(next_overdue_, pauses_.top().time);
  for (const stage_state& stage : stages_) {
    if (stage.suspects_rest_until > now_) due = std::min(due, stage.suspects_rest_until);
  }
  return due;
}

[[gnu::flatten]] std::optional<flow_call> flow::next_call() {
  while (calling_stages_ > 0) {
    piece_queue* const queue = next_queue(calling_stages_ - 1);
    if (queue == nullptr) {
      --calling_stages_;
      continue;
    }
    const std::uint32_t index = pop(*queue);
    if (failing_keys_ > 0 && yield_reserve(index)) continue;
    stage_counts& counts = stages_[pieces_[index].stage].counts;
    --counts.waiting;
    ++counts.open;
    if (!is_too_late(pieces_[index])) return open(index);
    expire(index);
  }
  return std::nullopt;
}

flow::piece_queue* flow::next_queue(std::size_t index) {
  stage_state& stage = stages_[index];
  const bool has_suspect = stage.suspects.first != none && now_ >= stage.suspects_rest_until;
  piece_queue& queue = has_suspect ? stage.suspects : stage.ready;
  const std::uint32_t limit = has_suspect || stage.has_called_suspect ? 1 : stage.limit.value();
  if (queue.first == none || stage.counts.open >= limit) return nullptr;
  // With fewer pieces, of which one waits here, no other stage is full.
  return pieces_.size() > max_items_ && blocker_of(index, open_reserve()) ? nullptr : &queue;
}

flow_call flow::open(std::uint32_t index) {
  piece& next = pieces_[index];
  stage_state& stage = stages_[next.stage];
  const bool is_repeated = next.past.has_run && counts_as_repeated(next);
  next.call = stage.last_call = ++calls_;
  next.ticket = open_bit | next.call << 32U | index;
  next.start = now_;
  next.position = static_cast<std::uint32_t>(stage.counts.open);
  stage.has_called_suspect = next.past.is_suspect;
  if (stage.rules.max_open_time > duration{0})
    next_overdue_ = std::min(next_overdue_, now_ + stage.rules.max_open_time);
  return {.ticket = next.ticket,
          .stage = next.stage,
          .item = next.item,
          .value = next.value,
          .failure = next.failure.get(),
          .goes_alone = next.past.goes_alone,
          .is_repeated = is_repeated};
}

std::string flow::name_of(std::uint64_t ticket) const {
  const piece& member = pieces_[piece_of(ticket)];
  return std::to_string(member.path) + '.' + std::to_string(member.past.renewals);
}

[[gnu::flatten]] void flow::complete(std::uint64_t ticket, std::span<flow_value> outputs) {
  const std::uint32_t index = piece_of(ticket);
  piece& ended = pieces_[index];
  stage_state& stage = stages_[ended.stage];
  ++stage.counts.completed;
  stage.last_answered = std::max(stage.last_answered, ended.call);
  stage.limit.record_success(ended.position, now_ - ended.start);
  if (outputs.empty()) return leave(index);
  // The piece goes on as its first output.
  --stage.counts.open;
  free_lane(ended);
  ended.value = std::move(outputs.front());
  ended.ticket = 0;
  if (ended.past.failing_since) forget_failures(ended);
  line_up(index, ended.stage + 1);
  if (outputs.size() > 1) add_siblings(index, outputs);
}

[[gnu::noinline]] void flow::add_siblings(std::uint32_t index, std::span<flow_value> outputs) {
  const std::uint64_t calls =
      std::min(stages_[pieces_[index].stage - 1].rules.concurrent, max_items_);
  max_burst_ = std::max(max_burst_, calls * outputs.size());
  for (std::size_t output = 1; output < outputs.size(); ++output) {
    const piece& first = pieces_[index];
    enter(first.stage, first.item, mix(mix(first.path, first.stage), output)).value =
        std::move(outputs[output]);
  }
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
  for (stage_state& stage : stages_) {
    sift(stage.ready, true);
    sift(stage.suspects, true);
  }
  sift(held_, true);
  for (auto rest = std::exchange(pauses_, {}); !rest.empty(); rest.pop()) {
    if (!discards(rest.top().piece, true)) pauses_.push(rest.top());
  }
}

bool flow::is_too_late(const piece& member) const {
  return now_ >= items_[member.item].deadline && !member.failure;
}

std::vector<std::uint32_t> flow::take_finished() {
  for (const std::uint32_t item : finished_) {
    auto* const key = std::exchange(items_[item].key, nullptr);
    if (key != nullptr && key->second.is_blocked && key->second.items > 1) --parked_;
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
    stage.counts = {.waiting = stage.counts.waiting,
                    .open = stage.counts.open,
                    .stuck = stage.counts.stuck,
                    .stuck_on = stage.counts.stuck_on};
  }
  for (std::uint32_t index = held_.first; index != none; index = pieces_[index].next) ++report.held;
  if (std::exchange(stall_balance_, {}) > duration{0} && under_way_ > 0) {
    const auto slowest = std::ranges::max_element(report.stages, {}, &stage_counts::held_seconds);
    report.bottleneck = static_cast<std::size_t>(slowest - report.stages.begin());
  }
  return report;
}

flow::piece& flow::enter(std::size_t stage, std::uint32_t item, std::uint64_t path) {
  if (free_pieces_.first == none) {
    pieces_.emplace_back();
    push(free_pieces_, static_cast<std::uint32_t>(pieces_.size() - 1));
  }
  const std::uint32_t index = pop(free_pieces_);
  piece& added = pieces_[index];
  added.item = item;
  added.path = path;
  ++items_[item].pieces;
  line_up(index, stage);
  return added;
}

void flow::line_up(std::uint32_t index, std::size_t stage) {
  pieces_[index].stage = stage;
  ++stages_[stage].counts.waiting;
  lane* const of_key = lane_of(pieces_[index]);
  const bool is_behind = of_key != nullptr && std::exchange(of_key->is_busy, true);
  push(is_behind ? of_key->behind : stages_[stage].ready, index);
  calling_stages_ = stages_.size();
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
  piece& member = pieces_[index];
  if (--items_[member.item].pieces == 0) finished_.push_back(member.item);
  member.value.reset();
  member.failure.reset();
  member.ticket = 0;
  if (member.past.failing_since) forget_failures(member);
  calling_stages_ = stages_.size();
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
  if (!has_order_) return nullptr;
  auto* const key = items_[member.item].key;
  const std::size_t stage = member.failure ? member.failure->stage : member.stage;
  if (key == nullptr || !stages_[stage].rules.is_ordered) return nullptr;
  return &key->second.lanes[stage];
}

[[gnu::noinline]] std::optional<std::size_t> flow::blocker_of(std::size_t stage,
                                                              std::uint64_t reserve) const {
  const auto is_full = [&](const stage_state& later) {
    return later.counts.waiting + later.counts.open >= room() + reserve;
  };
  if (&stages_[stage] == &stages_.back()) return std::nullopt;
  if (is_full(stages_[stage + 1])) return stage + 1;
  if (is_full(stages_.back())) return stages_.size() - 1;
  return std::nullopt;
}

[[gnu::noinline]] bool flow::yield_reserve(std::uint32_t index) {
  const piece& next = pieces_[index];
  const item_state& item = items_[next.item];
  const bool is_parked =
      item.key != nullptr && item.key->second.failing_pieces > 0 && !next.past.failing_since;
  if (!is_parked || is_too_late(next) || !blocker_of(next.stage, 0)) return false;
  pauses_.push({std::min(now_ + std::chrono::seconds(1), item.deadline), ++pause_count_, index});
  return true;
}

}  // namespace troupe::pipelines
