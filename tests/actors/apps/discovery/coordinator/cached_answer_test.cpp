#include "actors/apps/discovery/coordinator/cached_answer.hpp"

#include <gtest/gtest.h>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;

TEST(cache_key, differs_by_every_part_that_decides_an_answer_and_not_by_deadline_or_identity) {
  const content_hash input{1, 2};
  discovery_request base;
  const auto key = cache_key_of(input, base, 7);
  auto other = base;
  other.mode = quality_mode::fast;
  EXPECT_NE(cache_key_of(input, other, 7), key);
  other = base;
  other.level = validation_level::strict;
  EXPECT_NE(cache_key_of(input, other, 7), key);
  other = base;
  other.seed = 1;
  EXPECT_NE(cache_key_of(input, other, 7), key);
  other = base;
  other.only_stages = {stage_id::classifier};
  EXPECT_NE(cache_key_of(input, other, 7), key);
  EXPECT_NE(cache_key_of(input, base, 8), key);
  EXPECT_NE(cache_key_of({1, 3}, base, 7), key);
  other = base;
  other.budget = 1s;
  other.id = {9};
  EXPECT_EQ(cache_key_of(input, other, 7), key);
}

TEST(from_cache, gives_the_findings_under_the_new_requests_identity_and_times) {
  discovery_result held;
  held.found.grammar = std::make_shared<format>();
  held.elapsed = 50ms;
  discovery_request request;
  request.id = {7};
  request.input = std::make_shared<traffic_group>();
  const auto result = from_cache(held, request, 100ms, 10us);
  EXPECT_EQ(result->found.grammar, held.found.grammar);
  EXPECT_EQ(result->id, request_id{7});
  EXPECT_EQ(result->elapsed, 10us);
  EXPECT_TRUE(result->from_cache);
  EXPECT_TRUE(from_cache(held, request, 100ms, 100ms)->in_time);
  EXPECT_FALSE(from_cache(held, request, 100ms, 100ms + 1ns)->in_time);
}

TEST(from_cache, gives_the_trace_and_the_name_of_the_new_request) {
  auto group = std::make_shared<traffic_group>();
  group->name = "UDP/9";
  discovery_request request;
  request.trace = {8, 9};
  request.input = group;
  const auto result = from_cache({}, request, 100ms, 10us);
  EXPECT_EQ(result->trace, request.trace);
  EXPECT_EQ(result->group, "UDP/9");
}

TEST(cache_key, depends_on_the_whole_input_hash_and_on_the_set_of_wanted_stages) {
  const auto key_of = [](std::vector<stage_id> stages, content_hash input = {1, 2}) {
    discovery_request request;
    request.only_stages = std::move(stages);
    return cache_key_of(input, request, 7);
  };
  using enum stage_id;
  EXPECT_NE(key_of({}), key_of({}, {2, 2}));
  EXPECT_NE(key_of({}), key_of({statistics}));
  EXPECT_NE(key_of({parser, classifier}), key_of({classifier}));
  EXPECT_EQ(key_of({parser, classifier}), key_of({classifier, parser, parser}));
}

}  // namespace
}  // namespace troupe::discovery
