#include "actors/apps/discovery/ingest/logs/pulse_code.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <tuple>
#include <utility>

namespace troupe::logs {
namespace {

constexpr std::size_t min_frame_bits = 8;

void end_frame(std::string& bits, bool is_damaged, pulse_frames& frames) {
  if (bits.size() >= min_frame_bits && is_damaged) ++frames.damaged;
  if (bits.size() >= min_frame_bits && !is_damaged) frames.bits.push_back(bits);
  bits.clear();
}

std::size_t bits_in(const pulse_frames& frames) {
  std::size_t count = 0;
  for (const std::string& bits : frames.bits) count += bits.size();
  return count;
}

}  // namespace

// Also returns the fraction of the values that have the rarer length.
std::pair<pulse_code::lengths, double> pulse_code::lengths_of(std::vector<double> values) {
  // Receivers stretch and shorten by up to a third. Leaders and gaps are more than five times as long.
  constexpr double spread = 1.45;
  constexpr double max_ratio = 5;
  std::ranges::sort(values);
  const auto between = [&](double low, double high) {
    return std::span<const double>(std::ranges::lower_bound(values, low),
                                   std::ranges::upper_bound(values, high));
  };
  const auto median = [](std::span<const double> sorted) { return sorted[sorted.size() / 2]; };
  const double usual = median(between(median(values) / spread, median(values) * spread));
  const auto shorter = between(usual / max_ratio, usual / spread);
  const auto longer = between(usual * spread, usual * max_ratio);
  const auto others = shorter.size() > longer.size() ? shorter : longer;
  if (others.empty() || std::abs(std::log(median(others) / usual)) < std::log(1.6))
    return {{usual, usual}, 0};
  return {{std::min(usual, median(others)), std::max(usual, median(others))},
          static_cast<double>(others.size()) / static_cast<double>(values.size())};
}

std::optional<pulse_code> pulse_code::learn(std::span<const pulse_train> trains) {
  std::array<std::vector<double>, 2> values;
  // The leader and the last pause are no bits.
  for (const pulse_train& train : trains)
    for (std::size_t i = 2; i + 1 < train.size() && train.size() > 2 * min_frame_bits; ++i)
      if (train[i] > 0) values[i % 2].push_back(train[i]);
  if (values[0].empty() || values[1].empty()) return std::nullopt;
  pulse_code code;
  double pulse_fraction = 0;
  double pause_fraction = 0;
  std::tie(code.pulses_, pulse_fraction) = lengths_of(values[0]);
  std::tie(code.pauses_, pause_fraction) = lengths_of(values[1]);
  if (pulse_fraction == 0 && pause_fraction == 0) return std::nullopt;
  // A second length that is much rarer than that of the other kind belongs to leaders or to noise.
  const auto keep_usual = [](lengths& kind, std::vector<double>& all) {
    std::ranges::sort(all);
    kind.low = kind.high = all[all.size() / 2];
  };
  if (pulse_fraction * 3 < pause_fraction) keep_usual(code.pulses_, values[0]);
  if (pause_fraction * 3 < pulse_fraction) keep_usual(code.pauses_, values[1]);
  return code;
}

bool pulse_code::is_glitch(double pulse, std::optional<double> pause) const {
  if (pulses_.is_too_short(pulse) || (pause && pauses_.is_too_short(*pause))) return true;
  const bool is_pair = pause && !pulses_.is_too_long(pulse) && !pauses_.is_too_long(*pause);
  return is_pair && pulses_.varies() && pauses_.varies() &&
         pulses_.is_high(pulse) == pauses_.is_high(*pause);
}

char pulse_code::bit_of(double pulse, double pause) const {
  return (pulses_.varies() ? pulses_.is_high(pulse) : pauses_.is_high(pause)) ? '1' : '0';
}

pulse_frames pulse_code::decode_pairs(std::span<const double> train) const {
  pulse_frames frames;
  std::string bits;
  bool is_damaged = false;
  for (std::size_t i = 0; i < train.size(); i += 2) {
    const auto pause = i + 1 < train.size() ? std::optional(train[i + 1]) : std::nullopt;
    const bool is_leader = pulses_.is_too_long(train[i]);
    const bool is_last = !pause || pauses_.is_too_long(*pause);
    is_damaged = is_damaged || (!is_leader && is_glitch(train[i], pause));
    // Where pauses are the bits, the last pulse only ends the last pause.
    if (!is_leader && (pulses_.varies() || !is_last)) bits += bit_of(train[i], pause.value_or(0));
    if (is_leader || is_last) end_frame(bits, std::exchange(is_damaged, false), frames);
  }
  end_frame(bits, is_damaged, frames);
  return frames;
}

pulse_frames pulse_code::decode(std::span<const double> train) const {
  pulse_frames frames = decode_pairs(train);
  if (train.empty() || !pulses_.varies() || !pauses_.varies()) return frames;
  // Some programs begin with the gap. Only the right pairs have one short and one long part each.
  pulse_frames shifted = decode_pairs(train.subspan(1));
  const bool begins_with_gap = train.size() > 1 && pauses_.is_too_long(train[0]);
  return begins_with_gap && bits_in(shifted) > bits_in(frames) ? shifted : frames;
}

std::string pulse_code::description() const {
  const lengths& kind = pulses_.varies() ? pulses_ : pauses_;
  return concat({pulses_.varies() ? "a pulse" : "a pause", " of ",
                 std::to_string(std::lround(kind.high)), " is 1, one of ",
                 std::to_string(std::lround(kind.low)), " is 0"});
}

}  // namespace troupe::logs
