#include <troupe/resilience/gradient_limit.hpp>

#include <algorithm>
#include <utility>

namespace troupe::resilience {

namespace {

constexpr std::uint32_t warm_up = 10;  // windows with a plain mean, as in ExpAvgMeasurement

}  // namespace

gradient_limit::gradient_limit(options settings) : settings_(settings) {
  settings_.min = std::max(settings_.min, 1.0);
  settings_.max = std::max(settings_.max, settings_.min);
  limit_ = std::clamp(settings_.initial, settings_.min, settings_.max);
}

void gradient_limit::record(duration elapsed, std::uint32_t in_flight, time_point now) {
  if (halved_since_ && now - elapsed < *halved_since_) return;
  if (calls_ == 0) window_began_ = now;
  ++calls_;
  sum_ += static_cast<double>(std::max<duration::rep>(elapsed.count(), 1));
  peak_ = std::max(peak_, in_flight);
  if (halved_since_ && calls_ < limit_) return;  // The first calls to end are the fast ones.
  if (calls_ >= settings_.window_calls && now - window_began_ >= settings_.window)
    close_window(now);
}

std::uint32_t gradient_limit::limit() const noexcept {
  return static_cast<std::uint32_t>(halved_since_ ? std::max(limit_ / 2, settings_.min) : limit_);
}

duration gradient_limit::typical_duration() const noexcept {
  return duration{static_cast<duration::rep>(short_)};
}

void gradient_limit::close_window(time_point now) {
  short_ = sum_ / calls_;
  const bool in_use = peak_ >= limit_ / 2;
  const bool is_full = peak_ >= limit() && windows_ == warm_up;
  if (halved_since_) {
    long_ = short_;
    full_rounds_ = 0;
    halved_since_.reset();
  } else if (settings_.remeasure_rounds && is_full) {
    full_rounds_ += std::min(calls_ / limit_, 1.0);
    if (full_rounds_ >= *settings_.remeasure_rounds) halved_since_ = now;
  } else {
    learn(short_);
  }
  sum_ = 0;
  calls_ = peak_ = 0;
  if (!in_use) return;
  const auto gradient = std::clamp(settings_.tolerance * long_ / short_, 0.5, 1.0);
  const auto wanted = gradient * limit_ + settings_.headroom;
  const auto smooth = (1 - settings_.smoothing) * limit_ + settings_.smoothing * wanted;
  limit_ = std::clamp(smooth, settings_.min, settings_.max);
}

void gradient_limit::learn(double short_term) {
  if (windows_ < warm_up) {
    ++windows_;
    long_ += (short_term - long_) / windows_;
  } else {
    long_ += (short_term - long_) * 2 / (settings_.long_windows + 1);
  }
  if (long_ > 2 * short_term) long_ *= 0.95;
}

}  // namespace troupe::resilience
