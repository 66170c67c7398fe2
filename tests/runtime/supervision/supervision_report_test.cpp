#include <troupe/module/supervision_report.hpp>

#include <gtest/gtest.h>

namespace troupe::supervision::test {
namespace {

dead_letter letter(const std::string& path, std::uint64_t id) {
  return {.path = path, .id = {id}, .reason = "bad tree", .kills = 1};
}

TEST(supervision_report, merged_reports_add_their_counts_and_append_their_dead_letters) {
  supervision_report total{.starts = 1,
                           .deaths = 2,
                           .restarts = 3,
                           .kills = 4,
                           .gave_up = 5,
                           .dead_letters = {letter("a", 1)}};
  merge(total, {.starts = 10,
                .deaths = 20,
                .restarts = 30,
                .kills = 40,
                .gave_up = 50,
                .dead_letters = {letter("b", 2)}});
  EXPECT_EQ(total.starts, 11u);
  EXPECT_EQ(total.deaths, 22u);
  EXPECT_EQ(total.restarts, 33u);
  EXPECT_EQ(total.kills, 44u);
  EXPECT_EQ(total.gave_up, 55u);
  EXPECT_EQ(total.dead_letters, (std::vector{letter("a", 1), letter("b", 2)}));
}

TEST(supervision_report, a_message_that_kills_again_counts_in_its_dead_letter) {
  std::vector<dead_letter> letters;
  add_dead_letter(letters, letter("a", 1));
  add_dead_letter(letters, letter("b", 1));
  add_dead_letter(letters, letter("a", 1));
  ASSERT_EQ(letters.size(), 2u);
  EXPECT_EQ(letters[0].kills, 2u);
  EXPECT_EQ(letters[1].kills, 1u);
}

TEST(supervision_report, only_the_newest_64_dead_letters_are_kept) {
  std::vector<dead_letter> letters;
  for (std::uint64_t id = 1; id <= 65; ++id) add_dead_letter(letters, letter("a", id));
  ASSERT_EQ(letters.size(), 64u);
  EXPECT_EQ(letters.front().id, request_id{2});
  EXPECT_EQ(letters.back().id, request_id{65});
}

}  // namespace
}  // namespace troupe::supervision::test
