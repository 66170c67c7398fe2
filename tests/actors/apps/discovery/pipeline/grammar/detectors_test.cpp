#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <string_view>

#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/choices.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/length_fields.hpp"
#include "actors/apps/discovery/pipeline/grammar/name_chains.hpp"
#include "actors/apps/discovery/pipeline/grammar/opaque_tail.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_shape.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace troupe::grammar {
namespace {

using namespace troupe::test;

std::vector<payload> with_length(std::size_t width, std::uint64_t bias, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::vector<payload> out;
  for (int i = 0; i < 60; ++i) {
    const auto rest = noise(random, 10 + random() % 900);
    out.push_back(payload{7, 7} + big(rest.size() + bias, width) + rest);
  }
  return out;
}

TEST(length_fields, a_big_endian_length_of_the_rest_is_found_with_its_bias) {
  const synthetic_traffic traffic(with_length(2, 0, 1));
  const auto lengths = find_length_fields(traffic.scopes, 0.95, 3);
  ASSERT_EQ(lengths.size(), 1U);
  const auto* found = &lengths.front();
  EXPECT_EQ(found->offset + found->width, 4U);
  EXPECT_EQ(found->order, byte_order::big);
  EXPECT_EQ(found->bias, 4);
}

TEST(length_fields, a_little_endian_length_is_found_without_its_zero_bytes) {
  auto payloads = with_length(4, 6, 2);
  for (auto& message : payloads) std::reverse(message.begin() + 2, message.begin() + 6);
  const synthetic_traffic traffic(payloads);
  const auto lengths = find_length_fields(traffic.scopes, 0.95, 3);
  ASSERT_EQ(lengths.size(), 1U);
  const auto* found = &lengths.front();
  EXPECT_EQ(found->order, byte_order::little);
  EXPECT_EQ(found->offset, 2U);
  EXPECT_EQ(found->width, 2U);
  EXPECT_EQ(found->bias, 0);
}

TEST(length_fields, messages_of_one_size_prove_no_length_field) {
  const synthetic_traffic traffic(std::vector<payload>(20, payload{0, 0, 0, 4}));
  EXPECT_TRUE(find_length_fields(traffic.scopes, 0.95, 2).empty());
}

payload ber(std::uint8_t tag, const payload& value) {
  return payload{tag, static_cast<std::uint8_t>(value.size())} + value;
}

TEST(ber_shapes, a_tree_behind_a_header_is_found_where_it_begins) {
  std::vector<payload> payloads;
  for (std::uint8_t i = 0; i < 20; ++i) {
    payloads.push_back(payload{9, 9, i} +
                       ber(0x30, ber(2, {i}) + ber(4, payload(i, 'x')) + ber(5, {})));
  }
  const synthetic_traffic traffic(payloads);
  const auto found = find_ber_tree(traffic.scopes);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->begin, 3U);
}

TEST(ber_shapes, a_tree_begins_within_every_scope_even_if_only_some_are_checked) {
  std::vector<payload> payloads;
  for (int i = 0; i < 300; ++i)
    payloads.push_back(payload{9, 9, 9, 9} + ber(0x30, ber(2, {1}) + ber(4, {}) + ber(5, {})));
  payloads[1] = {9, 9};
  const synthetic_traffic traffic(payloads);
  const auto found = find_ber_tree(traffic.scopes);
  EXPECT_TRUE(!found || found->begin < 2);
}

TEST(ber_shapes, the_chance_of_a_new_tag_is_estimated_from_flows_and_not_from_tags) {
  std::vector<payload> payloads;
  for (std::uint8_t i = 0; i < 10; ++i) {
    payload elements;
    for (std::uint8_t tag = 1; tag < 10; ++tag) elements = elements + ber(tag, {});
    payloads.push_back(ber(0x30, elements + ber(i == 3 ? 11 : 10, {})));
  }
  synthetic_traffic traffic(payloads);
  for (std::uint32_t i = 0; i < traffic.samples.size(); ++i) traffic.samples[i].flow = i;
  // Every message is a flow of its own, so the next one begins a new flow. One of ten flows had a
  // tag that no other has.
  EXPECT_DOUBLE_EQ(describe_ber_tree(traffic.scopes, traffic.samples, 0).unlisted.value(),
                   2.0 / 11);
}

