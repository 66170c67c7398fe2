// Stands in for time_zone.cpp in a program that is built without cctz, since troupe::detection does not require that
// package. It reads the same files of the system, which have the format of RFC 8536.

#include <array>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <limits>
#include <memory>
#include <vector>

#include "actors/apps/detection/base/field_cursor.hpp"
#include "actors/apps/detection/records/time_zone.hpp"

namespace troupe::detection {
namespace {

struct zone_period {
  std::int64_t start;  // seconds since 1970
  std::int64_t offset_seconds;
};

using zone_periods = std::vector<zone_period>;  // The first has no start.

/// Reads the last line of a file, which has the changes after the listed ones: "CET-1CEST,M3.5.0,M10.5.0/3".
class zone_rule {
 public:
  explicit zone_rule(std::string_view text) : rest_(text) {}

  /// Returns false if the rule is malformed.
  bool extend(zone_periods& periods) {
    if (rest_.find(',') == std::string_view::npos) return true;
    skip_name();
    const std::int64_t standard = -clock();
    skip_name();
    const std::int64_t summer = rest_.starts_with(',') ? standard + 3600 : -clock();
    const change to_summer = read_change();
    const change to_standard = read_change();
    if (!is_valid_ || !rest_.empty()) return false;
    constexpr int last_year = 2103;  // Later times are rejected.
    for (int year = 1970; year <= last_year; ++year) {
      std::array<zone_period, 2> both{{{to_summer.local_in(year) - standard, summer},
                                       {to_standard.local_in(year) - summer, standard}}};
      std::ranges::sort(both, {}, &zone_period::start);
      for (const zone_period& next : both)
        if (next.start > periods.back().start) periods.push_back(next);
    }
    return true;
  }

 private:
  struct change {
    unsigned month = 1;
    unsigned week = 1;  // 5 is the last
    unsigned weekday = 0;
    std::int64_t seconds = 7200;

    [[nodiscard]] std::int64_t local_in(int year) const {
      const auto in_month = std::chrono::year(year) / std::chrono::month(month);
      const std::chrono::weekday day(weekday);
      const std::chrono::sys_seconds midnight =
          week == 5 ? std::chrono::sys_days(in_month / day[std::chrono::last])
                    : std::chrono::sys_days(in_month / day[week]);
      return midnight.time_since_epoch().count() + seconds;
    }
  };

  bool take(std::string_view expected) {
    if (!rest_.starts_with(expected)) return false;
    rest_.remove_prefix(expected.size());
    return true;
  }
  void skip_name() {
    const std::size_t size = take("<") ? rest_.find('>') + 1 : rest_.find_first_of("+-,0123456789");
    rest_.remove_prefix(std::min(size, rest_.size()));
  }
  unsigned number(unsigned min, unsigned max) {
    unsigned value = 0;
    const auto [end, problem] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    is_valid_ = is_valid_ && problem == std::errc{} && value >= min && value <= max;
    return value;
  }
  std::int64_t clock() {
    const bool is_negative = !take("+") && take("-");
    std::int64_t seconds = std::int64_t{number(0, 167)} * 3600;
    if (take(":")) seconds += std::int64_t{number(0, 59)} * 60;
    if (take(":")) seconds += number(0, 59);
    return is_negative ? -seconds : seconds;
  }
  unsigned number_after(std::string_view mark, unsigned min, unsigned max) {
    is_valid_ = take(mark) && is_valid_;
    return number(min, max);
  }
  change read_change() {
    change out{number_after(",M", 1, 12), number_after(".", 1, 5), number_after(".", 0, 6)};
    if (take("/")) out.seconds = clock();
    return out;
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

/// Reads a header and its data. Returns nothing if they are malformed.
zone_periods read_zone_block(field_cursor& file, std::size_t time_bytes) {
  constexpr std::size_t type_bytes = 6;
  if (!file.take(20).starts_with("TZif")) return {};
  const std::uint64_t indicators = file.number(4) + file.number(4);
  const std::uint64_t leap_seconds = file.number(4);
  const std::uint64_t changes = file.number(4);
  const std::uint64_t type_count = file.number(4);
  const std::uint64_t name_bytes = file.number(4);
  field_cursor starts{file.take(changes * time_bytes)};
  const std::string_view type_of_change = file.take(changes);
  const std::string_view types = file.take(type_count * type_bytes);
  file.take(name_bytes + leap_seconds * (time_bytes + 4) + indicators);
  const auto is_unknown = [&](std::uint8_t type) { return type >= type_count; };
  if (file.is_cut() || type_count == 0 || std::ranges::any_of(type_of_change, is_unknown))
    return {};
  const auto offset_of = [&](std::size_t type) {
    return static_cast<std::int32_t>(field_cursor{types.substr(type * type_bytes)}.number(4));
  };
  zone_periods periods{{std::numeric_limits<std::int64_t>::min(), offset_of(0)}};
  periods.reserve(changes + 1);
  for (const char type : type_of_change)
    periods.push_back({static_cast<std::int64_t>(starts.number(time_bytes)),
                       offset_of(static_cast<std::uint8_t>(type))});
  return periods;
}

/// Returns nothing unless the bytes are a whole file of version 2 or later.
zone_periods read_zone_file(std::string_view bytes) {
  field_cursor file{bytes};
  if (read_zone_block(file, 4).empty()) return {};
  zone_periods periods = read_zone_block(file, 8);
  if (periods.empty() || file.rest().size() < 2 || !file.rest().ends_with('\n') ||
      !zone_rule(file.rest().substr(1, file.rest().size() - 2)).extend(periods))
    return {};
  return periods;
}

}  // namespace

time_zone::offsets time_zone::find_offsets(const std::string& name) {
  constexpr std::size_t max_file_bytes = 65'536;
  const char* folder = ::secure_getenv("TZDIR");
  std::ifstream file(concat({folder != nullptr ? folder : "/usr/share/zoneinfo", "/", name}));
  std::string bytes(max_file_bytes, '\0');
  bytes.resize(static_cast<std::size_t>(file.read(bytes.data(), std::ssize(bytes)).gcount()));
  const auto periods = std::make_shared<const zone_periods>(read_zone_file(bytes));
  if (periods->empty()) return {};
  return [periods](std::chrono::seconds shown) {
    // No zone is two days away from UTC.
    auto next = std::ranges::upper_bound(*periods, shown.count() - 172'800, std::ranges::less(),
                                         &zone_period::start);
    // An hour that a change repeats or skips belongs to the period before it.
    const auto has_begun = [&](const zone_period& before, const zone_period& period) {
      return shown.count() - std::max(before.offset_seconds, period.offset_seconds) >= period.start;
    };
    while (next != periods->end() && has_begun(*std::prev(next), *next)) ++next;
    return std::chrono::seconds(std::prev(next)->offset_seconds);
  };
}

}  // namespace troupe::detection
