#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/utc_time.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <functional>
#include <set>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

struct date_layout {
  std::string_view name;
  std::array<std::uint8_t, 6> offsets;  // of year, month, day, hour, minute and second
};

constexpr auto date_layouts =
    std::to_array<date_layout>({{"YY MM DD hh mm ss", {0, 1, 2, 3, 4, 5}},
                                {"DD MM YY hh mm ss", {2, 1, 0, 3, 4, 5}},
                                {"ss mm hh DD MM YY", {5, 4, 3, 2, 1, 0}},
                                {"hh mm ss DD MM YY", {5, 4, 3, 0, 1, 2}},
                                {"hh mm ss YY MM DD", {3, 4, 5, 0, 1, 2}},
                                {"MM DD YY hh mm ss", {2, 0, 1, 3, 4, 5}}});

struct counting_clock {
  std::string_view name;
  double ticks_per_second;
  std::optional<double> epoch;  // seconds since 1970; `nullopt` if it counts from a device's start
};

constexpr auto counting_clocks =
    std::to_array<counting_clock>({{"seconds since 1970", 1, 0},
                                   {"milliseconds since 1970", 1e3, 0},
                                   {"microseconds since 1970", 1e6, 0},
                                   {"nanoseconds since 1970", 1e9, 0},
                                   {"seconds since 1900", 1, -2'208'988'800},
                                   {"NTP time", 0x1p32, -2'208'988'800},
                                   {"100 ns since 1601", 1e7, -11'644'473'600},
                                   {"seconds", 1, {}},
                                   {"hundredths of a second", 100, {}},
                                   {"milliseconds", 1e3, {}},
                                   {"microseconds", 1e6, {}}});

std::optional<double> read_date(bytes_view bytes, const date_layout& layout, bool is_bcd) {
  constexpr std::array<unsigned, 6> lowest{10, 1, 1, 0, 0, 0};
  constexpr std::array<unsigned, 6> highest{39, 12, 31, 23, 59, 59};
  std::array<unsigned, 6> parts{};
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const unsigned byte = bytes[layout.offsets[i]];
    parts[i] = is_bcd ? byte / 16 * 10 + byte % 16 : byte;
    if (parts[i] < lowest[i] || parts[i] > highest[i] || (is_bcd && byte % 16 > 9))
      return std::nullopt;
  }
  using namespace std::chrono;
  const sys_days date = year(2000 + static_cast<int>(parts[0])) / month(parts[1]) / day(parts[2]);
  return static_cast<double>(date.time_since_epoch().count()) * 86400 + parts[3] * 3600 +
         parts[4] * 60 + parts[5];
}

/// Tries readings of the same values and keeps the best.
class clock_chooser {
 public:
  clock_chooser(std::span<const scope> values, const sample_list& samples)
      : values_(values), samples_(samples) {}

  /// `read` gives seconds, which are since 1970 if `is_date`.
  void consider(std::string_view name, bool is_date,
                const std::function<std::optional<double>(bytes_view)>& read) {
    std::vector<std::pair<double, double>> times;  // of the clock and of the capture
    times.reserve(values_.size());
    std::size_t invalid = 0;
    for (const auto& value : values_) {
      const auto seconds = read(value.bytes);
      if (seconds && (!is_date || is_recent(*seconds))) {
        times.emplace_back(*seconds, seconds_of(samples_[value.sample_index]));
      } else if (++invalid * 5 > values_.size()) {
        return;
      }
    }
    if (times.empty()) return;
    const auto intervals = count_followed_intervals(times);
    if (!is_date && intervals == 0) return;
    const auto [first, last] = std::ranges::minmax(times);
    // A wrong order of the parts, or BCD read as binary, makes the time pass too fast.
    const std::pair rank{intervals > 0, first.first - last.first};
    if (best && (rank <= best_rank_ || (!is_date && best_rank_.first))) return;
    best_rank_ = rank;
    best = {is_date ? concat({name, ", ", date_text(first.first), " to ", date_text(last.first)})
                    : concat({name, " since an unknown start"}),
            intervals >= 4};
  }

  std::optional<clock_reading> best;

 private:
  /// Returns how many different intervals of the capture the clock has followed, or 0 if it has missed
  /// more than a third. Several devices may take turns, so each value is compared with the last few.
  static std::size_t count_followed_intervals(const std::vector<std::pair<double, double>>& times) {
    std::set<double> lengths;
    std::size_t steps = 0;
    std::size_t followed = 0;
    for (std::size_t i = 1; i < times.size(); ++i) {
      bool is_step = false;
      for (auto earlier = i; earlier-- > 0 && i - earlier <= 6;) {
        const auto interval = times[i].second - times[earlier].second;
        if (interval < 2) continue;
        is_step = true;
        if (std::abs(times[i].first - times[earlier].first - interval) > 1.1 + interval / 1000)
          continue;
        lengths.insert(std::round(interval / 2));
        ++followed;
        break;
      }
      steps += is_step ? 1 : 0;
    }
    return followed * 3 >= steps * 2 ? lengths.size() : 0;
  }

  std::span<const scope> values_;
  const sample_list& samples_;
  std::pair<bool, double> best_rank_;
};

}  // namespace

bool begins_with_date(bytes_view bytes) {
  if (bytes.size() < 6 || std::ranges::max(bytes.first(6)) > 0x59) return false;
  // Year, month and day are never zero.
  if (std::ranges::count(bytes.first(6), 0) > 3) return false;
  return std::ranges::any_of(date_layouts, [&](const auto& layout) {
    return read_date(bytes, layout, false) || read_date(bytes, layout, true);
  });
}

std::string date_text(double seconds) {
  return format_utc(static_cast<std::int64_t>(seconds), "%F %T");
}

std::optional<clock_reading> read_clock(std::span<const scope> values, const sample_list& samples,
                                        byte_order order) {
  const auto width = min_size(values);
  if (width != 4 && width != 6 && width != 8) return std::nullopt;
  clock_chooser chooser(values, samples);
  for (const auto& layout : std::span(date_layouts).first(width == 6 ? date_layouts.size() : 0)) {
    chooser.consider(layout.name, true,
                     [&](bytes_view bytes) { return read_date(bytes, layout, false); });
    chooser.consider(concat({layout.name, " in BCD"}), true,
                     [&](bytes_view bytes) { return read_date(bytes, layout, true); });
  }
  if (chooser.best) return chooser.best;
  for (const auto& clock : counting_clocks) {
    chooser.consider(clock.name, clock.epoch.has_value(), [&](bytes_view bytes) {
      return static_cast<double>(parser::read_number(bytes, order)) / clock.ticks_per_second +
             clock.epoch.value_or(0);
    });
  }
  return chooser.best;
}

}  // namespace troupe::grammar
