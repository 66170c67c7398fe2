#include <troupe/rng.hpp>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "actors/modules/jobs/run_state.hpp"
#include "tests/support/contains.hpp"

namespace troupe::jobs::calendar_tests {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t minute_ms = 60'000;
constexpr std::int64_t hour_ms = 60 * minute_ms;

std::int64_t utc_ms(cctz::civil_second time) { return (time - cctz::civil_second(1970)) * 1000; }

void expect_times(const std::string& text, const std::string& zone, cctz::civil_second start,
                  std::initializer_list<const char*> expected) {
  const result<calendar> times = calendar::parse(text, zone);
  ASSERT_TRUE(times) << times.error().text;
  std::int64_t time_ms = utc_ms(start);
  for (const char* each : expected) {
    time_ms = times->next_after(time_ms);
    EXPECT_PRED2(contains, local_time_text(time_ms, zone), each) << text;
  }
}

TEST(a_calendar, understands_lists_ranges_steps_names_and_shorthands) {
  const cctz::civil_day thursday(2026);
  expect_times("0 0 * * 1", "UTC", thursday, {"01-05 00:00:00", "01-12 00:00:00"});
  expect_times("10-40/15,59 3 * * *", "UTC", thursday,
               {"03:10", "03:25", "03:40", "03:59", "02 03:10"});
  expect_times(" 0\t9 * Feb SAT-sun ", "UTC", thursday, {"02-01 09", "02-07 09", "02-08 09"});
  expect_times("0 0 * * 7", "UTC", thursday, {"01-04"});
  expect_times("@weekly", "Asia/Kathmandu", thursday, {"01-04 00:00:00 +0545"});
  expect_times("20/30 * * * * *", "UTC", thursday, {"00:00:20", "00:00:50", "00:01:20"});
  expect_times("0 0 31 * *", "UTC", thursday, {"01-31", "03-31"});
  expect_times("0 0 29 2 *", "UTC", cctz::civil_day(2097), {"2104-02-29"});
}

TEST(a_calendar, takes_either_day_unless_one_begins_with_a_star) {
  expect_times("0 0 13 * fri", "UTC", cctz::civil_day(2026), {"01-02", "01-09", "01-13", "01-16"});
  expect_times("0 0 */2 * fri", "UTC", cctz::civil_day(2026), {"01-09", "01-23"});
}

TEST(a_calendar, runs_skipped_times_once_at_the_change) {
  expect_times("0,30 2 * * *", "Europe/Berlin", cctz::civil_day(2026, 3, 29),
               {"03-29 03:00:00 CEST", "03-30 02:00:00 CEST"});
  expect_times("0 12 * * *", "Pacific/Apia", cctz::civil_day(2011, 12, 30),
               {"12-31 00:00", "12-31 12:00"});
}

TEST(a_calendar, runs_a_repeated_time_only_the_first_time) {
  expect_times("30 2 * * *", "Europe/Berlin", cctz::civil_day(2026, 10, 25),
               {"10-25 02:30:00 CEST", "10-26 02:30:00 CET"});
  expect_times("30 2 * * *", "Europe/Berlin", cctz::civil_minute(2026, 10, 25, 1, 10),
               {"10-26 02:30"});
}

TEST(a_calendar, of_every_hour_keeps_its_pace_when_the_clocks_change) {
  expect_times("30 * * * *", "Europe/Berlin", cctz::civil_day(2026, 10, 25),
               {"02:30:00 CEST", "02:30:00 CET", "03:30:00 CET"});
  expect_times("30 * * * *", "Europe/Berlin", cctz::civil_day(2026, 3, 29),
               {"01:30:00 CET", "03:30:00 CEST"});
}

// Somebody who looks at the clock each minute. A negative hour stands for every hour.
std::deque<std::int64_t> watch_clock(const cctz::time_zone& zone, std::int64_t start_ms,
                                     std::int64_t end_ms, int hour, int minute) {
  const auto clock = [&](std::int64_t time_ms) {
    return cctz::civil_minute(zone.lookup(std::chrono::sys_seconds(time_ms / 1000 * 1s)).cs);
  };
  std::deque<std::int64_t> out;
  cctz::civil_minute latest = clock(start_ms - minute_ms);
  for (std::int64_t time_ms = start_ms; time_ms <= end_ms; time_ms += minute_ms) {
    bool is_due = hour < 0 && clock(time_ms).minute() == minute;
    while (latest < clock(time_ms))
      is_due |= (++latest).hour() == hour && latest.minute() == minute;
    if (is_due) out.push_back(time_ms);
  }
  return out;
}

TEST(a_calendar, agrees_with_a_watcher_of_the_clock_around_each_change) {
  const char* variable = secure_getenv("TROUPE_SEED");
  const std::uint64_t seed = variable == nullptr ? 1 : std::stoull(variable);
  rng random(seed);
  constexpr std::array zones{"Europe/Berlin",    "America/New_York", "Australia/Lord_Howe",
                             "America/Santiago", "Antarctica/Troll", "America/Havana"};
  for (std::size_t round = 0; round < 600; ++round) {
    const char* name = zones[round % zones.size()];
    cctz::time_zone zone;
    cctz::time_zone::civil_transition change;
    cctz::load_time_zone(name, &zone);
    ASSERT_TRUE(zone.next_transition(std::chrono::sys_seconds(random.between(15'000, 30'000) * 24h),
                                     &change));
    const int hour = random.between(-1, 3);
    const int minute = random.between(0, 3) * 15;
    const std::string text =
        fmt::format("{} {} * * *", minute, hour < 0 ? "*" : std::to_string(hour));
    const std::int64_t start_ms = utc_ms(change.from) - 24 * hour_ms;
    const std::int64_t end_ms = start_ms + 48 * hour_ms;
    ASSERT_EQ(calendar::parse(text, name)->latest_between(start_ms, end_ms, 100),
              watch_clock(zone, start_ms, end_ms, hour, minute))
        << "TROUPE_SEED=" << seed << ": " << text << " in " << name << " at " << change.from;
  }
}

TEST(a_calendar, says_what_is_wrong) {
  for (const auto& [text, reason] : {std::pair{"", "needs minute"},
                                     {"* * * *", "needs minute"},
                                     {"@reboot", "needs minute"},
                                     {"60 * * * *", "'60' as its minute"},
                                     {"*/0 * * * *", "minute"},
                                     {"*/90 * * * *", "minute"},
                                     {"1, * * * *", "minute"},
                                     {"0 22-2 * * *", "hour"},
                                     {"0 0 0 * *", "day of the month"},
                                     {"0 0 L * *", "day of the month"},
                                     {"0 0 * * 8", "day of the week"},
                                     {"0 0 30 2 *", "do not have"}}) {
    EXPECT_PRED2(contains, calendar::parse(text, "UTC").error().text, reason);
  }
  for (const char* zone : {"Europe/Atlantis", "localtime", "", "Europe/../UTC", "Europe"})
    EXPECT_PRED2(contains, calendar::parse("@daily", zone).error().text, "no time zone");
}

class an_hourly_job : public testing::Test {
 protected:
  // Returns the hours of the runs that are due, one after the other.
  std::vector<std::int64_t> runs_at(std::int64_t now_ms, missed_runs rule) {
    std::vector<std::int64_t> hours;
    missed_ = state_.open_run(times_, {.missed = rule}, now_ms);
    for (; state_.begin_attempt(now_ms); state_.open_run(times_, {.missed = rule}, now_ms)) {
      hours.push_back(state_.open_ms / hour_ms);
      state_.end_attempt(true, {}, now_ms);
    }
    return hours;
  }

