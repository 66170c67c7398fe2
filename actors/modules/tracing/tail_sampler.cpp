#include "actors/modules/tracing/tail_sampler.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::tracing {
namespace {

constexpr std::size_t bytes_of_wish = 160;
constexpr duration min_slow = std::chrono::milliseconds(1);

bool crosses_nodes(const span& each) {
  return each.parent_at == parent_place::member || each.source->role == span_role::hop;
}

// The end of a span with a foreign parent says nothing: that system may have sent further requests.
bool is_root(const span& each) { return each.parent_at == parent_place::none; }

/// The traces whose root has just ended. Most spans meet only this table, so it allocates once.
class ended_traces {
 public:
  explicit ended_traces(const std::vector<span>& batch)
      : slots_(std::bit_ceil(2 * batch.size() + 1)) {
    for (const span& each : batch) {
      if (!is_root(each)) continue;
      slot_of(each).key = key_of(each);
      has_any_ = true;
    }
  }

  [[nodiscard]] bool has_any() const { return has_any_; }
  template <class Spans>
  void spare_those_that_cross_nodes(const Spans& spans) {
    for (const span& each : spans) {
      if (crosses_nodes(each) && contains(each)) slot_of(each).is_spared = true;
    }
  }
  [[nodiscard]] bool contains(const span& each) {
    const slot& found = slot_of(each);
    return found.key != 0 && !found.is_spared;
  }

 private:
  struct slot {
    std::uint64_t key = 0;
    bool is_spared = false;
  };

  static std::uint64_t key_of(const span& each) { return trace_hash{}(each.trace) | 1U; }
  slot& slot_of(const span& each) {
    const std::uint64_t key = key_of(each);
    for (std::size_t index = key / 2;; ++index) {
      slot& candidate = slots_[index & (slots_.size() - 1)];
      if (candidate.key == key || candidate.key == 0) return candidate;
    }
  }

  std::vector<slot> slots_;
  bool has_any_ = false;
};

}  // namespace

void tail_sampler::duration_history::add(duration elapsed) {
  constexpr std::uint32_t period = 64;
  constexpr std::uint32_t memory = 1U << 16U;
  const double bucket = 3 * std::log2(static_cast<float>(elapsed.count()) + 1);
  ++counts.at(std::min(counts.size() - 1, static_cast<std::size_t>(bucket)));
  if (++total % period != 0) return;
  std::uint32_t sum = 0;
  for (std::uint32_t& count : counts) sum += count = total % memory == 0 ? count / 2 : count;
  std::size_t index = 0;
  for (std::uint32_t below = 0; below < sum - sum / 10; ++index) below += counts.at(index);
  slow = std::max(min_slow, duration(std::llround(2 * std::exp2(static_cast<double>(index) / 3))));
}

void tail_sampler::find_interesting(const std::vector<span>& batch, duration now) {
  std::vector<trace_id> failed;
  std::vector<trace_id> slow;
  for (const span& each : batch) {
    if (!each.trace.position.awaits_end) continue;
    if (each.has_failed()) {
      failed.push_back(each.trace);
    } else if (each.parent_at != parent_place::node) {
      duration_history& history = histories_[each.source];
      if (each.elapsed() > std::min(history.slow, rules_.slow)) slow.push_back(each.trace);
      history.add(each.elapsed());
    }
  }
  want_some(std::move(failed), failed_, now);
  want_some(std::move(slow), slow_, now);
}

void tail_sampler::want_some(std::vector<trace_id> traces, recent_counts& recent, duration now) {
  std::ranges::sort(traces);
  traces.erase(std::unique(traces.begin(), traces.end()), traces.end());
  std::erase_if(traces, [&](const trace_id& id) { return wanted_.contains(id); });
  while (!recent.empty() && std::chrono::abs(now - recent.front().first) >= std::chrono::seconds(1))
    recent.pop_front();
  if (traces.empty()) return;
  recent.emplace_back(now, traces.size());
  double rate = 0;
  for (const auto& [time, count] : recent) rate += static_cast<double>(count);
  const auto probability = static_cast<float>(std::min(1.0, rules_.max_rate / rate));
  for (const trace_id& id : traces) {
    if (randomness_of(id) <= probability) {
      want({id, probability}, false, now);
    } else if (!id.position.is_sampled) {
      ++dropped_.traces_over_rate;
    }
  }
}

void tail_sampler::want(const kept_trace& trace, bool is_announced, duration now) {
  const auto [known, is_new] = wanted_.try_emplace(trace.id, wish{trace.probability, is_announced});
  known->second.probability = std::max(known->second.probability, trace.probability);
  if (!is_new) return;
  wanted_since_.emplace_back(now, trace.id);
  ++verdicts_;
}

void tail_sampler::update_probability(span& kept) const {
  float& probability = kept.trace.position.probability;
  if (const auto found = wanted_.find(kept.trace); found != wanted_.end())
    probability = std::max(probability, found->second.probability);
}

// Returns whether it has taken the span.
bool tail_sampler::keep(span& ended, verdicts& out) {
  const auto found = wanted_.empty() ? wanted_.end() : wanted_.find(ended.trace);
  if (found == wanted_.end() && !ended.trace.position.is_sampled) return false;
  if (found != wanted_.end() && crosses_nodes(ended) &&
      !std::exchange(found->second.is_announced, true))
    out.for_members.push_back({ended.trace, found->second.probability});
  ended.trace.position.is_sampled = true;
  update_probability(ended);
  out.kept.push_back(std::move(ended));
  return true;
}

tail_sampler::verdicts tail_sampler::add(std::vector<span>& batch,
                                         const std::vector<kept_trace>& from_members,
                                         duration now) {
  const std::size_t wanted_before = wanted_.size();
  for (const kept_trace& trace : from_members) want(trace, true, now);
  find_interesting(batch, now);
  ended_traces ended(batch);
  ended.spare_those_that_cross_nodes(batch);
  verdicts out;
  if (ended.has_any() || wanted_.size() > wanted_before) {
    ended.spare_those_that_cross_nodes(waiting_);
    auto free = waiting_.begin();
    for (span& each : waiting_) {
      const std::size_t bytes = each.bytes();
      if (keep(each, out) || ended.contains(each)) {
        waiting_bytes_ -= bytes;
      } else {
        std::swap(*free++, each);
      }
    }
    waiting_.erase(free, waiting_.end());
  }
  for (span& each : batch) {
    if (keep(each, out) || ended.contains(each)) continue;
    waiting_bytes_ += each.bytes();
    waiting_.push_back(std::move(each));
  }
  batch.clear();
  expire(now);
  return out;
}

void tail_sampler::expire(duration now) {
  while (!wanted_since_.empty() && (now - wanted_since_.front().first > rules_.wait ||
                                    wanted_.size() * bytes_of_wish > rules_.max_bytes / 2)) {
    wanted_.erase(wanted_since_.front().second);
    wanted_since_.pop_front();
  }
  while (!waiting_.empty()) {
    const bool is_over = now - waiting_.front().end > rules_.wait;
    if (!is_over && bytes() <= rules_.max_bytes) return;
    if (!is_over) ++dropped_.spans_without_room;
    waiting_bytes_ -= waiting_.front().bytes();
    waiting_.pop_front();
  }
}

std::size_t tail_sampler::bytes() const noexcept {
  return waiting_bytes_ + wanted_.size() * bytes_of_wish;
}

}  // namespace troupe::tracing
