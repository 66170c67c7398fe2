#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include <random>
#include "tests/support/wild_group.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "bench/support/traffic.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe::worker {
namespace {

error run(const stage_table& table, stage_id stage, const traffic_group& traffic, findings& found) {
  bool cut_short = false;
  return table[static_cast<std::size_t>(stage)]({traffic, validation_level::strict, {}}, found,
                                                cut_short);
}

TEST(stage_functions, each_stage_adds_its_result_if_it_has_its_input) {
  const auto table = make_stage_table(nullptr, test::shipped_grammar());
  const auto traffic = bench::dns_like(40, 3);
  findings found;
  EXPECT_FALSE(run(table, stage_id::statistics, *traffic, found));
  EXPECT_FALSE(run(table, stage_id::grammar, *traffic, found));
  EXPECT_FALSE(run(table, stage_id::parser, *traffic, found));
  EXPECT_FALSE(run(table, stage_id::validator, *traffic, found));
  ASSERT_NE(found.validity, nullptr);
  EXPECT_EQ(found.stats->messages, 40U);
  EXPECT_EQ(found.parse->messages, 40U);
  EXPECT_EQ(found.validity->level, validation_level::strict);
}

TEST(stage_functions, a_stage_without_its_input_fails_with_its_own_code_and_adds_nothing) {
  const auto table = make_stage_table(nullptr, test::shipped_grammar());
  const auto traffic = bench::dns_like(4, 3);
  findings found;
  EXPECT_EQ(run(table, stage_id::grammar, *traffic, found).code, errc::grammar_failed);
  EXPECT_EQ(run(table, stage_id::parser, *traffic, found).code, errc::parser_failed);
  EXPECT_EQ(run(table, stage_id::validator, *traffic, found).code, errc::validator_failed);
  EXPECT_EQ(run(table, stage_id::classifier, *traffic, found).code, errc::classifier_failed);
  EXPECT_EQ(found, findings{});
}

TEST(stage_functions, without_a_model_the_grammar_stage_fails) {
  const auto table = make_stage_table(nullptr, nullptr);
  const auto traffic = bench::dns_like(40, 3);
  findings found;
  EXPECT_FALSE(run(table, stage_id::statistics, *traffic, found));
  EXPECT_EQ(run(table, stage_id::grammar, *traffic, found).code, errc::grammar_failed);
  EXPECT_EQ(found.grammar, nullptr);
}

TEST(stage_functions, a_group_without_payload_has_statistics_and_no_format) {
  const auto table = make_stage_table(nullptr, test::shipped_grammar());
  const traffic_group empty_group;
  findings found;
  EXPECT_FALSE(run(table, stage_id::statistics, empty_group, found));
  EXPECT_EQ(run(table, stage_id::grammar, empty_group, found).code, errc::grammar_failed);
}

TEST(stage_functions, a_stage_stopped_before_its_start_gives_a_result_that_is_cut_short) {
  const auto table = make_stage_table(nullptr, test::shipped_grammar());
  const auto traffic = bench::records(3000, 120, 3);
  findings found;
  ASSERT_FALSE(run(table, stage_id::statistics, *traffic, found));
  std::stop_source stopped;
  stopped.request_stop();
  const work_context context{quality_mode::accurate, 1, stopped.get_token()};
  bool cut_short = false;
  const auto error = table[static_cast<std::size_t>(stage_id::grammar)](
      {*traffic, validation_level::basic, context}, found, cut_short);
  EXPECT_FALSE(error);
  EXPECT_TRUE(cut_short);
  EXPECT_NE(found.grammar, nullptr);
}

TEST(stage_functions, work_on_every_group_that_the_check_accepts) {
  const auto stages = make_stage_table(nullptr, test::shipped_grammar());
  int accepted = 0;
  for (std::uint32_t seed = 1; seed <= 10'000; ++seed) {
    std::mt19937 random(seed);
    const auto group = test::make_wild_group([&] { return static_cast<std::uint32_t>(random()); });
    if (check(group)) continue;
    ++accepted;
    findings found;
    for (const auto& stage : stages) {
      bool cut_short = false;
      static_cast<void>(stage({group, validation_level::standard, {}}, found, cut_short));
    }
  }
  EXPECT_GT(accepted, 100);
}

}  // namespace
}  // namespace troupe::worker
