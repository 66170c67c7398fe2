#include "actors/apps/discovery/coordinator/background_completion.hpp"

#include <gtest/gtest.h>

namespace troupe::discovery {
namespace {

constexpr content_hash key{1, 1};
constexpr content_hash other_key{2, 2};

/// A partial result with a stage that ended like this.
discovery_result partial(stage_report::outcome outcome = stage_report::outcome::late) {
  discovery_result result;
  result.partial = true;
  result.stages.emplace_back().state = outcome;
  return result;
}

TEST(background_completion, completes_partial_results_and_those_of_mode_fast) {
  discovery_result fast;
  fast.fallback_used = fallback::fast;
  EXPECT_TRUE(background_completion().begin(key, partial()));
  EXPECT_TRUE(background_completion().begin(key, fast));
  EXPECT_FALSE(background_completion().begin(key, {}));
}

TEST(background_completion, a_failed_stage_would_fail_again) {
  EXPECT_FALSE(background_completion().begin(key, partial(stage_report::outcome::failed)));
}

TEST(background_completion, completes_one_result_at_a_time) {
  background_completion completion;
  EXPECT_TRUE(completion.begin(key, partial()));
  EXPECT_FALSE(completion.begin(other_key, partial()));
  completion.end();
  EXPECT_TRUE(completion.begin(other_key, partial()));
}

TEST(background_completion, does_not_try_the_same_result_twice_in_a_row) {
  background_completion completion;
  EXPECT_TRUE(completion.begin(key, partial()));
  completion.end();
  EXPECT_FALSE(completion.begin(key, partial()));
  EXPECT_TRUE(completion.begin(other_key, partial()));
  completion.end();
  EXPECT_TRUE(completion.begin(key, partial()));
}

TEST(background_completion, tries_a_result_again_after_it_was_complete_once) {
  background_completion completion;
  EXPECT_TRUE(completion.begin(key, partial()));
  completion.end();
  completion.note_complete(other_key);
  EXPECT_FALSE(completion.begin(key, partial()));
  completion.note_complete(key);
  EXPECT_TRUE(completion.begin(key, partial()));
}

}  // namespace
}  // namespace troupe::discovery
