#include <gtest/gtest.h>

#include <cmath>
#include <set>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/questions/bus_locate.hpp"
#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/questions/locate.hpp"
#include "actors/apps/discovery/pipeline/questions/unrelated_readings.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"
#include "tests/support/contains.hpp"

namespace troupe::questions {
namespace {

using namespace troupe::test;

TEST(hints, are_written_as_they_are_read) {
  for (const auto* written : {"3:2 = temperature le /10", "type_83 4:4 = power float",
                              "7:1 = outside signed /2 -40", "number_3 = level /10",
                              "number_3 = level be /10", "type_01 number_0_if_22 = level bcd *0.3"})
    EXPECT_EQ(hint_text(*parse_hint(written)), written);
  EXPECT_EQ(parse_hint("3 = t -400 /10")->number.bias, -40);
}

TEST(hints, a_wrong_one_is_rejected_with_an_example) {
  for (const auto* wrong :
       {"", "3:2", "= a", "3:2 =", "3:0 = a", "-1:2 = a", "3:2 = Temp", "3:2 = a /0",
        "3:2 = a *nan", "3:2 = a float", "3:9 = a", "3:2 = a little", "a b 3:2 = a"}) {
    const auto hint = parse_hint(wrong);
    ASSERT_FALSE(hint) << wrong;
    EXPECT_TRUE(contains(hint.error().text, "a hint looks like"));
  }
}

TEST(readings, times_count_from_the_start_of_the_capture) {
  constexpr double start = 1'700'000'000;  // 2023-11-14 22:13:20 UTC
  const auto time_of = [&](const std::string& time) {
    const auto read = parse_reading("level", "1", time, context_of_capture({start, start + 60}));
    return read ? std::optional(read->quantities.at(0).seconds.at(0)) : std::nullopt;
  };
  EXPECT_EQ(time_of("95.5"), 95.5);
  EXPECT_EQ(time_of("1700000010"), 10);
  EXPECT_EQ(time_of("22:14Z"), 40);
  EXPECT_EQ(time_of("00:13:20Z"), 7200);
  EXPECT_EQ(time_of("2023-11-14T22:13:19.5Z"), -0.5);
  EXPECT_EQ(time_of("22:14 pm"), std::nullopt);
}

TEST(readings, a_table_may_have_titles_gaps_decimal_commas_and_any_order) {
  const auto read = parse_readings("Zeit;Room temp;功率\r\n20;23,55;\r\n10;23,5;1480\r\n", {});
  ASSERT_TRUE(read) << read.error().text;
  const std::vector<readings>& quantities = read->quantities;
  EXPECT_EQ(quantities.at(0).name, "room_temp");
  EXPECT_EQ(quantities.at(0).values, (std::vector{23.5, 23.55}));
  EXPECT_NEAR(quantities.at(0).resolution, 0.01, 1e-12);
  EXPECT_EQ(quantities.at(1).seconds, std::vector{10.0});
  EXPECT_EQ(quantities.at(1).title, "功率 (column_3)");

  EXPECT_TRUE(
      contains(parse_readings("1,2\n2,3 V\n", {}).error().text, "line 2: \"3 V\" is no number"));
  EXPECT_TRUE(contains(parse_readings("noon,2\n", {}).error().text, "line 1: \"noon\" is no time"));
}

TEST(readings, a_title_keeps_the_accents_that_a_name_cannot_have) {
  const auto read = parse_readings("time,température\n10,1\n", {});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(read->quantities.at(0).name, "temp__rature");
  EXPECT_EQ(read->quantities.at(0).title, "température (temp__rature)");
}

/// The battery answers every 10 s.
class locating : public testing::Test {
 protected:
  locating() {
    for (auto& message : group_.messages) message.since_start *= 500;
  }

  std::vector<location> find(const readings& measured) const {
    return locate(group_, parsed_traffic(group_, infer(group_)), measured, 90);
  }

  /// Returns readings of the current, by a clock that is 30 s late.
  readings currents(double factor, double bias) const {
    readings measured{.name = "current", .resolution = 0.01};
    for (std::size_t i = 9; i < group_.messages.size(); i += 6) {
      measured.seconds.push_back(5.0 * static_cast<double>(i) - 25);
      measured.values.push_back(
          factor * static_cast<double>(parser::read_signed(
                       group_.payload(group_.messages[i]).subspan(6, 2), byte_order::little)) +
          bias);
    }
    return measured;
  }

