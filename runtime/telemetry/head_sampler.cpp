#include "runtime/telemetry/head_sampler.hpp"

#include <algorithm>
#include <vector>

namespace troupe::tracing {

void head_sampler::configure(const sampling_rules& rules) {
  const std::lock_guard hold(lock_);
  rate_ = rules.rate;
  ratio_ = static_cast<float>(rules.ratio);
  follows_parent_ = rules.follows_parent;
  kind_ = rules.kind;
}

trace_position head_sampler::decide(const trace_id& trace, const operation& root, time_point now) {
  const sampler_kind kind = kind_;
  trace_position out{.is_decided = true,
                     .awaits_end = kind == sampler_kind::errors,
                     .is_random = trace.position.is_random};
  if (trace.position.is_decided && follows_parent_ && kind != sampler_kind::all) {
    out.is_sampled = trace.position.is_sampled;
    out.probability = out.is_sampled ? trace.position.probability : 0;
    return out;
  }
  switch (kind) {
    case sampler_kind::none: out.probability = 0; break;
    case sampler_kind::all: break;
    case sampler_kind::random: out.probability = ratio_; break;
    case sampler_kind::adaptive:
    case sampler_kind::errors:
      out.probability = static_cast<float>(adaptive_probability(root, now));
  }
  out.is_sampled = randomness_of(trace) <= out.probability;
  return out;
}

// In a sudden burst the count of this window takes over, so the kept traces grow only with its logarithm.
double head_sampler::adaptive_probability(const operation& root, time_point now) {
  if (now >= window_end_.load()) end_window(now);
  traffic& seen = traffic_of(root);
  const double expected = std::max(seen.rate.load(), static_cast<double>(++seen.count) / 2);
  return std::min(1.0, allowance_ / expected);
}

head_sampler::traffic& head_sampler::traffic_of(const operation& root) {
  std::atomic<traffic*>& bucket =
      buckets_[std::hash<const operation*>{}(&root) / alignof(std::max_align_t) % buckets_.size()];
  const auto find = [&] {
    traffic* entry = bucket;
    while (entry != nullptr && entry->root != &root) entry = entry->next;
    return entry;
  };
  if (traffic* const known = find()) return *known;
  const std::lock_guard hold(lock_);
  if (traffic* const known = find()) return *known;
  traffic& added = traffic_.emplace_front();
  added.root = &root;
  added.next = bucket;
  bucket = &added;
  return added;
}

void head_sampler::end_window(time_point now) {
  const std::lock_guard hold(lock_);
  if (now < window_end_.load()) return;  // Another thread has ended it.
  const double seconds = std::chrono::duration<double>(now - window_start_).count();
  window_start_ = now;
  std::vector<double> rates;
  for (traffic& seen : traffic_) {
    const double latest = static_cast<double>(seen.count.exchange(0)) / seconds;
    const bool has_jumped = latest > 2 * seen.rate + 10 || seconds > 5;
    seen.rate = has_jumped ? latest : (seen.rate + latest) / 2;
    rates.push_back(seen.rate);
  }
  std::ranges::sort(rates);
  double left = rate_;
  double allowance = rate_;
  for (std::size_t index = 0; index < rates.size(); ++index) {
    allowance = left / static_cast<double>(rates.size() - index);
    if (rates[index] >= allowance) break;
    left -= rates[index];
  }
  allowance_ = allowance;
  window_end_ = now + std::chrono::seconds(1);
}

}  // namespace troupe::tracing
