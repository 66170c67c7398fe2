#include "actors/apps/discovery/pipeline/validator/validator.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/validator/value_rules.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_formats.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/wild_formats.hpp"
#include "tests/actors/apps/discovery/pipeline/validator/judging.hpp"

namespace troupe::validator {
namespace {

using namespace build;    // NOLINT(google-build-using-namespace): the words of these tests
using namespace judging;  // NOLINT(google-build-using-namespace): as above
using enum validation_level;

format with_values(field_kind kind, std::vector<known_value> values) {
  auto value_field = leaf("kind", fixed(1), kind);
  value_field.values = std::move(values);
  return format_of({{value_field}});
}

TEST(validator, basic_checks_lengths_only) {
  const auto format = with_values(field_kind::constant, {{"a", 100}});
  EXPECT_EQ(verdict_on(format, {"62"}, basic), "valid");
  EXPECT_EQ(verdict_on(format, {"61", "6161"}, basic),
            "1 1 basic : 1 bytes follow the last element");
}

TEST(validator, a_constant_or_enumeration_accepts_only_known_values) {
  EXPECT_EQ(verdict_on(with_values(field_kind::constant, {{"a", 16}}), {"61", "62"}, standard),
            "1 0 standard kind: holds 62 instead of 61");
  EXPECT_EQ(
      verdict_on(with_values(field_kind::enumeration, {{"a", 9}, {"b", 8}}), {"63"}, standard),
      "0 0 standard kind: holds 63 instead of one of 2 known values");
}

TEST(validator, a_list_of_values_from_too_few_messages_forbids_nothing) {
  EXPECT_EQ(verdict_on(with_values(field_kind::constant, {{"a", 15}}), {"62"}, standard), "valid");
}

TEST(validator, a_list_of_values_forbids_nothing_if_new_ones_are_expected) {
  const auto closed = with_values(field_kind::enumeration, {{"a", 500}, {"b", 1}});
  const auto open = with_values(field_kind::enumeration, {{"a", 499}, {"b", 1}});
  EXPECT_EQ(verdict_on(closed, {"63"}, standard),
            "0 0 standard kind: holds 63 instead of one of 2 known values");
  EXPECT_EQ(verdict_on(open, {"63"}, standard), "valid");
}

TEST(validator, a_number_must_be_near_the_range_seen) {
  auto number = leaf("n", fixed(1));
  number.minimum = 100;
  number.maximum = 109;
  auto format = format_of({{number}});
  format.types[0].seen = 50;
  format.types[0].longest = format.types[0].shortest = 1;
  EXPECT_EQ(verdict_on(format, {"5a", "77"}, standard), "valid");  // 90 and 119
  EXPECT_EQ(verdict_on(format, {"59"}, standard), "0 0 standard n: holds 89; seen were 100 to 109");
  EXPECT_EQ(verdict_on(format, {"78"}, standard),
            "0 0 standard n: holds 120; seen were 100 to 109");
  format.types[0].seen = 49;
  EXPECT_EQ(verdict_on(format, {"78"}, standard), "valid");
}

TEST(validator, the_probability_of_unlisted_values_in_the_format_decides) {
  auto value_field = leaf("kind", fixed(1), field_kind::constant);
  value_field.values = {{"a", 1000}};
  value_field.unlisted = value_rules::unlisted_threshold;
  EXPECT_EQ(verdict_on(format_of({{value_field}}), {"62"}, standard), "valid");
  value_field.unlisted = value_rules::unlisted_threshold - 0.001;
  EXPECT_EQ(verdict_on(format_of({{value_field}}), {"62"}, standard),
            "0 0 standard kind: holds 62 instead of 61");
}

TEST(validator, an_unknown_message_type_is_a_violation_at_standard) {
  auto format = format_of({{leaf("all", rest())}});
  format.types[0].seen = 100;
  format.types[0].longest = 9;
  format.type_selector = {{{keyword::source::bytes, 0, 1}}, {{{"a"}, 0}}, 0};
  EXPECT_EQ(verdict_on(format, {"62"}, basic), "valid");
  EXPECT_EQ(verdict_on(format, {"62"}, standard), "0 0 standard : the message type is unknown");
  format.types[0].seen = 15;
  EXPECT_EQ(verdict_on(format, {"62"}, standard), "valid");
}

TEST(validator, a_message_must_be_about_as_long_as_others_of_its_type) {
  auto format = format_of({{leaf("all", rest())}});
  format.types[0].seen = 16;
  format.types[0].shortest = 3;
  format.types[0].longest = 4;
  EXPECT_EQ(verdict_on(format, {"01", "010203040506"}, standard), "valid");
  EXPECT_EQ(verdict_on(format, {""}, standard),
            "0 0 standard : 0 bytes; messages of type message had 3 to 4");
  EXPECT_EQ(verdict_on(format, {"01020304050607"}, standard),
            "0 0 standard : 7 bytes; messages of type message had 3 to 4");
}

TEST(validator, binary_in_a_text_protocol_is_a_violation_at_standard) {
  text_lines lines;
  lines.name = "lines";
  auto format = format_of({{lines}});
  format.is_text = true;
  EXPECT_EQ(verdict_on(format, {"47 45 54 20 2f 0d 0a", "c3a4 47 45 54 20 2f"}, standard), "valid");
  EXPECT_EQ(verdict_on(format, {"16 03 01 02 00 01 41 42"}, standard),
            "0 0 standard : is not text");
}

format measured(length_relation relation, size_rule data) {
  auto length = leaf("length", fixed(1), field_kind::length);
  length.measures = relation;
  return format_of({{length}, {leaf("data", std::move(data))}});
}

/// Returns a format of one element that takes any bytes, inferred from 50 messages. `fill` sets how
/// these messages ended.
template <class Fill>
format any_bytes(Fill fill) {
  auto format = format_of({{leaf("all", rest())}});
  format.types[0].ends.seen = 50;
  fill(format.types[0].ends);
  return format;
}

TEST(validator, strict_checks_the_last_bytes_of_a_message) {
  const auto format = any_bytes([](auto& ends) { ends.last_two = {{"\r\n", 49}}; });
  EXPECT_EQ(verdict_on(format, {"61 0d 0a", "0d 0a"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"61 0d"}, standard), "valid");
  EXPECT_EQ(verdict_on(format, {"61 0d"}, strict), "0 2 strict : ends in 61 0d instead of 0d 0a");
  EXPECT_EQ(verdict_on(format, {"0a"}, strict), "0 1 strict : ends in 0a instead of 0d 0a");
  const auto wider = any_bytes([](auto& ends) { ends.last_byte = {{"a", 25}, {"b", 24}}; });
  EXPECT_EQ(verdict_on(wider, {"61", "62"}, strict), "valid");
  EXPECT_EQ(verdict_on(wider, {"63"}, strict),
            "0 1 strict : ends in 63 instead of one of 2 known ends");
}

TEST(validator, ends_forbid_nothing_after_few_messages_or_if_new_ones_are_expected) {
  auto few = any_bytes([](auto& ends) {
    ends.last_byte = {{"a", 48}};
    ends.sizes = {{1, 48}};
  });
  few.types[0].ends.seen = 49;
  EXPECT_EQ(verdict_on(few, {"6262"}, strict), "valid");
  const auto open = any_bytes([](auto& ends) {
    ends.last_byte = {{"a", 48}, {"c", 1}};
    ends.sizes = {{1, 48}, {3, 1}};
  });
  EXPECT_EQ(verdict_on(open, {"6262"}, strict), "valid");
}

TEST(validator, strict_checks_the_sizes_of_a_type) {
  const auto format = any_bytes([](auto& ends) { ends.sizes = {{2, 30}, {4, 19}}; });
  EXPECT_EQ(verdict_on(format, {"0101", "01010101"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"010101"}, strict),
            "0 3 strict : 3 bytes instead of one of 2 known sizes");
}

TEST(validator, the_largest_size_is_a_limit_at_strict_if_several_messages_have_it) {
  const auto format = any_bytes([](auto& ends) {
    ends.shortest = {2, 3};
    ends.longest = {4, 4};
  });
  EXPECT_EQ(verdict_on(format, {"01", "010101"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"0101010101"}, strict), "0 5 strict : 5 bytes, the most were 4");
}

TEST(validator, sizes_must_keep_their_common_step_at_strict) {
  const auto format = any_bytes([](auto& ends) {
    ends.step = 4;
    ends.remainder = 2;
  });
  EXPECT_EQ(verdict_on(format, {"0101", "010101010101"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"01010101"}, strict),
            "0 4 strict : 4 bytes are no multiple of 4 and 2");
}

TEST(validator, messages_of_only_text_must_stay_text_at_strict) {
  const auto format = any_bytes([](auto& ends) { ends.only_text = 50; });
  EXPECT_EQ(verdict_on(format, {"61 0a"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"61 00"}, strict), "0 2 strict : is not only text");
}

TEST(validator, sizes_and_ends_are_not_checked_if_messages_state_their_size) {
  auto format = measured(
      {.covered = length_relation::covers::rest, .target = 0, .unit = 1, .bias = 0}, rest());
  format.types[0].shortest = format.types[0].longest = 4;
  format.types[0].seen = 98;
  format.types[0].ends.seen = format.ends.seen = 98;
  format.types[0].ends.sizes = format.ends.sizes = {{3, 98}};
  format.types[0].ends.last_byte = format.ends.last_byte = {{"a", 98}};
  EXPECT_EQ(verdict_on(format, {"03 616162"}, strict), "valid");
  std::get<field>(format.types[0].elements[0].node).measures.reset();
  EXPECT_EQ(verdict_on(format, {"03 616162"}, strict), "0 4 strict : ends in 62 instead of 61");
}

TEST(validator, zero_bytes_behind_a_tree_are_a_violation_at_strict) {
  const auto format = format_of({{ber_tree{.name = "tree", .confidence = 0, .evidence = {}}}});
  EXPECT_EQ(verdict_on(format, {"30 03 02 01 05"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"30 03 02 01 05 00 00"}, standard), "valid");
  EXPECT_EQ(verdict_on(format, {"30 03 02 01 05 00 00"}, strict),
            "0 5 strict tree[1].tag: the tag 0 is reserved");
}

TEST(validator, a_new_tag_is_a_violation_at_strict_if_none_is_expected) {
  auto tree = ber_tree{.name = "tree", .confidence = 0, .evidence = {}};
  tree.tags = {{"\x30", 9}, {"\x02", 9}};
  EXPECT_EQ(verdict_on(format_of({{tree}}), {"30 03 04 01 05"}, strict), "valid")
      << "nothing is known";
  tree.unlisted = value_rules::unlisted_threshold;
  EXPECT_EQ(verdict_on(format_of({{tree}}), {"30 03 04 01 05"}, strict), "valid");
  tree.unlisted = value_rules::unlisted_threshold - 0.001;
  EXPECT_EQ(verdict_on(format_of({{tree}}), {"30 03 02 01 05"}, strict), "valid");
  EXPECT_EQ(verdict_on(format_of({{tree}}), {"30 03 04 01 05"}, standard), "valid");
  EXPECT_EQ(verdict_on(format_of({{tree}}), {"30 03 04 01 05"}, strict),
            "0 2 strict tree[0][0].tag: the tag 04 is none of the known ones");
}

TEST(validator, strict_compares_length_fields_with_what_they_cover) {
  using covers = length_relation::covers;
  const auto by_message =
      measured({.covered = covers::message, .target = 0, .unit = 1, .bias = 0}, rest());
  EXPECT_EQ(verdict_on(by_message, {"03 0102"}, strict), "valid");
  EXPECT_EQ(verdict_on(by_message, {"04 0102"}, standard), "valid");
  EXPECT_EQ(verdict_on(by_message, {"04 0102"}, strict),
            "0 0 strict length: says 4, 3 bytes in the message");
  const auto by_rest =
      measured({.covered = covers::rest, .target = 0, .unit = 2, .bias = -4}, rest());
  EXPECT_EQ(verdict_on(by_rest, {"03 0102"}, strict), "valid");
  EXPECT_EQ(verdict_on(by_rest, {"03 010203"}, strict),
            "0 0 strict length: says 3 times 2 plus -4, 3 bytes follow");
  const auto by_element =
      measured({.covered = covers::element, .target = 1, .unit = 1, .bias = 0}, rest());
  EXPECT_EQ(verdict_on(by_element, {"02 0102", "02 010203"}, strict),
            "1 0 strict length: says 2, 3 bytes are there");
}

TEST(validator, strict_compares_count_fields_with_the_items) {
  auto count = leaf("count", fixed(1), field_kind::count);
  count.measures =
      length_relation{.covered = length_relation::covers::items, .target = 1, .unit = 1, .bias = 0};
  const auto format = format_of({{count}, {repeated("items", {{leaf("v", fixed(2))}})}});
  EXPECT_EQ(verdict_on(format, {"02 0001 0002", "03 0001 0002"}, strict),
            "1 0 strict count: says 3, 2 items are there");
}

TEST(validator, strict_computes_checksums) {
  auto sum = leaf("sum", fixed(1), field_kind::checksum);
  sum.sums = checksum_relation{checksum_relation::algorithm::sum, 0, 0};
  const auto format = format_of({{leaf("data", rest(1))}, {sum}});
  EXPECT_EQ(verdict_on(format, {"010203 06", "010203 07"}, strict),
            "1 3 strict sum: SUM-8 is 6, the field says 7");
}

format counter(std::int64_t step) {
  auto number = leaf("number", fixed(1), field_kind::sequence);
  number.step = step;
  return format_of({{number}});
}

TEST(validator, enterprise_accepts_counters_that_wrap_around) {
  EXPECT_EQ(verdict_on(counter(1), {"fe", "ff", "00", "01"}, enterprise), "valid");
  EXPECT_EQ(verdict_on(counter(-2), {"03", "01", "ff"}, enterprise), "valid");
}

TEST(validator, a_counter_may_repeat_and_jump_ahead_but_not_go_far_back) {
  auto format = format_of({{leaf("number", fixed(2), field_kind::sequence)}});
  std::get<field>(format.types[0].elements[0].node).step = 1;
  EXPECT_EQ(verdict_on(format, {"1000", "1000", "1400", "13f0"}, enterprise), "valid");
  EXPECT_EQ(verdict_on(format, {"1000", "1401"}, enterprise),
            "1 0 enterprise number: is 5121 after 4096; its step is 1");
  EXPECT_EQ(verdict_on(format, {"1000", "0fef"}, enterprise),
            "1 0 enterprise number: is 4079 after 4096; its step is 1");
  EXPECT_EQ(verdict_on(format, {"1000", "0fef"}, strict), "valid");
  std::get<field>(format.types[0].elements[0].node).minimum = 1;
  EXPECT_EQ(verdict_on(format, {"1000", "0001"}, enterprise), "valid");
}

TEST(validator, counters_are_checked_for_each_flow_and_direction) {
  auto group = group_of({"10", "f0", "11"});
  group.messages[1].dir = direction::server_to_client;
  auto format = format_of({{leaf("number", fixed(1), field_kind::sequence)}});
  std::get<field>(format.types[0].elements[0].node).step = 1;
  EXPECT_EQ(validate(format, group, enterprise, {}).valid, 3U);
}

TEST(validator, enterprise_checks_which_type_follows_which) {
  auto format = format_of({{leaf("kind", fixed(1))}});
  format.types[0].name = "ask";
  format.types.push_back(format.types[0]);
  format.types[1].name = "answer";
  format.type_selector = {{{keyword::source::bytes, 0, 1}}, {{{"a"}, 0}, {{"b"}, 1}}, 0};
  format.transitions = {{0, 1, 20}, {1, 0, 15}};
  EXPECT_EQ(verdict_on(format, {"61", "62", "61", "62", "62"}, enterprise), "valid");
  EXPECT_EQ(verdict_on(format, {"61", "61"}, enterprise),
            "1 0 enterprise : ask never came after ask");
  EXPECT_EQ(verdict_on(format, {"61", "61"}, strict), "valid");
}

TEST(validator, violations_are_counted_by_level_and_the_first_64_are_kept) {
  const auto format = with_values(field_kind::constant, {{"a", 100}});
  const auto result =
      validate(format, group_of(std::vector<std::string>(70, "6262")), standard, {});
  EXPECT_EQ(result.messages, 70U);
  EXPECT_EQ(result.valid, 0U);
  EXPECT_EQ(result.violations.size(), 64U);
  EXPECT_EQ(result.violations_by_level, (std::array<std::uint64_t, 4>{70, 70, 0, 0}));
}

TEST(validator, a_stop_request_ends_the_validation) {
  std::stop_source stop;
  stop.request_stop();
  work_context work;
  work.stop = stop.get_token();
  const auto result = validate(format_of({}), group_of({"61"}), basic, work);
  EXPECT_TRUE(result.cut_short);
  EXPECT_EQ(result.messages, 0U);
}

TEST(validator_properties, each_level_finds_all_violations_of_the_level_before_it) {
  for (std::uint64_t seed = 30'000; seed < 30'300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    const auto generated = parser::make_random_case(seed, 10);
    traffic_group group;
    group.flows.resize(1);
    for (const auto& sample : generated.samples) {
      const auto bytes = parser::mutated(sample.bytes, random);
      message added;
      added.dir = sample.dir;
      added.offset = static_cast<std::uint32_t>(group.bytes.size());
      added.size = static_cast<std::uint32_t>(bytes.size());
      group.bytes.insert(group.bytes.end(), bytes.begin(), bytes.end());
      group.messages.push_back(added);
    }
    for (const auto& format : {generated.message_format, parser::make_wild_format(seed)}) {
      auto before = validate(format, group, basic, {});
      for (const auto level : {standard, strict, enterprise}) {
        const auto now = validate(format, group, level, {});
        ASSERT_LE(now.valid, before.valid);
        for (std::size_t i = 0; i < static_cast<std::size_t>(level); ++i)
          ASSERT_EQ(now.violations_by_level[i], before.violations_by_level[i]);
        before = now;
      }
    }
  }
}

}  // namespace
}  // namespace troupe::validator
