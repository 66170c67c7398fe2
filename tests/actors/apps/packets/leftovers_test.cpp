#include "actors/apps/packets/leftovers.hpp"

#include <gtest/gtest.h>

namespace troupe::ingest {
namespace {

TEST(leftovers, a_part_varies_by_its_values_or_by_its_absence) {
  leftovers left;
  for (std::uint64_t line = 1; line <= 3; ++line) {
    left.add("keys", "unit", "V", line);
    left.add("keys", "rssi", std::to_string(line), line);
    left.add("words", "rssi", std::to_string(line), line);
  }
  left.add("keys", "late", "x", 3);
  EXPECT_EQ(left.describe("keys", 3), R"(keys: "rssi" (line 1, 3 x), "late" (line 3, 1 x))");
  EXPECT_EQ(left.describe("marks"), "");
}

TEST(leftovers, long_values_differ_by_their_ends_although_these_are_not_kept) {
  leftovers left;
  const std::string start(1000, 'a');
  left.add("keys", "blob", start + "1", 1);
  const left_part& part = left.add("keys", "blob", start + "2", 2);
  EXPECT_TRUE(part.varies(2));
  EXPECT_EQ(part.values[1].text.size(), 64U);
}

TEST(leftovers, names_and_values_past_the_limits_are_only_counted) {
  leftovers left(2);
  for (std::uint64_t line = 1; line <= 100; ++line)
    left.add("keys", std::to_string(line), std::to_string(line), line);
  EXPECT_EQ(left.describe("keys"),
            R"x(keys: others (line 3, 98 x), "1" (line 1, 1 x), "2" (line 2, 1 x))x");
  EXPECT_EQ(left.parts().back().values.size(), left_part::max_values);
}

TEST(leftovers, the_rarest_of_many_parts_is_named) {
  leftovers left;
  for (std::uint64_t line = 0; line < 60; ++line)
    left.add("keys", std::to_string(line % 30), {}, line + 1);
  left.add("keys", "rare", {}, 61);
  EXPECT_TRUE(left.describe("keys").ends_with(R"("rare" (line 61, 1 x) and 15 more)"));
}

}  // namespace
}  // namespace troupe::ingest