TEST(ber_shapes, a_tree_lists_its_tags_with_the_number_of_messages_that_have_them) {
  std::vector<payload> payloads;
  for (std::uint8_t i = 0; i < 20; ++i) {
    payloads.push_back(ber(0x30, ber(2, {i}) + ber(2, {1}) + ber(i == 0 ? 5 : 4, {})));
  }
  const synthetic_traffic traffic(payloads);
  const auto tree = describe_ber_tree(traffic.scopes, traffic.samples, 0);
  const std::vector<known_value> tags{{"\x02", 20}, {"\x30", 20}, {"\x04", 19}, {"\x05", 1}};
  EXPECT_EQ(tree.tags, tags);
  // There is one flow. The next message begins another one with a chance of 1 in 21 and then has a
  // new tag. Otherwise it has one with a chance of 1 in 20, like the messages so far.
  EXPECT_DOUBLE_EQ(tree.unlisted.value(), 1.0 / 21 + 20.0 / 21 * 1 / 20);
}

TEST(ber_shapes, zero_bytes_are_no_tree) {
  EXPECT_EQ(count_ber_elements(payload(12, 0)), 0U);
  EXPECT_TRUE(is_ber_tag(ber(0x30, ber(2, {1}) + ber(4, {2, 3})), 5));
  EXPECT_FALSE(is_ber_tag(ber(0x30, ber(2, {1}) + ber(4, {2, 3})), 4));
}

TEST(name_chains, labels_end_with_zero_or_a_pointer) {
  EXPECT_EQ(read_chain(text("\3www\2ab") + payload{0, 9}).size, 8U);
  EXPECT_EQ(read_chain(text("\3www") + payload{0xc0, 12, 9}).size, 6U);
  EXPECT_EQ(read_chain(text("\3www\2ab")).size, 0U);
  EXPECT_EQ(read_chain(payload{2, 1, 2, 0}).size, 0U);
}

TEST(name_chains, a_chain_at_one_offset_of_all_messages_is_found) {
  std::vector<payload> payloads;
  for (int i = 0; i < 10; ++i) {
    payloads.push_back(big(static_cast<std::uint64_t>(i), 2) + text("\3abc\4") +
                       big(0x61626364U + static_cast<unsigned>(i), 4) + payload{0, 0, 1});
  }
  const synthetic_traffic traffic(payloads);
  EXPECT_EQ(find_chain(traffic.scopes, 64), std::optional<std::uint32_t>(2));
}

TEST(opaque_tails, encrypted_bytes_behind_a_header_begin_where_the_header_ends) {
  std::mt19937_64 random(3);
  std::vector<payload> payloads;
  for (int i = 0; i < 40; ++i) payloads.push_back(payload{1, 0, 0, 64, 2, 0} + noise(random, 64));
  const synthetic_traffic traffic(payloads);
  EXPECT_EQ(find_opaque_tail(traffic.scopes), std::optional<std::uint32_t>(6));
}

TEST(opaque_tails, quiet_audio_is_a_payload_although_it_has_only_two_values) {
  std::mt19937_64 random(4);
  std::vector<payload> payloads(40, payload{1, 0, 0, 64, 2, 0});
  for (auto& message : payloads)
    for (int i = 0; i < 160; ++i) message.push_back(random() % 2 == 0 ? 0x55 : 0xd5);  // G.711
  EXPECT_EQ(find_opaque_tail(synthetic_traffic(payloads).scopes), std::optional<std::uint32_t>(6));
}

TEST(opaque_tails, a_random_tail_is_found_in_a_single_message) {
  std::mt19937_64 random(5);
  const synthetic_traffic traffic({payload{1, 0, 0, 64, 2, 0} + noise(random, 96)});
  const auto found = find_opaque_tail(traffic.scopes);
  ASSERT_TRUE(found);
  EXPECT_GE(*found, 6U) << "zeros are of the header";
  EXPECT_LE(*found, 6U + 32U);
  const synthetic_traffic too_short({payload{1, 0, 0, 64, 2, 0} + noise(random, 25)});
  EXPECT_FALSE(find_opaque_tail(too_short.scopes));
}