  traffic_group group_ = group_of(battery_messages(), true);
};

TEST_F(locating, each_further_group_is_one_more_chance_of_a_match) {
  const parsed_group parsed{std::make_shared<traffic_group>(group_), {group_, infer(group_)}};
  const readings measured{.name = "volts", .values = {3.298}, .resolution = 0.001};
  const double alone = locate_in_groups({parsed}, {measured}, {}, 90).at(0).found.p_value;
  ASSERT_LT(alone, 1);
  EXPECT_EQ(locate_in_groups({parsed, parsed}, {measured}, {}, 90).at(0).found.p_value,
            std::min(1.0, 2 * alone));
}

TEST_F(locating, finds_bytes_sign_factor_and_the_shift_of_the_clock) {
  const auto found = find(currents(0.1, 0));
  ASSERT_FALSE(found.empty());
  EXPECT_TRUE(hint_text(found[0].field).ends_with(" 6:2 = current signed le /10"))
      << hint_text(found[0].field);
  EXPECT_NEAR(found[0].clock_shift, 30, 2);
  EXPECT_LT(found[0].p_value, 1e-6);
}

TEST_F(locating, finds_a_clock_that_is_hours_off_if_it_may) {
  auto measured = currents(0.1, 0);
  for (auto& seconds : measured.seconds) seconds -= 7200;
  const parsed_traffic traffic(group_, infer(group_));
  EXPECT_NEAR(locate(group_, traffic, measured, 86'400).at(0).clock_shift, 7230, 2);
}

TEST_F(locating, finds_an_unusual_factor_and_bias) {
  EXPECT_TRUE(hint_text(find(currents(-0.37, 12)).at(0).field).ends_with("*-0.37 +12"));
}

TEST_F(locating, the_same_readings_in_another_order_find_nothing) {
  auto measured = currents(0.1, 0);
  std::ranges::reverse(measured.values);
  EXPECT_TRUE(find(measured).empty());
}

TEST_F(locating, one_reading_without_a_time_is_sought_in_all_messages) {
  EXPECT_TRUE(hint_text(find({.name = "cell", .values = {3.298}, .resolution = 0.001}).at(0).field)
                  .ends_with(" 4:2 = cell le /1000"));
}

TEST_F(locating, no_chance_is_lower_than_the_trials_can_show) {
  const parsed_group parsed{std::make_shared<traffic_group>(group_), {group_, infer(group_)}};
  const location found = locate_in_groups({parsed}, {currents(0.1, 0)}, {}, 90).at(0).found;
  EXPECT_EQ(found.chance_matches, 0U);
  EXPECT_DOUBLE_EQ(found.p_value, 1.0 / (chance_meter::trials + 1));
}

TEST_F(locating, a_clock_with_too_few_readings_for_a_test_does_not_win_over_one_with_enough) {
  const parsed_group parsed{std::make_shared<traffic_group>(group_), {group_, infer(group_)}};
  readings unrelated = currents(0.1, 0);
  std::ranges::reverse(unrelated.values);
  readings two = currents(0.1, 0);
  two.seconds.resize(2);
  two.values.resize(2);
  ASSERT_FALSE(locate_in_groups({parsed}, {two}, {}, 90).empty());
  EXPECT_TRUE(locate_in_groups({parsed}, {unrelated, two}, {}, 90).empty());
}

readings each_second(std::vector<double> values, double resolution) {
  readings measured{.name = "level", .values = std::move(values), .resolution = resolution};
  while (measured.seconds.size() < measured.values.size())
    measured.seconds.push_back(static_cast<double>(measured.seconds.size()));
  return measured;
}

TEST(unrelated_readings, those_of_a_straight_line_are_often_straight_and_have_other_slopes) {
  const readings ramp = each_second({20.3, 21.6, 22.9, 24.2, 25.5, 26.8}, 0.1);
  std::mt19937_64 random(1);
  std::set<long> slopes;
  for (const readings& other : unrelated_readings(ramp, 64, random)) {
    const std::vector<double>& values = other.values;
    if (std::abs(values[5] - values[0] - 5 * (values[3] - values[2])) < 1e-9)
      slopes.insert(std::lround(1000 * (values[1] - values[0])));
  }
  EXPECT_GT(slopes.size(), 15U);
}

TEST(unrelated_readings, those_of_a_switch_mostly_have_its_two_values_at_other_times) {
  const readings lamp = each_second({0, 0, 0, 1, 1, 1, 1, 0, 0, 0, 0, 0}, 1);
  ASSERT_EQ(step_count(lamp), 2U);
  std::mt19937_64 random(1);
  std::set<std::vector<double>> switched;
  for (const readings& other : unrelated_readings(lamp, 64, random))
    if (std::set(other.values.begin(), other.values.end()) == std::set{0.0, 1.0})
      switched.insert(other.values);
  EXPECT_GT(switched.size(), 20U);
}

TEST(linear_fitter, tenths_fit_whole_degrees_without_an_error_if_they_are_rounded_or_cut_to_them) {
  const std::vector<double> tenths{296, 304, 305, 314, 316, 324, 314, 306, 304, 295};
  const auto evidence = [](const std::vector<double>& degrees, const std::vector<double>& numbers) {
    const readings measured = each_second(degrees, 1);
    const linear_fitter fitter(measured);
    const linear_fit fit = fitter(numbers).value_or(linear_fit{});
    EXPECT_EQ(fitter.match_of(fit, numbers).kind, reading_match::level::equal);
    return fit.log_bayes_factor;
  };
  std::vector<double> rounded{30, 30, 31, 31, 32, 32, 31, 31, 30, 30};
  const std::vector<double> cut{29, 30, 30, 31, 31, 32, 31, 30, 30, 29};
  EXPECT_NEAR(evidence(rounded, tenths), evidence(rounded, rounded) - std::log(2), 1e-9);
  EXPECT_NEAR(evidence(cut, tenths), evidence(cut, cut) - std::log(4), 1e-9);
  rounded[1] = 31;
  EXPECT_LT(evidence(rounded, tenths), evidence(rounded, rounded) - 5);
}

TEST(chance_meter, counts_the_same_trials_as_fitting_each_of_them_would) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937_64 random(seed);
    const auto numbers = [&] {
      std::vector<double> drawn(5);
      std::ranges::generate(drawn, [&] { return static_cast<double>(random() % 12); });
      return drawn;
    };
    const auto unrelated =
        unrelated_readings(each_second(numbers(), 1), chance_meter::trials, random);
    constexpr double score = 3;  // The meter lets 1 less count.
    chance_meter meter(unrelated, {score});
    std::set<const readings*> matched;
    for (int candidate = 0; candidate < 100; ++candidate) {
      const std::vector<double> offered = numbers();
      meter.begin_candidate(-1);
      meter.offer(offered);
      for (const readings& other : unrelated)
        if (linear_fitter(other)(offered).value_or(linear_fit{}).log_bayes_factor >= score)
          matched.insert(&other);
    }
    EXPECT_EQ(meter.matches(), std::vector{matched.size()});
  }
}

}  // namespace
}  // namespace troupe::questions
