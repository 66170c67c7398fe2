#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::resilience {

namespace {

duration jittered(duration full, double jitter) noexcept {
  return duration{static_cast<duration::rep>(static_cast<double>(full.count()) * jitter)};
}

}  // namespace

duration exponential_backoff(duration base, duration max, std::uint32_t n) noexcept {
  const auto doublings = static_cast<int>(std::clamp<std::uint32_t>(n, 1, 64)) - 1;
  const auto grown = std::ldexp(static_cast<double>(base.count()), doublings);
  if (grown >= static_cast<double>(max.count())) return max;
  return duration{static_cast<duration::rep>(grown)};
}

std::optional<duration> retry_backoff::pause(std::uint32_t failed_attempts, double jitter,
                                             duration remaining,
                                             duration retry_after) const noexcept {
  if (failed_attempts >= attempts) return std::nullopt;
  if (retry_after >= remaining) return std::nullopt;
  const auto wait = retry_after > duration{0}
                        ? retry_after + jittered(base, jitter)
                        : jittered(exponential_backoff(base, max, failed_attempts), jitter);
  if (wait >= remaining) return std::nullopt;
  return wait;
}

}  // namespace troupe::resilience
