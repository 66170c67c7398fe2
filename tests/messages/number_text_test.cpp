#include <troupe/support/number_text.hpp>

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <limits>

namespace troupe {
namespace {

TEST(short_number, has_at_most_the_significant_digits) {
  EXPECT_EQ(short_number(0), "0");
  EXPECT_EQ(short_number(12.5), "12.5");
  EXPECT_EQ(short_number(0.123456), "0.123");
  EXPECT_EQ(short_number(1'234'567), "1.23e+06");
  EXPECT_EQ(short_number(99.95, 5), "99.95");
}

TEST(exact_number, reads_back_as_the_same_number) {
  EXPECT_EQ(exact_number(0.1), "0.1");
  EXPECT_EQ(exact_number(-2), "-2");
  for (const double value :
       {1.0 / 3, std::numeric_limits<double>::denorm_min(), std::numeric_limits<double>::max()}) {
    EXPECT_EQ(std::strtod(exact_number(value).c_str(), nullptr), value);
  }
}

TEST(fixed_number, always_has_the_same_digits_after_the_point) {
  EXPECT_EQ(fixed_number(1, 2), "1.00");
  EXPECT_EQ(fixed_number(0.128, 2), "0.13");
  EXPECT_EQ(fixed_number(41.7, 0), "42");
  EXPECT_EQ(fixed_number(std::numeric_limits<double>::max(), 20).size(), 330U);
}

TEST(percent_text, is_rounded_to_the_nearest_percentage) {
  EXPECT_EQ(percent_text(0), "0 %");
  EXPECT_EQ(percent_text(0.004), "0 %");
  EXPECT_EQ(percent_text(0.005), "1 %");
  EXPECT_EQ(percent_text(0.42), "42 %");
  EXPECT_EQ(percent_text(0.997), "100 %");
}

TEST(percent_text, has_the_decimals_of_the_caller) {
  EXPECT_EQ(percent_text(0.9987, 1), "99.9 %");
  EXPECT_EQ(percent_text(1, 1), "100.0 %");
  EXPECT_EQ(percent_text(0.00049, 1), "0.0 %");
  EXPECT_EQ(percent_text(0.0005, 1), "0.1 %");
}

TEST(parse_number, the_whole_text_must_be_the_number) {
  EXPECT_EQ(parse_number<std::uint64_t>("42"), 42U);
  EXPECT_EQ(parse_number<int>("-7"), -7);
  EXPECT_EQ(parse_number<double>("2.5e3"), 2500.0);
  for (const auto* text : {"", " 1", "1 ", "+1", "1x", "x"}) {
    EXPECT_FALSE(parse_number<int>(text)) << text;
    EXPECT_FALSE(parse_number<double>(text)) << text;
  }
}

TEST(parse_number, a_number_that_does_not_fit_is_rejected) {
  EXPECT_EQ(parse_number<std::uint8_t>("255"), 255);
  EXPECT_FALSE(parse_number<std::uint8_t>("256"));
  EXPECT_FALSE(parse_number<std::uint8_t>("-1"));
  EXPECT_FALSE(parse_number<double>("1e999"));
}

TEST(parse_number, integers_can_have_another_base) {
  EXPECT_EQ(parse_number<unsigned>("fF", 16), 255U);
  EXPECT_FALSE(parse_number<unsigned>("0xff", 16));
}

}  // namespace
}  // namespace troupe
