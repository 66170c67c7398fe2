#include "actors/sla/indicator.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::sla {

namespace {

std::int64_t slice_number(time_point now) {
  return now.time_since_epoch() / slice_window::resolution;
}

// The increase since the previous total. If the total is lower, the counter was reset to zero in
// between.
double increase(double previous, double current) {
  return current < previous ? current : current - previous;
}

std::uint32_t to_count(double count) {
  return static_cast<std::uint32_t>(std::clamp(std::round(count), 0.0, 4294967295.0));
}

}  // namespace

bool indicator::is_usable(const metric_sample& sample) noexcept {
  const auto finite = [](double one) { return std::isfinite(one); };
  return finite(sample.value) && finite(sample.of) && std::ranges::all_of(sample.bounds, finite) &&
         std::ranges::all_of(sample.cumulative, finite) &&
         (sample.cumulative.empty() || sample.cumulative.size() == sample.bounds.size() + 1);
}

bool indicator::is_sampled() const noexcept {
  return objective_.kind == metric_kind::gauge || objective_.kind == metric_kind::summary;
}

std::optional<indicator::slice> indicator::advance(time_point now) {
  if (!open_ || slice_number(now) <= open_->number) return std::nullopt;
  auto finished = close();
  open_.reset();
  return finished;
}

std::optional<indicator::slice> indicator::add_sample(const metric_sample& sample, time_point now) {
  auto finished = advance(now);
  if (!open_) {
    open_ = open_slice{};
    open_->number = slice_number(now);
  }
  accumulate(sample, now);
  return finished;
}

std::optional<indicator::slice> indicator::bad_open_slice() const {
  if (!open_ || objective_.by != aggregation::share || event_counts().bad == 0) return std::nullopt;
  return close();
}

void indicator::accumulate(const metric_sample& sample, time_point now) {
  if (is_sampled()) {
    auto& worst = open_->worst;
    if (!worst || is_worse(sample.value, *worst, objective_.op, objective_.threshold))
      worst = sample.value;
    return;
  }
  if (previous_sample_ && now <= previous_time_)
    return;  // no time has passed: the next sample covers it
  if (previous_sample_) {
    if (objective_.kind == metric_kind::histogram) {
      add_observations(sample);
    } else {
      add_increase(sample, std::chrono::duration<double>(now - previous_time_).count());
    }
  } else {
    max_shortfall_ = sample.of - sample.value;
  }
  previous_sample_ = sample;
  previous_time_ = now;
}

// The numerator and the denominator may be read at slightly different times. An event that is
// already in one of them but not yet in the other first looks bad and then good. Therefore only
// increases of the maximum of `of - value` count as bad. This counts each bad event once, and no
// event that only seemed to be bad.
void indicator::add_increase(const metric_sample& sample, double seconds) {
  const bool was_reset = sample.value < previous_sample_->value || sample.of < previous_sample_->of;
  if (was_reset) max_shortfall_ = 0;
  const double bad = std::max(sample.of - sample.value - max_shortfall_, 0.0);
  max_shortfall_ += bad;
  open_->bad += bad;
  open_->value += increase(previous_sample_->value, sample.value);
  open_->of += increase(previous_sample_->of, sample.of);
  if (seconds <= std::chrono::duration<double>(max_rate_interval).count()) {
    open_->seconds += seconds;
  } else if (objective_.by == aggregation::rate) {
    open_->value = 0;
    open_->seconds = 0;
  }
}

void indicator::add_observations(const metric_sample& sample) {
  if (sample.bounds != previous_sample_->bounds ||
      sample.cumulative.size() != previous_sample_->cumulative.size()) {
    open_->cumulative.clear();  // These sums belong to other buckets, so the slice starts again.
    return;
  }
  open_->cumulative.resize(sample.cumulative.size(), 0);
  const bool was_reset = sample.cumulative.back() < previous_sample_->cumulative.back();
  for (std::size_t i = 0; i < sample.cumulative.size(); ++i) {
    open_->cumulative[i] +=
        sample.cumulative[i] - (was_reset ? 0 : previous_sample_->cumulative[i]);
  }
}

indicator::slice indicator::close() const {
  slice finished{open_->number, {}, slice_value()};
  if (objective_.by == aggregation::share) {
    finished.counts = event_counts();
  } else if (finished.value) {
    (holds(*finished.value, objective_.op, objective_.threshold) ? finished.counts.good
                                                                 : finished.counts.bad) = 1;
  }
  return finished;
}

std::optional<double> indicator::slice_value() const {
  switch (objective_.by) {
    case aggregation::value: return open_->worst;
    case aggregation::rate:
      return open_->seconds > 0 ? std::optional(open_->value / open_->seconds) : std::nullopt;
    case aggregation::ratio:
      return open_->of > 0 ? std::optional(open_->value / open_->of) : std::nullopt;
    case aggregation::quantile: return is_sampled() ? open_->worst : slice_quantile();
    case aggregation::share: {
      const auto counts = event_counts();
      if (counts.all() == 0) return std::nullopt;
      return static_cast<double>(counts.good) / static_cast<double>(counts.all());
    }
  }
  return std::nullopt;
}

// Interpolates linearly inside the bucket that contains the quantile, as Prometheus'
// histogram_quantile does. Beyond the last bound the result is that bound.
std::optional<double> indicator::slice_quantile() const {
  const auto& sums = open_->cumulative;
  if (sums.empty() || sums.back() <= 0) return std::nullopt;
  const double rank = objective_.quantile * sums.back();
  const auto found = std::ranges::lower_bound(sums, rank);
  const auto bucket = static_cast<std::size_t>(found - sums.begin());
  const auto& bounds = previous_sample_->bounds;
  if (bucket >= bounds.size()) return bounds.empty() ? std::nullopt : std::optional(bounds.back());
  // The first bucket begins at zero only if its bound is above zero.
  if (bucket == 0 && bounds[0] <= 0) return bounds[0];
  const double low = bucket == 0 ? 0 : bounds[bucket - 1];
  const double below = bucket == 0 ? 0 : sums[bucket - 1];
  const double inside = sums[bucket] - below;
  return inside <= 0 ? bounds[bucket] : low + (bounds[bucket] - low) * (rank - below) / inside;
}

slice_counts indicator::event_counts() const {
  if (objective_.kind != metric_kind::histogram) {
    const auto bad = std::min(open_->bad, open_->of);
    return {to_count(open_->of - bad), to_count(bad)};
  }
  if (open_->cumulative.empty()) return {};
  // Observations are only known by bucket. Good ones are those in buckets whose upper bound does
  // not exceed the threshold.
  const auto& bounds = previous_sample_->bounds;
  const auto past = std::ranges::upper_bound(bounds, objective_.threshold * (1 + 1e-9));
  const double all = open_->cumulative.back();
  const double good = past == bounds.begin()
                          ? 0
                          : open_->cumulative[static_cast<std::size_t>(past - bounds.begin()) - 1];
  return {to_count(good), to_count(all - good)};
}

}  // namespace troupe::sla