TEST(opaque_tails, a_long_random_tail_in_a_few_messages_is_found_from_its_start) {
  std::mt19937_64 random(7);
  for (int repeat = 0; repeat < 20; ++repeat) {
    std::vector<payload> few;
    for (int i = 0; i < 5; ++i) few.push_back(payload{1, 0, 0, 64, 2, 0} + noise(random, 1400));
    const synthetic_traffic traffic(few);
    const auto found = find_opaque_tail(traffic.scopes);
    ASSERT_TRUE(found) << repeat;
    EXPECT_LE(*found, 6U + 32U) << repeat;
  }
}

TEST(opaque_tails, a_random_tail_behind_the_search_limit_is_not_found) {
  std::mt19937_64 random(8);
  const synthetic_traffic traffic({payload(1 << 20, 'a') + noise(random, 64)});
  EXPECT_FALSE(find_opaque_tail(traffic.scopes));
}

TEST(opaque_tails, structured_ends_and_prose_are_no_random_tail) {
  std::mt19937_64 random(6);
  const synthetic_traffic mixed(
      {payload{1, 0} + noise(random, 96), noise(random, 64) + payload(34, 7)});
  EXPECT_FALSE(find_opaque_tail(mixed.scopes));
  const synthetic_traffic prose(
      {text("Whatever is printable is text and not noise, however much of it there is.\n")});
  EXPECT_FALSE(find_opaque_tail(prose.scopes));
}

TEST(opaque_tails, structured_columns_are_not_opaque) {
  std::vector<payload> payloads;
  for (std::uint64_t i = 0; i < 40; ++i) {
    payload message;
    for (std::uint64_t part = 0; part < 10; ++part) message = message + big(i * part, 4);
    payloads.push_back(message);
  }
  const synthetic_traffic traffic(payloads);
  EXPECT_FALSE(find_opaque_tail(traffic.scopes));
}

std::vector<payload> item_list_messages(std::uint64_t seed, bool inclusive) {
  std::mt19937_64 random(seed);
  std::vector<payload> out;
  for (int i = 0; i < 30; ++i) {
    payload message{5, 5};
    for (std::uint64_t items = 2 + random() % 4; items > 0; --items) {
      const auto value = noise(random, 1 + random() % 9);
      message =
          message + big(1 + random() % 5, 2) + big(value.size() + (inclusive ? 4U : 0U), 2) + value;
    }
    out.push_back(message);
  }
  return out;
}

TEST(item_lists, items_with_type_and_length_are_found_with_their_widths) {
  const synthetic_traffic traffic(item_list_messages(4, false));
  const auto found = find_item_list(traffic.scopes);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->begin, 2U);
  EXPECT_EQ(found->header_size(), 4U);
  EXPECT_FALSE(found->length_includes_header);
}

TEST(item_lists, a_length_may_include_its_own_header) {
  const synthetic_traffic traffic(item_list_messages(5, true));
  const auto found = find_item_list(traffic.scopes);
  ASSERT_TRUE(found);
  EXPECT_TRUE(found->length_includes_header);
}

TEST(item_lists, random_bytes_are_no_list) {
  std::mt19937_64 random(6);
  std::vector<payload> payloads;
  for (int i = 0; i < 30; ++i) payloads.push_back(noise(random, 20 + random() % 60));
  const synthetic_traffic traffic(payloads);
  EXPECT_FALSE(find_item_list(traffic.scopes));
}

TEST(item_lists, padding_to_a_multiple_of_four_belongs_to_the_item) {
  const item_list shape{.begin = 0,
                        .type_width = 1,
                        .length_width = 1,
                        .order = byte_order::big,
                        .length_includes_header = false,
                        .align = 4,
                        .has_marks = false,
                        .score = 0,
                        .coverage = 0,
                        .mean_items = 0};
  const payload bytes{1, 1, 9, 0, 2, 2, 8, 8};
  const auto items = read_items(shape, bytes);
  ASSERT_TRUE(items);
  ASSERT_EQ(items->size(), 2U);
  EXPECT_EQ((*items)[1].begin, 4U);
  EXPECT_FALSE(read_item(shape, payload{1, 1, 9}, 0));
}

