#include "runtime/telemetry/head_sampler.hpp"

#include <algorithm>
#include <vector>

namespace troupe::tracing {

trace_position head_sampler::decide(const trace_id& trace, const operation& root, time_point now) {
  trace_position out{.is_decided = true,
                     .awaits_end = rules_.kind == sampler_kind::errors,
                     .is_random = trace.position.is_random};
  if (trace.position.is_decided && rules_.follows_parent && rules_.kind != sampler_kind::all) {
    out.is_sampled = trace.position.is_sampled;
    out.probability = out.is_sampled ? trace.position.probability : 0;
    return out;
  }
  switch (rules_.kind) {
    case sampler_kind::none: out.probability = 0; break;
    case sampler_kind::all: break;
    case sampler_kind::random: out.probability = static_cast<float>(rules_.ratio); break;
    case sampler_kind::adaptive:
    case sampler_kind::errors:
      out.probability = static_cast<float>(adaptive_probability(root, now));
  }
  out.is_sampled = randomness_of(trace) <= out.probability;
  return out;
}

// In a sudden burst the count of this window takes over, so the kept traces grow only with its logarithm.
double head_sampler::adaptive_probability(const operation& root, time_point now) {
  if (traffic_.empty() || now - window_start_ >= std::chrono::seconds(1)) end_window(now);
  traffic& seen = traffic_[&root];
  const double expected = std::max(seen.rate, ++seen.count / 2);
  return std::min(1.0, allowance_ / expected);
}

void head_sampler::end_window(time_point now) {
  const double seconds = std::chrono::duration<double>(now - window_start_).count();
  window_start_ = now;
  std::vector<double> rates;
  for (auto& [root, seen] : traffic_) {
    const double latest = std::exchange(seen.count, 0) / seconds;
    const bool has_jumped = latest > 2 * seen.rate + 10 || seconds > 5;
    seen.rate = has_jumped ? latest : (seen.rate + latest) / 2;
    rates.push_back(seen.rate);
  }
  std::ranges::sort(rates);
  double left = allowance_ = rules_.rate;
  for (std::size_t index = 0; index < rates.size(); ++index) {
    allowance_ = left / static_cast<double>(rates.size() - index);
    if (rates[index] >= allowance_) break;
    left -= rates[index];
  }
}

}  // namespace troupe::tracing
