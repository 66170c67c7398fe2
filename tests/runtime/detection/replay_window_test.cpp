#include "runtime/apps/detection/streams/replay_window.hpp"

#include <gtest/gtest.h>

namespace troupe::detection {
namespace {

std::int64_t kept_after(std::int64_t records,
                        const std::function<std::int64_t(std::int64_t)>& second_of) {
  replay_window window(std::chrono::hours(1));
  for (std::int64_t offset = 0; offset < records; ++offset) {
    window.begin_record(offset);
    window.add_time(std::chrono::seconds(second_of(offset)));
  }
  return records - window.first_offset();
}

TEST(replay_window, it_keeps_its_length_and_at_most_three_segments_more) {
  EXPECT_EQ(kept_after(10'000, std::identity()), 3'800);
}

TEST(replay_window, a_few_records_from_the_future_release_nothing) {
  EXPECT_EQ(kept_after(3'000,
                       [](std::int64_t offset) {
                         return offset > 1'000 && offset % 10 == 9 ? 1'000'000 : offset;
                       }),
            3'000);
}

TEST(replay_window, a_clock_that_stands_keeps_a_million_records) {
  EXPECT_EQ(kept_after(1'100'001, [](std::int64_t) { return 0; }), 1'000'001);
}

}  // namespace
}  // namespace troupe::detection