TEST(keywords, the_byte_that_determines_the_layout_is_the_keyword) {
  std::mt19937_64 random(7);
  std::vector<payload> payloads;
  for (int i = 0; i < 200; ++i) {
    const bool query = random() % 2 == 0;
    payloads.push_back(noise(random, 2) + payload{static_cast<std::uint8_t>(query ? 1 : 2)} +
                       (query ? payload(6, 0) : text("answer") + noise(random, 4)));
  }
  const synthetic_traffic traffic(payloads);
  const auto found = infer(traffic.group).type_selector;
  ASSERT_FALSE(found.keywords.empty());
  EXPECT_EQ(found.keywords.front().from, keyword::source::bytes);
  EXPECT_EQ(found.keywords.front().offset, 2U);
}

TEST(keywords, text_is_typed_by_its_first_word_that_varies) {
  const synthetic_traffic traffic(
      {text("v1 GET a\r\n"), text("v1 PUT b\r\n"), text("v1 GET c\r\n")});
  const auto found = choose_word(traffic.samples);
  ASSERT_EQ(found.keywords.size(), 1U);
  EXPECT_EQ(found.keywords.front().offset, 1U);
}

TEST(keywords, a_word_with_ever_new_values_is_no_keyword) {
  std::vector<payload> tagged;
  std::vector<payload> numbered;
  for (int i = 0; i < 600; ++i) {
    std::string number("a");
    number.append(std::to_string(i));
    tagged.push_back(text(number + (i % 2 == 0 ? " LOGIN x\r\n" : " FETCH 1\r\n")));
    numbered.push_back(text(std::to_string(1000 + i / 2).append("\r\n")));
  }
  const synthetic_traffic by_second(tagged);
  const auto found = choose_word(by_second.samples);
  ASSERT_EQ(found.keywords.size(), 1U);
  EXPECT_EQ(found.keywords[0].offset, 1U);
  const synthetic_traffic by_none(numbered);
  EXPECT_TRUE(choose_word(by_none.samples).keywords.empty());
}

TEST(text_shapes, the_line_style_depends_on_delimiters_and_words) {
  const synthetic_traffic commands({text("USER anonymous\r\n"), text("PASS some word\r\n")});
  EXPECT_EQ(shape_of_text(commands.scopes).first_line, text_lines::style::words);
  const synthetic_traffic tokens({text("a=1;b=<2>\r\nc={3},d=4\r\n")});
  EXPECT_EQ(shape_of_text(tokens.scopes).other_lines, text_lines::style::delimited);
  const synthetic_traffic named(
      {text("GET / HTTP/1.1\r\nHost: a.example\r\nAccept: a/b;q=0.9,c\r\n\r\n")});
  EXPECT_EQ(shape_of_text(named.scopes).first_line, text_lines::style::words);
  EXPECT_EQ(shape_of_text(named.scopes).other_lines, text_lines::style::named);
  const synthetic_traffic half({text("x\r\nHost: a.example\r\nb c d\r\n")});
  EXPECT_EQ(shape_of_text(half.scopes).other_lines, text_lines::style::words) << "no majority";
  const synthetic_traffic times(
      {text("12:30:01 started\r\n12:30:02 well so far\r\nhttp://a/b is\r\n")});
  EXPECT_EQ(shape_of_text(times.scopes).other_lines, text_lines::style::words) << "no names";
  const synthetic_traffic lines({text("+OK\r\n$5\r\nhello\r\n")});
  EXPECT_EQ(shape_of_text(lines.scopes).first_line, text_lines::style::whole);
}

TEST(choices, the_field_that_predicts_the_size_selects_the_rest) {
  std::vector<payload> payloads;
  for (std::uint8_t i = 0; i < 40; ++i) {
    payloads.push_back(payload{i, static_cast<std::uint8_t>(i % 2)} +
                       payload(i % 2 == 0 ? 3 : 8, 1));
  }
  const synthetic_traffic traffic(payloads);
  const std::vector<placed_field> fields{{0, 0, 1}, {1, 1, 1}};
  const auto found = find_choice(traffic.scopes, fields);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->element, 1U);
}

}  // namespace
}  // namespace troupe::grammar
