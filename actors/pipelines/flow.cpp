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

}  // namespace

flow::flow(std::uint32_t max_items, const std::vector<stage_rules>& stages)
    : max_items_(max_items), has_order_(std::ranges::any_of(stages, &stage_rules::is_ordered)) {
  for (const stage_rules& rules : stages) stages_.push_back({rules});
  stages_.push_back({stage_rules()});
}

std::uint32_t flow::admit(flow_value value, const std::string& key) {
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
  enter({.value = std::move(value), .item = item});
  return item;
}

void flow::advance(time_point now) {
  const duration elapsed = std::max(duration{0}, now - now_.value_or(now));
  now_ = now;
  stall_balance_ += credit() == 0 ? elapsed : -elapsed;
  const double seconds = std::chrono::duration<double>(elapsed).count();
  for (std::size_t stage = 0; stage < stages_.size(); ++stage) {
    std::size_t culprit = stage;
    while (const auto blocker = blocker_of(culprit)) culprit = *blocker;
    stage_counts& counts = stages_[stage].counts;
    counts.held_seconds += seconds * static_cast<double>(counts.open);
    stages_[culprit].counts.held_seconds += seconds * static_cast<double>(counts.waiting);
  }
  for (; next_due() <= now; pauses_.pop()) {
    const std::uint32_t index = pauses_.top().second;
    push(stages_[pieces_[index].stage].ready, index);
  }
}

time_point flow::next_due() const {
  return pauses_.empty() ? time_point::max() : pauses_.top().first;
}

std::optional<flow_call> flow::next_call() {
  for (std::size_t stage = stages_.size(); stage-- > 0;) {
    auto& [rules, ready, counts] = stages_[stage];
    if (ready.first == none || counts.open >= rules.concurrent || blocker_of(stage)) continue;
    const std::uint32_t index = pop(ready);
    piece& next = pieces_[index];
    next.ticket = open_bit | std::uint64_t{++calls_} << 32U | index;
    --counts.waiting;
    ++counts.open;
    return flow_call{.ticket = next.ticket,
                     .stage = stage,
                     .item = next.item,
                     .value = next.value,
                     .failure = next.failure};
  }
  return std::nullopt;
}

std::optional<std::size_t> flow::stage_of(std::uint64_t ticket) const {
  const std::uint32_t index = piece_of(ticket);
  if (ticket == 0 || index >= pieces_.size() || pieces_[index].ticket != ticket)
    return std::nullopt;
  return pieces_[index].stage;
}

void flow::complete(std::uint64_t ticket, std::span<flow_value> outputs) {
  const std::size_t stage = stage_of(ticket).value();
  const std::uint32_t item = pieces_[piece_of(ticket)].item;
  ++stages_[stage].counts.completed;
  for (flow_value& output : outputs)
    enter({.value = std::move(output), .stage = stage + 1, .item = item});
  leave(piece_of(ticket));
}

void flow::fail(std::uint64_t ticket, const error& reason) {
  const std::size_t stage = stage_of(ticket).value();
  const std::size_t dead_letters = stages_.size() - 1;
  auto& [rules, ready, counts] = stages_[stage];
  piece& failed = pieces_[piece_of(ticket)];
  if (counts_as_failure(reason.code, rules)) ++failed.failures;
  const bool is_exhausted = rules.attempts > 0 && failed.failures >= rules.attempts;
  if (stage != dead_letters && (is_exhausted || !deserves_another_attempt(reason.code))) {
    ++counts.failed;
    auto failure = std::make_shared<piece_failure>(piece_failure{stage, reason, failed.failures});
    enter({.failure = std::move(failure), .stage = dead_letters, .item = failed.item});
    return leave(piece_of(ticket));
  }
  failed.ticket = 0;
  failed.pause = std::min(std::max(2 * failed.pause, rules.pause), rules.max_pause);
  const duration wanted = std::min<duration>(reason.retry_after, std::chrono::minutes(1));
  pauses_.emplace(now_.value_or(time_point()) + std::max(failed.pause, wanted), piece_of(ticket));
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

void flow::enter(piece added) {
  if (free_pieces_.first == none) {
    pieces_.emplace_back();
    push(free_pieces_, static_cast<std::uint32_t>(pieces_.size() - 1));
  }
  const std::uint32_t index = pop(free_pieces_);
  stage_state& stage = stages_[added.stage];
  ++stage.counts.waiting;
  ++items_[added.item].pieces;
  lane* const of_key = lane_of(added);
  pieces_[index] = std::move(added);
  const bool is_behind = of_key != nullptr && std::exchange(of_key->is_busy, true);
  push(is_behind ? of_key->behind : stage.ready, index);
}

void flow::leave(std::uint32_t index) {
  const piece left = std::exchange(pieces_[index], {});
  push(free_pieces_, index);
  stage_state& stage = stages_[left.stage];
  --stage.counts.open;
  if (lane* const of_key = lane_of(left)) {
    of_key->is_busy = of_key->behind.first != none;
    if (of_key->is_busy) push(stage.ready, pop(of_key->behind));
  }
  if (--items_[left.item].pieces == 0) finished_.push_back(left.item);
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
  if (key == nullptr || !stages_[member.stage].rules.is_ordered) return nullptr;
  return &key->second.lanes[member.stage];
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
