#include "actors/apps/discovery/pipeline/classifier/features.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t size_features = 3;  // Every message has these in the group of lengths.
constexpr feature_group all_groups[] = {feature_group::anchored, feature_group::paired,
                                        feature_group::length, feature_group::word};

std::vector<std::uint8_t> text(std::string_view from) { return {from.begin(), from.end()}; }

feature_set set_of(const std::vector<std::vector<std::uint8_t>>& messages) {
  feature_set features;
  features.restart();
  for (const auto& bytes : messages) {
    features.add_message(bytes, static_cast<std::uint32_t>(bytes.size()));
  }
  return features;
}

std::set<feature_key> keys_of(const feature_set& features, feature_group group) {
  const auto keys = features.keys(group);
  return {keys.begin(), keys.end()};
}

TEST(features, a_feature_of_two_messages_is_counted_once) {
  const auto once = set_of({text("abcdefgh")});
  const auto twice = set_of({text("abcdefgh"), text("abcdefgh")});
  for (const auto group : all_groups) {
    EXPECT_EQ(once.keys(group).size(), twice.keys(group).size());
  }
}

TEST(features, an_empty_message_has_no_features) {
  const auto features = set_of({{}});
  for (const auto group : all_groups) EXPECT_TRUE(features.keys(group).empty());
}

TEST(features, anchored_values_exist_only_where_the_message_is_long_enough) {
  EXPECT_EQ(set_of({{7}}).keys(feature_group::anchored).size(), 1U);
  EXPECT_EQ(set_of({{7, 8}}).keys(feature_group::anchored).size(), 2U);
  const auto long_message = set_of({text("0123456789abcdef")});
  EXPECT_EQ(long_message.keys(feature_group::anchored).size(), 19U);
}

TEST(features, only_the_first_ten_bytes_are_paired) {
  const auto ten = set_of({text("0123456789")});
  const auto more = set_of({text("0123456789abcdefghijk")});
  EXPECT_EQ(ten.keys(feature_group::paired).size(), 45U);
  EXPECT_EQ(keys_of(ten, feature_group::paired), keys_of(more, feature_group::paired));
}

TEST(features, an_integer_that_may_be_the_message_length_gives_length_features) {
  std::vector<std::uint8_t> bytes(40, 0xff);
  bytes[2] = 0;
  bytes[3] = 36;  // the length of what follows these four bytes
  EXPECT_GT(set_of({bytes}).keys(feature_group::length).size(), size_features);
  bytes[3] = 41;  // more than the message has
  EXPECT_EQ(set_of({bytes}).keys(feature_group::length).size(), size_features);
}

TEST(features, length_features_use_the_length_on_the_wire_not_the_captured_length) {
  std::vector<std::uint8_t> bytes(20, 0xff);
  bytes[0] = 0x05;
  bytes[1] = 0xdc;  // 1500
  feature_set features;
  features.restart();
  features.add_message(bytes, 1500);
  EXPECT_GT(features.keys(feature_group::length).size(), size_features);
}

TEST(features, a_word_has_the_same_key_at_every_offset_and_in_any_case) {
  const auto first = keys_of(set_of({text("GET /x")}), feature_group::word);
  const auto later = keys_of(set_of({text("<< GET >>")}), feature_group::word);
  const auto moved = keys_of(set_of({text("<<<< get")}), feature_group::word);
  EXPECT_EQ(first.size(), 1U);
  EXPECT_EQ(first, later);
  EXPECT_EQ(later, moved);
}

TEST(features, keys_of_a_new_message_are_appended) {
  feature_set features;
  features.restart();
  features.add_message(text("first message"), 13);
  const auto before = features.keys(feature_group::paired);
  const std::vector<feature_key> kept(before.begin(), before.end());
  features.add_message(text("second message"), 14);
  const auto after = features.keys(feature_group::paired);
  ASSERT_GT(after.size(), kept.size());
  EXPECT_TRUE(std::ranges::equal(kept, after.first(kept.size())));
}

TEST(features, a_set_never_contains_a_key_twice) {
  constexpr std::uint64_t seed = 20'261;
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  feature_set features;
  for (int flow = 0; flow < 200; ++flow) {
    features.restart();
    for (int i = 0; i < 16; ++i) {
      const auto bytes = toy::random_bytes(random, random() % 65);
      features.add_message(bytes, static_cast<std::uint32_t>(bytes.size() + random() % 3));
    }
    for (const auto group : all_groups) {
      EXPECT_EQ(keys_of(features, group).size(), features.keys(group).size());
    }
  }
}

TEST(opening, at_most_three_segments_of_each_direction_are_used) {
  std::vector<segment> segments(9);
  segments[8].dir = direction::server_to_client;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    segments[i].packet = static_cast<std::uint32_t>(i + 1);
  }
  const auto used = used_segments(segments);
  ASSERT_EQ(used.size(), 4U);
  EXPECT_EQ(used[2].packet, 3U);
  EXPECT_EQ(used[3].packet, 9U);
}

TEST(opening, the_payload_of_a_segment_ends_with_the_buffer) {
  const std::vector<std::uint8_t> bytes(10);
  const flow_opening opening{transport::udp, {}, bytes};
  segment wrong;
  wrong.offset = 8;
  wrong.size = 100;
  EXPECT_EQ(opening.payload(wrong).size(), 2U);
  wrong.offset = 11;
  EXPECT_TRUE(opening.payload(wrong).empty());
}

TEST(opening, the_decision_points_are_after_one_two_four_and_all_segments) {
  std::vector<std::size_t> stages;
  for (std::size_t i = 1; i <= 6; ++i) {
    if (is_decision_point(i, 6)) stages.push_back(i);
  }
  EXPECT_EQ(stages, (std::vector<std::size_t>{1, 2, 4, 6}));
}

}  // namespace
}  // namespace troupe::classifier
