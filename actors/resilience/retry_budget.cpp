#include <troupe/resilience/retry_budget.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::resilience {

namespace {

constexpr std::uint64_t million = 1'000'000;

std::uint64_t parts(double ratio) {
  return static_cast<std::uint64_t>(std::llround(std::clamp(ratio, 0.0, 1.0) * million));
}

}  // namespace

retry_budget::retry_budget(options settings)
    : ratio_(parts(settings.ratio)),
      hedge_ratio_(std::min(parts(settings.hedge_ratio), ratio_)),
      reserve_(settings.reserve) {}

[[gnu::flatten]] void retry_budget::first_attempt(time_point now) {
  ++move_to(now).first_attempts;
  ++sum_.first_attempts;
}

void retry_budget::first_attempts(std::uint64_t count, time_point now) {
  move_to(now).first_attempts += count;
  sum_.first_attempts += count;
}

bool retry_budget::try_take(extra kind, time_point now) {
  auto& slice = move_to(now);
  const auto used = sum_.retries + sum_.hedges;
  const auto within = [this](std::uint64_t taken, std::uint64_t ratio) {
    return (taken + 1) * million <= sum_.first_attempts * ratio;
  };
  const bool shared = within(used, ratio_);
  if (kind == extra::hedge) {
    if (!shared || !within(sum_.hedges, hedge_ratio_)) return false;
    ++slice.hedges;
    ++sum_.hedges;
    return true;
  }
  if (!shared && used >= reserve_) return false;
  ++slice.retries;
  ++sum_.retries;
  return true;
}

retry_budget::attempt_counts retry_budget::read(time_point now) {
  move_to(now);
  return sum_;
}

retry_budget::attempt_counts& retry_budget::move_to(time_point reading) {
  const auto since = time_.at(reading).time_since_epoch();
  if (since.count() < (newest_ + 1) * slice_width)
    return ring_[static_cast<std::size_t>(newest_) % ring_.size()];
  const auto number = std::chrono::duration_cast<duration>(since).count() / slice_width;
  if (number - newest_ >= slices) {
    ring_.fill({});
    sum_ = {};
    newest_ = number;
  }
  while (newest_ < number) {
    auto& oldest = ring_[static_cast<std::size_t>(++newest_ % slices)];
    sum_.first_attempts -= oldest.first_attempts;
    sum_.retries -= oldest.retries;
    sum_.hedges -= oldest.hedges;
    oldest = {};
  }
  return ring_[static_cast<std::size_t>(newest_ % slices)];
}

}  // namespace troupe::resilience
