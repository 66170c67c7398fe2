// Tests of nested lengths (layers, parts with their lengths before them, lists inside items) and of
// keywords that count only in some types.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/formats/refine.hpp"
#include "actors/apps/discovery/pipeline/grammar/body_builder.hpp"
#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/length_fields.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace {

using namespace troupe;
using namespace troupe::grammar;
using namespace troupe::test;

constexpr std::uint64_t seed = 20261121;

payload counted(const payload& value, std::size_t width) {
  return big(value.size(), width) + value;
}

payload item(std::uint8_t type, const payload& value) {
  return payload{type, 0} + big(value.size() + 4, 2) + value;
}

TEST(length_fields, each_layer_has_a_length_field_and_further_ones_need_three_sizes) {
  for (const std::size_t sizes : {2U, 3U}) {
    std::mt19937_64 random(seed);
    std::vector<payload> payloads;
    for (std::size_t i = 0; i < 40; ++i) {
      const auto inner = counted(noise(random, 300 + 7 * (i % sizes)), 2);
      payloads.push_back(payload{1} + counted(noise(random, 3) + inner, 2));
    }
    const auto found = find_length_fields(synthetic_traffic(payloads).scopes, 0.95, 2);
    ASSERT_EQ(found.size(), sizes == 3 ? 2U : 1U);
    EXPECT_TRUE(std::ranges::any_of(found, [](const auto& field) { return field.offset == 1; }));
  }
}

TEST(body_builder, long_messages_of_rare_types_leave_columns_for_the_types_behind_them) {
  constexpr std::size_t frequent_messages = 200;
  constexpr std::size_t rare_types = 14;  // with two messages each
  std::vector<payload> payloads(frequent_messages + 2 * rare_types);
  for (std::uint64_t value = 0; auto& message : payloads)
    while (message.size() < 400) message = message + big(++value % 251, 4);
  const synthetic_traffic traffic(payloads);
  const message_frame frame(traffic.samples, {});
  model_predictor model(*shipped_grammar());
  field_cutter cutter(traffic.samples, frame, {}, {}, model, quality_mode::balanced);
  const builder_context context{.samples = traffic.samples, .cutter = cutter, .max_columns = 1280};
  body_builder builder(context);
  for (std::size_t begin = 0, end = frequent_messages; begin < payloads.size();
       begin = end, end += 2) {
    const auto scopes = std::span(traffic.scopes).subspan(begin, end - begin);
    EXPECT_GT(builder.build_message({scopes.begin(), scopes.end()}, {}).size(), 4U) << begin;
  }
}

TEST(item_lists, a_known_shape_is_found_in_a_single_item_but_not_in_empty_ones) {
  item_list shape;
  shape.type_width = 2;
  shape.length_width = 2;
  shape.length_includes_header = true;
  const auto alike = item(2, payload{1, 1, 0, 1});
  EXPECT_TRUE(fits_known_shape(shape, synthetic_traffic({alike, alike}).scopes));
  EXPECT_FALSE(fits_known_shape(shape, synthetic_traffic({alike, item(2, {})}).scopes) &&
               fits_known_shape(shape, synthetic_traffic({item(2, {}), item(2, {})}).scopes));
  shape.begin = 4;  // a list behind other bytes needs two items
  EXPECT_FALSE(fits_known_shape(shape, synthetic_traffic({payload(4, 9) + alike}).scopes));
  EXPECT_TRUE(fits_known_shape(shape, synthetic_traffic({payload(4, 9) + alike + alike}).scopes));
}

TEST(item_lists, lists_inside_items_are_cut_even_if_all_are_identical) {
  std::mt19937_64 random(seed);
  std::vector<payload> payloads;
  for (int i = 0; i < 60; ++i) {
    const auto inner = item(3, payload{1, 0, 0, 12}) + item(0, payload{2, 0, 0, 5});
    payloads.push_back(item(0x21, payload{1, 1, 0, 2} + inner) +
                       item(0x28, noise(random, 16 + random() % 60)) +
                       item(0, noise(random, 12 + random() % 60)));
  }
  const auto group = group_of(payloads);
  const auto found = boundaries(infer(group), group, 0);
  for (const auto inner_length : {10U, 18U}) {
    EXPECT_EQ(std::ranges::count(found, inner_length), 1) << "length at " << inner_length;
    EXPECT_EQ(std::ranges::count(found, inner_length + 1), 0);
    EXPECT_EQ(std::ranges::count(found, inner_length + 2), 1);
  }
}

std::vector<payload> calls_and_answers() {
  std::mt19937_64 random(seed);
  std::vector<payload> out;
  const std::vector<std::string> answers{"200 OK", "404 Not found", "180 Ringing"};
  for (std::size_t i = 0; i < 60; ++i) {
    const auto target = std::to_string(random() % 100000);
    out.push_back(text((i % 4 == 0 ? "INVITE u:" : "BYE u:") + target + " V/1\r\nTo: a\r\n"));
    out.push_back(text("V/1 " + answers[i % 3] + "\r\nTo: a\r\n"));
  }
  return out;
}

TEST(status_codes, answers_are_typed_by_their_code_and_requests_by_their_word_alone) {
  const auto group = group_of(calls_and_answers(), true);
  const auto format = infer(group);
  EXPECT_EQ(format.types.size(), 5U);
  ASSERT_EQ(format.type_selector.keywords.size(), 2U);
  EXPECT_TRUE(format.type_selector.types.contains({"INVITE"}));
  EXPECT_TRUE(format.type_selector.types.contains({"BYE"}));
  EXPECT_TRUE(format.type_selector.types.contains({"V/1", "404"}));
  EXPECT_FALSE(parser::check_format(format));
}

TEST(status_codes, a_request_with_a_new_target_keeps_its_type_and_a_new_word_gives_one_new_type) {
  const auto format = infer(group_of(calls_and_answers(), true));
  const auto more = group_of({text("BYE u:new V/1\r\nTo: a\r\n"), text("PING u:1 V/1\r\nTo: a\r\n"),
                              text("PING u:2 V/1\r\nTo: a\r\n")});
  const auto found = formats::refine(format, more, {}, *test::shipped_grammar());
  EXPECT_EQ(found.updated.types.size(), format.types.size() + 1);
  EXPECT_TRUE(found.updated.type_selector.types.contains({"PING"}));
}

TEST(status_codes, codes_count_only_behind_words_that_were_seen_with_codes) {
  std::vector<payload> answers;
  for (int i = 0; i < 60; ++i) {
    answers.push_back(
        text((i % 2 == 0 ? "V/1 " : "V/2 ") + std::to_string(200 + i / 30) + " x\r\n"));
  }
  const auto format = infer(group_of(answers));
  ASSERT_EQ(format.type_selector.keywords.size(), 2U);
  const auto more = group_of({text("PING u:1 V/1\r\n"), text("PING u:2 V/1\r\n")});
  const auto found = formats::refine(format, more, {}, *test::shipped_grammar());
  EXPECT_EQ(found.updated.types.size(), format.types.size() + 1);
  EXPECT_TRUE(found.updated.type_selector.types.contains({"PING"}));
}

TEST(narrowing, the_filter_of_a_selector_is_absent_if_all_keywords_count_everywhere) {
  selector pick;
  pick.keywords.resize(2);
  pick.types = {{{"a", "1"}, 0}, {{"a", "2"}, 1}};
  EXPECT_FALSE(last_keyword_filter_of(pick));
  pick.types[{"b"}] = 2;
  const last_keyword_filter expected{{{"a"}, {"1", "2"}}};
  EXPECT_EQ(last_keyword_filter_of(pick), expected);
}

}  // namespace
