#pragma once

#include <troupe/result.hpp>

#include <cctz/time_zone.h>

#include <array>
#include <bitset>
#include <cstdint>
#include <deque>
#include <string>

namespace troupe::jobs {

/// The times of a cron expression in a time zone, in milliseconds since 1970. docs/guides/jobs.md has the syntax.
///
/// If it names every hour, it keeps its pace when the clocks change. Otherwise times that the clocks skip
/// become one, at the change, and a time that they repeat counts the first time.
class calendar {
 public:
  /// Returns `bad_input` with the field that is wrong, also for a date that never comes.
  [[nodiscard]] static result<calendar> parse(const std::string& text,
                                              const std::string& time_zone);

  [[nodiscard]] std::int64_t next_after(std::int64_t time_ms) const;
  /// The latest `count` times from `first_ms` to `last_ms`, both included, the oldest first.
  [[nodiscard]] std::deque<std::int64_t> latest_between(std::int64_t first_ms, std::int64_t last_ms,
                                                        std::size_t count) const;

 private:
  enum field : std::uint8_t { second, minute, hour, day, month, weekday };

  calendar() = default;

  [[nodiscard]] bool allows(field part, int value) const;
  [[nodiscard]] bool has_any_day() const;
  [[nodiscard]] bool has_day(cctz::civil_day date) const;
  [[nodiscard]] cctz::civil_second first_from(cctz::civil_second local) const;
  [[nodiscard]] cctz::time_point<cctz::seconds> first_from(
      cctz::time_point<cctz::seconds> start) const;

  std::array<std::bitset<64>, 6> allowed_;
  bool takes_either_day_ = false;  // of the month or of the week
  cctz::time_zone zone_;
};

/// "2026-03-29 03:00:00 CEST". An unknown zone counts as UTC.
[[nodiscard]] std::string local_time_text(std::int64_t time_ms, const std::string& time_zone);

}  // namespace troupe::jobs
