// Messages unlike all known ones, for formats to which new ones are expected.

#include <gtest/gtest.h>

#include "tests/actors/apps/discovery/pipeline/validator/judging.hpp"

namespace troupe::validator {
namespace {

using namespace build;    // NOLINT(google-build-using-namespace): the words of these tests
using namespace judging;  // NOLINT(google-build-using-namespace): as above
using enum validation_level;

/// Returns a type of which `seen` messages occurred, each of one byte.
message_type type_of_one_byte(std::uint64_t seen) {
  message_type type;
  type.name = "type_" + std::to_string(seen);
  type.elements = {{leaf("all", fixed(1))}};
  type.seen = seen;
  type.shortest = type.longest = 1;
  type.ends.seen = seen;
  type.ends.sizes = {{1, seen}};
  return type;
}

/// Returns a format with the types "a" and "b", which the first byte selects.
format two_types(message_type first, message_type second) {
  format result;
  result.types = {std::move(first), std::move(second)};
  result.type_selector = {{{keyword::source::bytes, 0, 1}}, {{{"a"}, 0}, {{"b"}, 1}}, 0};
  return result;
}

TEST(validator, a_layout_is_not_settled_if_new_sizes_are_expected) {
  // Of 100 messages, 3 may be rejected although they are genuine. Expected are 1 in 91 of the first
  // type and 1 in 11 of the second.
  auto format = two_types(type_of_one_byte(90), type_of_one_byte(10));
  EXPECT_EQ(verdict_on(format, {"6161"}, basic), "0 1 basic : 1 bytes follow the last element");
  EXPECT_EQ(verdict_on(format, {"6262"}, basic), "0 1 basic : 1 bytes follow the last element");
  format.types[1].ends.sizes = {{1, 4}, {2, 1}, {3, 1}, {4, 1}, {5, 1}, {6, 1}, {7, 1}};
  const auto found = validate(format, group_of({"6262", "62"}), strict, {});
  EXPECT_EQ(found.valid, 2U);
  EXPECT_EQ(found.unfamiliar, 1U);
}

TEST(validator, a_new_size_of_a_tree_is_not_a_new_layout) {
  auto format = two_types(type_of_one_byte(90), type_of_one_byte(10));
  auto& type = format.types[1];
  type.ends.sizes = {{1, 4}, {2, 1}, {3, 1}, {4, 1}, {5, 1}, {6, 1}, {7, 1}};
  type.elements = {{leaf("all", fixed(1))},
                   {ber_tree{.name = "tree", .confidence = 0, .evidence = {}}}};
  EXPECT_EQ(verdict_on(format, {"62 02 01 05", "62 02 02 05"}, basic),
            "1 3 basic tree[0].value: its length says 2 bytes, 1 are left");
  type.elements = {{leaf("all", fixed(1))}, {leaf("three", fixed(3))}};
  EXPECT_EQ(verdict_on(format, {"62 02 01"}, basic), "valid");
}

TEST(validator, where_every_type_is_a_tree_a_message_of_an_unknown_type_must_be_one_too) {
  // With 33 messages the chance of something else is 1 in 34, just below the limit.
  auto format = two_types(type_of_one_byte(32), type_of_one_byte(1));
  for (auto& type : format.types)
    type.elements = {{ber_tree{.name = "tree", .confidence = 0, .evidence = {}}}};
  EXPECT_EQ(verdict_on(format, {"04 01 05"}, basic), "valid");
  EXPECT_EQ(verdict_on(format, {"04 02 05"}, basic),
            "0 2 basic tree[0].value: its length says 2 bytes, 1 are left");
  EXPECT_NE(verdict_on(format, {"62 02 05"}, basic), "valid") << "the rare type";
  format.types[0].seen = 31;
  EXPECT_EQ(verdict_on(format, {"04 02 05"}, basic), "valid");
  EXPECT_EQ(verdict_on(format, {"62 02 05"}, basic), "valid");
}

TEST(validator, a_rare_type_without_a_tree_counts_against_expecting_only_trees) {
  // With 66 messages, one of them no tree, the chance of something else is 2 in 67.
  auto format = two_types(type_of_one_byte(65), type_of_one_byte(1));
  format.types[0].elements = {{ber_tree{.name = "tree", .confidence = 0, .evidence = {}}}};
  EXPECT_NE(verdict_on(format, {"04 02 05"}, basic), "valid");
  format.types[0].seen = 64;
  EXPECT_EQ(verdict_on(format, {"04 02 05"}, basic), "valid");
}

/// Returns a format whose types are selected by the first word. New codes are expected, each with
/// three digits.
format codes(std::uint64_t seen) {
  format result;
  result.is_text = true;
  result.type_selector.keywords = {{keyword::source::word, 0, 1}};
  for (const std::string code : {"220", "331", "530", "GO"}) {
    auto type = type_of_one_byte(code == "220" ? seen : 1);
    type.elements = {{leaf("all", rest())}};
    type.name.append(code);
    result.type_selector.types[{code}] = static_cast<std::uint32_t>(result.types.size());
    result.types.push_back(std::move(type));
  }
  return result;
}

TEST(validator, a_keyword_of_a_new_shape_is_a_violation_even_if_new_words_are_expected) {
  // One shape occurs in one message. With one added, this is 2 of 201, just below the threshold.
  const auto format = codes(197);
  EXPECT_EQ(verdict_on(format, {"353435 20 61"}, strict), "valid");
  EXPECT_EQ(verdict_on(format, {"35343533 20 61"}, strict), "valid") << "a number of four digits";
  EXPECT_EQ(verdict_on(format, {"5155 20 61"}, strict), "valid") << "QU has the shape of GO";
  EXPECT_EQ(verdict_on(format, {"353441 20 61"}, standard), "valid");
  EXPECT_EQ(
      verdict_on(format, {"353441 20 61"}, strict),
      "0 0 strict : a keyword of the message type is 35 34 41 instead of one of 2 known shapes");
  EXPECT_EQ(verdict_on(codes(196), {"353441 20 61"}, strict), "valid");
}

/// Returns a format whose types are selected by two bytes. New pairs are expected, because 2 of 100
/// messages have a pair of their own. New values of a single byte are not expected.
format pairs() {
  format result;
  result.type_selector.keywords = {{keyword::source::bytes, 0, 1}, {keyword::source::bytes, 1, 1}};
  for (const std::string pair : {"aa", "bb", "ab", "ba"}) {
    auto type = type_of_one_byte(pair[0] == pair[1] ? 49 : 1);
    type.elements = {{leaf("all", rest())}};
    type.name.append(pair);
    result.type_selector.types[{pair.substr(0, 1), pair.substr(1)}] =
        static_cast<std::uint32_t>(result.types.size());
    result.types.push_back(std::move(type));
  }
  return result;
}

TEST(validator, a_new_value_of_a_keyword_is_a_violation_if_none_is_expected) {
  auto format = pairs();
  EXPECT_EQ(verdict_on(format, {"6163"}, standard),
            "0 0 standard : a keyword of the message type is 63 instead of one of 2 known values");
  format.types[0].seen = 48;
  EXPECT_EQ(verdict_on(format, {"6163"}, standard), "valid");
}

TEST(validator, a_keyword_with_several_values_for_one_type_may_have_others) {
  auto format = pairs();
  format.type_selector.types[{"a", "d"}] = 0;
  EXPECT_EQ(verdict_on(format, {"6163"}, standard), "valid");
  EXPECT_EQ(verdict_on(format, {"6361"}, standard),
            "0 0 standard : a keyword of the message type is 63 instead of one of 2 known values");
}

TEST(validator, an_unknown_type_must_keep_the_rules_that_all_types_have_in_common) {
  // A message has these bytes: kind, 7, length of the rest, the rest.
  std::vector<message_type> types;
  for (const auto seen : {40U, 39U, 1U}) {
    message_type type;
    type.name = "type_" + std::to_string(seen);
    auto magic = leaf("magic", fixed(1), field_kind::constant);
    magic.values = {{"\x07", seen}};
    auto length = leaf("length", fixed(1), field_kind::length);
    length.measures = {.covered = length_relation::covers::rest, .target = 0, .unit = 1, .bias = 0};
    type.elements = {{leaf("kind", fixed(1))}, {magic}, {length}, {leaf("data", fixed(seen))}};
    type.seen = seen;
    types.push_back(type);
  }
  format three_types;
  three_types.types = std::move(types);
  three_types.type_selector = {
      {{keyword::source::bytes, 0, 1}}, {{{"a"}, 0}, {{"b"}, 1}, {{"c"}, 2}}, 0};
  EXPECT_EQ(verdict_on(three_types, {"64 07 02 01 02"}, strict), "valid");
  EXPECT_EQ(verdict_on(three_types, {"64 08 02 01 02"}, strict),
            "0 0 standard : byte 1 is not 07, which all messages have there");
  EXPECT_EQ(verdict_on(three_types, {"64 07 02 01"}, strict),
            "0 0 strict : 4 bytes, but its length field says 2");
  EXPECT_EQ(verdict_on(three_types, {"64 07"}, strict),
            "0 0 strict : 2 bytes, too short for the length of the message");
}

/// Returns a format of two types with ten messages each, too few for any value to be certain. A message has
/// its type, the constant "head", and any rest.
format few_messages() {
  auto type = type_of_one_byte(10);
  auto head = leaf("head", fixed(4), field_kind::constant);
  head.values = {{"head", 10}};
  type.elements = {{leaf("kind", fixed(1))}, {head}, {leaf("rest", rest())}};
  return two_types(type, type);
}

TEST(validator, a_message_is_foreign_if_three_of_its_first_bytes_are_new_and_none_is_known) {
  const std::string foreign =
      "0 0 strict : the first 3 bytes are unlike those of all message types";
  // Each new byte is 20 times less likely than in an unknown protocol, so three are 13 bits.
  EXPECT_EQ(verdict_on(few_messages(), {"99 98 97"}, strict), foreign);
  EXPECT_EQ(verdict_on(few_messages(), {"99 98"}, strict), "valid");
  EXPECT_EQ(verdict_on(few_messages(), {"99 98 97"}, standard), "valid");
}

TEST(validator, a_new_type_with_a_known_header_is_not_foreign) {
  EXPECT_EQ(verdict_on(few_messages(), {"99 68 65 61 64 01"}, strict), "valid");
  EXPECT_EQ(verdict_on(few_messages(), {"99 68 65 11 12 01"}, strict), "valid");
}

TEST(validator, a_rare_type_need_not_begin_like_the_others) {
  auto format = few_messages();
  format.types[1] = type_of_one_byte(1);
  format.types[1].elements = {{leaf("all", rest())}};
  format.types[0].elements[1] = {leaf("head", fixed(16), field_kind::constant)};
  std::get<field>(format.types[0].elements[1].node).values = {{"a longer heading", 10}};
  const std::string other_bytes(32, '9');
  EXPECT_EQ(verdict_on(format, {"62" + other_bytes}, strict), "valid");
  EXPECT_NE(verdict_on(format, {"61" + other_bytes}, strict), "valid");
}

TEST(validator, new_types_are_expected_until_fifty_messages_were_seen) {
  EXPECT_EQ(verdict_on(two_types(type_of_one_byte(24), type_of_one_byte(25)), {"63"}, standard),
            "valid");
  EXPECT_EQ(verdict_on(two_types(type_of_one_byte(25), type_of_one_byte(25)), {"63"}, standard),
            "0 0 standard : the message type is unknown");
}

TEST(validator, a_checksum_that_some_flows_compute_differently_is_not_required) {
  auto sum = leaf("sum", fixed(1), field_kind::checksum);
  sum.sums = {.skip_at_end = 1};
  format summed;
  summed.types.emplace_back().elements = {{leaf("data", fixed(2))}, {sum}};
  summed.type_selector.types[{}] = 0;
  EXPECT_EQ(verdict_on(summed, {"01 02 04"}, strict),
            "0 2 strict sum: SUM-8 is 3, the field says 4");
  std::get<field>(summed.types[0].elements[1].node).unlisted = 0.4;
  EXPECT_EQ(verdict_on(summed, {"01 02 04"}, strict), "valid");
}

}  // namespace
}  // namespace troupe::validator