  calendar times_ = *calendar::parse("@hourly", "UTC");
  run_state state_{.next_ms = hour_ms};
  std::optional<std::int64_t> missed_;
};

TEST_F(an_hourly_job, is_due_at_its_millisecond_and_runs_once_for_all_missed_times) {
  EXPECT_TRUE(runs_at(hour_ms - 1, missed_runs::run_once).empty());
  EXPECT_EQ(runs_at(hour_ms, missed_runs::run_once), std::vector<std::int64_t>{1});
  EXPECT_EQ(missed_, std::nullopt);
  EXPECT_EQ(runs_at(9 * hour_ms - 1, missed_runs::run_once), std::vector<std::int64_t>{8});
  EXPECT_EQ(missed_, 2 * hour_ms);
  EXPECT_TRUE(runs_at(8 * hour_ms, missed_runs::run_once).empty()) << "the clock was set back";
}

TEST_F(an_hourly_job, that_skips_begins_within_max_delay_or_not_at_all) {
  EXPECT_EQ(runs_at(hour_ms + minute_ms, missed_runs::skip).size(), 1U);
  EXPECT_TRUE(runs_at(2 * hour_ms + minute_ms + 1, missed_runs::skip).empty());
  EXPECT_EQ(missed_, 2 * hour_ms);
  EXPECT_EQ(state_.next_ms, 3 * hour_ms);
}

TEST_F(an_hourly_job, that_runs_all_catches_up_on_the_latest_hundred) {
  EXPECT_EQ(runs_at(3 * hour_ms, missed_runs::run_all), (std::vector<std::int64_t>{1, 2, 3}));
  EXPECT_EQ(runs_at(104 * hour_ms, missed_runs::run_all).size(), 100U);
  EXPECT_EQ(missed_, 4 * hour_ms);
}

TEST_F(an_hourly_job, is_retried_after_10_20_and_40_seconds_and_then_has_failed) {
  std::int64_t now_ms = hour_ms;
  state_.open_run(times_, {}, now_ms);
  for (const int pause_ms : {0, 10'000, 20'000, 40'000}) {
    now_ms += pause_ms;
    EXPECT_FALSE(state_.begin_attempt(now_ms - 1));
    EXPECT_TRUE(state_.begin_attempt(now_ms));
    state_.end_attempt(false, {}, now_ms);
  }
  EXPECT_EQ(state_.failed_runs, 1);
  EXPECT_EQ(state_.due_ms(), 2 * hour_ms);
}

}  // namespace
}  // namespace troupe::jobs::calendar_tests
