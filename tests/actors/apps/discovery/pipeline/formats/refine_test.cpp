#include "actors/apps/discovery/pipeline/formats/refine.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/formats/format_diff.hpp"
#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/formats/merge_ends.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_ends_counter.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/parse_all.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"

namespace troupe::formats {
namespace {

using test::big;
using test::group_of;
using test::noise;
using test::payload;

/// Returns a message of kind, 0xbeef, id, length and as many bytes: text for kind 2, otherwise
/// noise.
payload message_of(std::uint8_t kind, std::uint16_t id, std::size_t size, std::mt19937_64& random) {
  using test::operator+;
  auto header = big(kind, 1) + big(0xbeef, 2) + big(id, 2);
  if (kind == 2)
    return header + big(size, 2) + payload(size, static_cast<std::uint8_t>('a' + id % 20));
  return header + big(4, 2) + noise(random, 4);
}

std::vector<payload> messages(std::uint8_t kinds, std::size_t count, std::mt19937_64& random) {
  std::vector<payload> payloads;
  for (std::size_t i = 0; i < count; ++i)
    payloads.push_back(message_of(static_cast<std::uint8_t>(1 + i % kinds),
                                  static_cast<std::uint16_t>(100 + i), 3 + random() % 20, random));
  return payloads;
}

const field& field_at(const format& format, std::size_t type, std::size_t index) {
  return std::get<field>(format.types.at(type).elements.at(index).node);
}

TEST(refine, more_messages_that_fit_change_the_counts_but_not_the_version) {
  std::mt19937_64 random(1);
  const auto stored = test::infer(group_of(messages(2, 60, random)));
  const auto found =
      refine(stored, group_of(messages(2, 40, random)), {}, *test::shipped_grammar());
  EXPECT_EQ(found.fitting, 40U);
  EXPECT_EQ(found.not_fitting, 0U);
  EXPECT_TRUE(found.remarks.empty());
  EXPECT_EQ(found.updated.version, stored.version);
  EXPECT_EQ(identity_of(found.updated), identity_of(stored));
  EXPECT_EQ(found.updated.ends.seen, 100U);
  std::uint64_t seen = 0;
  for (const auto& type : found.updated.types) seen += type.seen;
  EXPECT_EQ(seen, 100U);
}

TEST(refine, a_new_tag_in_a_tree_is_added_to_the_known_ones) {
  const auto traffic_with_tag = [](std::uint8_t tag) {
    std::vector<payload> payloads;
    for (std::uint8_t i = 0; i < 40; ++i)
      payloads.push_back({0x30, 9, 2, 1, i, 4, 1, i, tag, 1, static_cast<std::uint8_t>(i * 37)});
    return group_of(payloads);
  };
  const auto tags = [](const format& format) {
    return std::get<ber_tree>(format.types.at(0).elements.at(0).node).tags;
  };
  const auto stored = test::infer(traffic_with_tag(4));
  const std::vector<known_value> before{{"\x02", 40}, {"\x04", 40}, {"\x30", 40}};
  ASSERT_EQ(tags(stored), before);
  const auto found = refine(stored, traffic_with_tag(5), {}, *test::shipped_grammar());
  const std::vector<known_value> after{{"\x02", 80}, {"\x04", 80}, {"\x30", 80}, {"\x05", 40}};
  EXPECT_EQ(tags(found.updated), after);
  const auto& tree = std::get<ber_tree>(found.updated.types.at(0).elements.at(0).node);
  EXPECT_DOUBLE_EQ(tree.unlisted.value(), 1.0 / 81) << "no tag in one message alone";
  EXPECT_EQ(found.updated.version, stored.version + 1);
}

TEST(refine, a_new_keyword_value_makes_a_new_type_and_a_new_version) {
  std::mt19937_64 random(2);
  const auto stored = test::infer(group_of(messages(2, 60, random)));
  ASSERT_EQ(stored.types.size(), 2U);
  std::vector<payload> fresh;
  for (std::uint16_t i = 0; i < 20; ++i) fresh.push_back(message_of(9, i, 3 + i % 7U, random));
  const auto group = group_of(fresh);
  const auto found = refine(stored, group, {}, *test::shipped_grammar());
  ASSERT_EQ(found.updated.types.size(), 3U);
  EXPECT_EQ(found.updated.version, stored.version + 1);
  EXPECT_EQ(found.updated.types[2].seen, 20U);
  EXPECT_EQ(found.not_fitting, 20U);
  ASSERT_EQ(found.remarks.size(), 1U);
  EXPECT_FALSE(parser::check_format(found.updated));
  EXPECT_EQ(parser::parse_all(found.updated, group, {}).parsed, 20U);
  // The second time, the type is already known.
  const auto again = refine(found.updated, group, {}, *test::shipped_grammar());
  EXPECT_EQ(again.updated.version, found.updated.version);
  EXPECT_EQ(again.fitting, 20U);
}

/// Returns messages of the battery with the type 0x85 and a body of three bytes.
std::vector<payload> alarms(const checksum_relation& rule, std::uint64_t count) {
  using test::operator+;
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < count; ++i) {
    const auto covered = payload{0x85, 3} + big(0x90 + 5 * i, 1) + big(0x0a0b0c + 977 * i, 3);
    payloads.push_back(payload{0xa5} + covered +
                       test::little_endian(parser::checksum_function(rule)(covered), 2));
  }
  return payloads;
}

const field* checksum_of(const message_type& type) {
  for (const auto& element : type.elements)
    if (const auto* leaf = std::get_if<field>(&element.node); leaf != nullptr && leaf->sums)
      return leaf;
  return nullptr;
}

TEST(refine, a_new_type_gets_the_header_and_the_checksum_of_the_stored_types) {
  const auto rule = *checksum_of(test::infer(group_of(test::battery_messages())).types[0])->sums;
  for (const bool is_hex : {false, true}) {
    const auto on_wire = [&](const std::vector<payload>& payloads) {
      return group_of(is_hex ? test::as_hex_text(payloads) : payloads);
    };
    const auto stored = test::infer(on_wire(test::battery_messages()));
    for (const auto count : {1U, 2U, 12U}) {
      SCOPED_TRACE(testing::Message() << count << (is_hex ? " lines of hex" : " messages"));
      const auto group = on_wire(alarms(rule, count));
      const auto updated = refine(stored, group, {}, *test::shipped_grammar()).updated;
      ASSERT_EQ(updated.types.size(), 3U);
      for (std::size_t i = 0; i < 4; ++i) {
        EXPECT_EQ(field_at(updated, 2, i).name, field_at(stored, 0, i).name);
        EXPECT_EQ(field_at(updated, 2, i).size, field_at(stored, 0, i).size);
        EXPECT_EQ(field_at(updated, 2, i).measures, field_at(stored, 0, i).measures);
      }
      ASSERT_NE(checksum_of(updated.types[2]), nullptr);
      EXPECT_EQ(checksum_of(updated.types[2])->sums, checksum_of(stored.types[0])->sums);
      EXPECT_FALSE(parser::check_format(updated));
      EXPECT_EQ(parser::parse_all(updated, group, {}).parsed, count);
    }
  }
}

TEST(refine, a_new_type_does_not_get_a_length_or_checksum_that_is_wrong_in_its_messages) {
  const auto stored = test::infer(group_of(test::battery_messages()));
  const auto updated =
      refine(stored, group_of({{0xa5, 0x85, 9, 1, 2, 3, 4, 5}}), {}, *test::shipped_grammar())
          .updated;
  ASSERT_EQ(updated.types.size(), 3U);
  EXPECT_EQ(checksum_of(updated.types[2]), nullptr);
  for (const auto& element : updated.types[2].elements)
    EXPECT_FALSE(std::get<field>(element.node).measures);
}

TEST(refine, a_new_type_of_text_lines_gets_the_stored_checksum) {
  const auto stored = test::infer(group_of(test::sentences()));
  const auto group = group_of({test::text("$WXERR,7*51\r\n")});
  const auto updated = refine(stored, group, {}, *test::shipped_grammar()).updated;
  ASSERT_EQ(updated.types.size(), 3U);
  EXPECT_NE(checksum_of(updated.types[2]), nullptr);
  EXPECT_EQ(parser::parse_all(updated, group, {}).parsed, 1U);
}

format one_byte_format(field_kind kind, std::vector<known_value> values) {
  format result;
  field only;
  only.name = "kind";
  only.kind = kind;
  only.size.bytes = 1;
  only.values = std::move(values);
  only.minimum = 7;
  only.maximum = 7;
  message_type type;
  type.name = "message";
  type.seen = 10;
  type.shortest = type.longest = 1;
  type.elements = {{only}};
  result.types = {type};
  result.type_selector.types[{}] = 0;
  return result;
}

TEST(refine, a_constant_with_a_second_value_becomes_an_enumeration) {
  const auto stored = one_byte_format(field_kind::constant, {{"\x07", 10}});
  const auto found = refine(stored, group_of({{7}, {9}, {9}}), {}, *test::shipped_grammar());
  const auto& refined = field_at(found.updated, 0, 0);
  EXPECT_EQ(refined.kind, field_kind::enumeration);
  EXPECT_EQ(refined.values, (std::vector<known_value>{{"\x07", 11}, {"\x09", 2}}));
  EXPECT_EQ(refined.maximum, 9U);
  EXPECT_EQ(found.updated.version, 2U);
  EXPECT_EQ(found.updated.types[0].seen, 13U);
}

TEST(refine, an_enumeration_keeps_16_values_and_becomes_a_number_with_17) {
  std::vector<payload> other_values;
  for (std::uint8_t value = 8; value < 23; ++value) other_values.push_back({value});
  const auto stored = one_byte_format(field_kind::enumeration, {{"\x07", 10}});
  EXPECT_EQ(
      field_at(refine(stored, group_of(other_values), {}, *test::shipped_grammar()).updated, 0, 0)
          .values.size(),
      16U);
  other_values.push_back({23});
  const auto many = refine(stored, group_of(other_values), {}, *test::shipped_grammar()).updated;
  EXPECT_EQ(field_at(many, 0, 0).kind, field_kind::number);
  EXPECT_TRUE(field_at(many, 0, 0).values.empty());
}

TEST(refine, a_body_is_inferred_again_if_more_messages_contradict_it_than_fit) {
  std::vector<payload> longer(10, payload{7, 1});
  const auto stored = one_byte_format(field_kind::constant, {{"\x07", 10}});
  const auto kept = refine(stored, group_of(longer), {}, *test::shipped_grammar());
  EXPECT_EQ(kept.not_fitting, 10U);
  EXPECT_EQ(kept.updated.version, 1U);
  ASSERT_EQ(kept.remarks.size(), 1U);
  longer.push_back({7, 2});
  const auto group = group_of(longer);
  const auto replaced = refine(stored, group, {}, *test::shipped_grammar());
  EXPECT_EQ(replaced.updated.version, 2U);
  EXPECT_EQ(parser::parse_all(replaced.updated, group, {}).parsed, 11U);
}

TEST(refine, an_empty_group_changes_nothing) {
  const auto stored = one_byte_format(field_kind::constant, {{"\x07", 10}});
  EXPECT_EQ(refine(stored, group_of({}), {}, *test::shipped_grammar()).updated, stored);
}

TEST(merged_ends, merged_ends_equal_the_ends_of_all_messages_together) {
  constexpr std::uint64_t seed = 92'000;
  SCOPED_TRACE(seed);
  std::mt19937_64 random(seed);
  for (int round = 0; round < 300; ++round) {
    grammar::message_ends_counter a;
    grammar::message_ends_counter b;
    grammar::message_ends_counter all;
    const auto step = 1 + random() % 4;
    const auto count = 1 + random() % (round % 3 == 0 ? 200 : 12);
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto bytes = noise(random, step * (1 + random() % 90));
      all.add(bytes);
      (random() % 2 == 0 ? a : b).add(bytes);
    }
    EXPECT_EQ(merge_ends(a.summary(), b.summary()), all.summary());
  }
}

}  // namespace
}  // namespace troupe::formats
