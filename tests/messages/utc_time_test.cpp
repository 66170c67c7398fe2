#include <troupe/support/utc_time.hpp>

#include <gtest/gtest.h>

#include <limits>

namespace troupe {
namespace {

TEST(format_utc, writes_whole_seconds_and_english_names) {
  EXPECT_EQ(format_utc(784'111'777, "%a, %d %b %Y %T GMT"), "Sun, 06 Nov 1994 08:49:37 GMT");
  EXPECT_EQ(format_utc(-1, "%FT%TZ"), "1969-12-31T23:59:59Z");
}

TEST(format_utc, stays_within_the_years_of_four_digits) {
  using limits = std::numeric_limits<std::int64_t>;
  EXPECT_EQ(format_utc(253'402'300'798, "%F %T"), "9999-12-31 23:59:58");
  EXPECT_EQ(format_utc(limits::max(), "%F %T"), "9999-12-31 23:59:59");
  EXPECT_EQ(format_utc(limits::min(), "%F %T"), "0000-01-01 00:00:00");
}

}  // namespace
}  // namespace troupe
