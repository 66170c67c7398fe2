#include <troupe/support/text.hpp>

#include <gtest/gtest.h>
#include <zlib.h>

#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"
#include "actors/apps/discovery/pipeline/grammar/embedded_content.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/prefixed_text.hpp"
#include "actors/apps/discovery/pipeline/grammar/record_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/tagged_values.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"
#include "tests/support/contains.hpp"

namespace troupe::grammar {
namespace {

using namespace troupe::test;
using offsets = std::vector<std::uint32_t>;

const field& field_of(const format& inferred, std::size_t type, std::size_t index) {
  return std::get<field>(inferred.types.at(type).elements.at(index).node);
}

template <class Make>
synthetic_traffic traffic_of(unsigned count, Make make) {
  std::vector<payload> messages;
  for (unsigned i = 0; i < count; ++i) messages.push_back(make(i));
  return synthetic_traffic(messages);
}

/// Expects that the messages are valid, and no longer so with a changed bit.
void expect_guarded(const std::vector<payload>& messages, std::uint32_t changed_offset) {
  auto group = group_of(messages);
  const auto inferred = infer(group);
  EXPECT_EQ(validator::validate(inferred, group, validation_level::strict, {}).valid,
            messages.size());
  group.bytes[group.messages[1].offset + changed_offset] ^= 1;
  const auto checked = validator::validate(inferred, group, validation_level::strict, {});
  ASSERT_EQ(checked.valid, messages.size() - 1);
  EXPECT_EQ(checked.violations.back().path, "checksum");
}

TEST(device_formats, a_log_without_directions_gives_types_numbers_and_the_checksum) {
  const auto group = group_of(battery_messages());
  const auto inferred = infer(group);
  ASSERT_EQ(inferred.types.size(), 2U);
  EXPECT_EQ(boundaries(inferred, group, 0), (offsets{1, 2, 3, 4}));
  ASSERT_EQ(boundaries(inferred, group, 1), (offsets{1, 2, 3, 4, 6, 8, 12}));
  EXPECT_EQ(field_of(inferred, 1, 2).kind, field_kind::length);
  EXPECT_EQ(field_of(inferred, 1, 3).kind, field_kind::sequence);
  EXPECT_NEAR(static_cast<double>(field_of(inferred, 1, 4).maximum.value()), 3298, 20);
  EXPECT_TRUE(field_of(inferred, 1, 5).number.is_signed);
  EXPECT_TRUE(
      contains(field_of(inferred, 1, 6).meaning, "seconds since 1970, 2023-11-14 22:13:20"));
  expect_guarded(battery_messages(), 6);
}

TEST(device_formats, hexadecimal_text_has_the_fields_of_its_bytes) {
  const auto group = group_of(as_hex_text(battery_messages()));
  EXPECT_EQ(boundaries(infer(group), group, 1), (offsets{1, 3, 5, 7, 9, 13, 17, 25, 29}));
  expect_guarded(as_hex_text(battery_messages()), 10);
}

TEST(device_formats, a_length_in_hexadecimal_text_says_what_it_counts) {
  const auto inferred = infer(group_of(as_hex_text(battery_messages())));
  const auto& elements = inferred.types.front().elements;
  const auto length = std::ranges::find_if(elements, [](const element& part) {
    return std::get<field>(part.node).kind == field_kind::length;
  });
  ASSERT_NE(length, elements.end());
  EXPECT_EQ(std::get<field>(length->node).meaning,
            "number of the decoded bytes behind it, minus 3");
}

TEST(device_formats, escapes_are_replaced_before_fields_are_read) {
  const auto group = group_of(with_escapes(battery_messages()));
  const auto inferred = infer(group);
  ASSERT_TRUE(inferred.escapes);
  const auto leaves =
      parser::message_parser(inferred).parse(group.payload(group.messages[26]), {}).fields;
  const auto counter = std::ranges::find(leaves, 4U, &parsed_field::offset);
  ASSERT_NE(counter, leaves.end());
  EXPECT_EQ(counter->size, 2U);  // 7d is 7d 5d on the wire
  expect_guarded(with_escapes(battery_messages()), 7);
}

TEST(device_formats, lines_of_values_have_a_field_for_each) {
  const auto inferred = infer(group_of(sentences()));
  ASSERT_EQ(inferred.types.size(), 2U);
  EXPECT_EQ(inferred.types[0].name, "type_wxtmp");
  EXPECT_EQ(field_of(inferred, 0, 2).number.written, number_format::digits::decimal);
  expect_guarded(sentences(), 8);
}

TEST(device_formats, a_hint_is_taken_as_true_in_the_types_that_have_its_bytes) {
  auto group = group_of(battery_messages());
  group.hints = {{.name = "odd", .offset = 5, .width = 2, .number = {.factor = 0.1}}};
  const auto inferred = infer(group);
  EXPECT_EQ(boundaries(inferred, group, 0), (offsets{1, 2, 3, 4}));
  EXPECT_EQ(field_of(inferred, 1, 5).name, "odd");
  EXPECT_EQ(field_of(inferred, 1, 5).size.bytes, 2U);
  EXPECT_EQ(field_of(inferred, 1, 5).number.factor, 0.1);
}

TEST(device_formats, a_length_ends_at_a_hint_for_the_zeros_before_it) {
  std::vector<payload> messages;
  for (unsigned i = 0; i < 40; ++i)
    messages.push_back(big(1 + i % 9, 4) + payload(1 + i % 9, static_cast<std::uint8_t>(128 + i)));
  auto group = group_of(messages);
  group.hints = {{.name = "version", .offset = 0, .width = 2}};
  const auto inferred = infer(group);
  EXPECT_EQ(field_of(inferred, 0, 0).name, "version");
  EXPECT_EQ(field_of(inferred, 0, 1).kind, field_kind::length);
  EXPECT_EQ(field_of(inferred, 0, 1).size.bytes, 2U);
}

TEST(device_formats, a_hint_that_only_renames_a_field_keeps_its_byte_order) {
  auto group = group_of(battery_messages());
  group.hints = {{.name = "cell", .inferred_name = "number_4", .keeps_notation = true},
                 {.name = "crc", .inferred_name = "checksum"}};
  const auto inferred = infer(group);
  EXPECT_EQ(field_of(inferred, 1, 4).name, "cell");
  EXPECT_EQ(field_of(inferred, 1, 4).order, byte_order::little);
  EXPECT_EQ(validator::validate(inferred, group, validation_level::strict, {}).valid,
            group.messages.size());
}

TEST(device_formats, a_hint_far_behind_the_start_leaves_the_bytes_before_it_opaque) {
  auto group = group_of(std::vector(8, payload(60'002, 1)));
  group.hints = {{.name = "far", .offset = 60'000, .width = 2}};
  const auto cuts = boundaries(infer(group), group, 0);
  EXPECT_EQ(cuts.back(), 60'000U);
  EXPECT_LE(cuts.at(cuts.size() - 2), 2048U);
}

TEST(device_formats, one_frame_that_was_cut_off_does_not_hide_the_escapes) {
  auto messages = with_escapes(battery_messages());
  messages[3].resize(4);
  EXPECT_TRUE(infer(group_of(messages)).escapes);
}

TEST(device_formats, a_type_of_line_may_lack_the_checksum_of_the_others) {
  auto messages = sentences();
  messages.insert(messages.begin(), 2, text("$WXACK,1234\r\n"));
  const auto group = group_of(messages);
  EXPECT_EQ(boundaries(infer(group), group, 0), (offsets{6, 7, 11}));
}

TEST(device_formats, a_message_that_was_cut_off_does_not_take_the_checksum_from_the_others) {
  auto messages = battery_messages();
  messages[5].resize(2);
  const auto inferred = infer(group_of(messages));
  EXPECT_TRUE(field_of(inferred, 1, inferred.types[1].elements.size() - 1).sums);
}

TEST(clocks, the_parts_of_a_date_are_read_in_the_order_in_which_time_passes_slowest) {
  const auto traffic = traffic_of(6, [](unsigned i) {
    return big(0x10 + i, 1) + payload{0x07, 0x10, 0x15, 0x01, 0x24};
  });
  EXPECT_TRUE(contains(read_clock(traffic.scopes, traffic.samples, {}).value().meaning,
                       "ss mm hh DD MM YY"));
  EXPECT_TRUE(begins_with_date(payload{24, 12, 31, 23, 59, 59}));
  EXPECT_FALSE(begins_with_date(payload{24, 12, 31, 23, 59, 60}));
}

TEST(notations, decimal_digits_are_bcd_and_binary_numbers_are_not) {
  EXPECT_TRUE(
      is_bcd(traffic_of(16, [](unsigned i) { return big(i / 10 * 16 + i % 10, 1); }).scopes));
  EXPECT_FALSE(
      is_bcd(traffic_of(15, [](unsigned i) { return big(i / 10 * 16 + i % 10, 1); }).scopes));
  EXPECT_FALSE(is_bcd(traffic_of(30, [](unsigned i) { return big(i, 1); }).scopes));
}

TEST(record_lists, two_sizes_are_enough_if_a_byte_counts_the_records) {
  const auto traffic = traffic_of(
      6, [](unsigned i) { return payload{9} + big(1 + i % 2, 1) + payload(3 + i % 2 * 3, 7); });
  EXPECT_EQ(find_records(traffic.scopes).value().record_size, 3U);
}

TEST(tagged_values, each_tag_implies_the_size_of_its_value) {
  const auto traffic = traffic_of(24, [](unsigned i) {
    payload message{0xaa, 0};
    for (const auto width : {1U, 2U, 4U})
      if ((i & width) != 0) message = message + big(0x80 + width, 1) + big(i * 3, width);
    return message;
  });
  const auto found = find_tagged_values(traffic.scopes).value();
  EXPECT_EQ(found.begin, 2U);
  EXPECT_EQ(found.widths[0x84], 4);
}

TEST(terminated_text, names_of_several_sizes_are_found_but_padded_ones_are_not) {
  EXPECT_EQ(
      find_terminated_text(traffic_of(6,
                                      [](unsigned i) {
                                        return payload{1, 2} + payload(4 + i, 'a') + payload{0, 9};
                                      })
                               .scopes),
      2U);
  EXPECT_FALSE(find_terminated_text(traffic_of(6, [](unsigned i) {
                                      return payload(4 + i, 'a') + payload(12 - i + i % 2, 0);
                                    }).scopes));
}

template <class Make>
std::string content_behind_header(Make make) {
  const auto found = find_embedded_content(traffic_of(8, [&](unsigned i) {
                                             return payload{0xf1, 0x01, 0xf3} + make(i);
                                           }).scopes);
  return found && found->begin == 3 ? found->meaning : "none";
}

TEST(embedded_content, known_encodings_are_named_with_a_decoded_example) {
  EXPECT_EQ(content_behind_header([](unsigned i) {
              return big(0x0800 + i, 2) + payload{0x12, 2, 'o', 'k', 0x18, 0xac, 0x02};
            }),
            R"(Protocol Buffers, for example {1: 7, 2: "ok", 3: 300})");
  EXPECT_EQ(content_behind_header([](unsigned i) {
              return payload{0xa2, 0x61, 'a', 0xf5, 0x62, 'i', 'd'} + big(i, 1);
            }),
            R"(CBOR, for example {"a":true,"id":7})");
  EXPECT_EQ(content_behind_header([](unsigned i) {
              return payload{0x82, 0xa1, 'a', 0xc3, 0xa2, 'i', 'd'} + big(i, 1);
            }),
            R"(MessagePack, for example {"a":true,"id":7})");
  const auto compressed = [](unsigned i) {
    payload packed(64);
    uLongf size = packed.size();
    compress(packed.data(), &size, payload(i + 1, 'z').data(), i + 1);
    packed.resize(size);
    return packed;
  };
  EXPECT_EQ(content_behind_header(compressed),
            R"(compressed with deflate, for example "zzzzzzzz")");
}

TEST(embedded_content, is_decoded_and_weighed_like_a_tree_of_values) {
  EXPECT_EQ(content_behind_header([](unsigned i) {
              return payload{0xa3, 1, 0xf5, 2, 0xc4, 0x82, 0x20, 0x18, 215, 3} + big(i, 1);
            }),
            "CBOR, for example {1:true,2:21.5,3:7}");
  // Nearly any small bytes are an array of numbers.
  EXPECT_EQ(content_behind_header(
                [](unsigned i) { return payload{0x88, 1, 2, 3, 4, 5, 6, 7} + big(i, 1); }),
            "none");
}

TEST(embedded_content, the_key_of_masked_text_is_recovered) {
  const auto masked = [](unsigned i) {
    auto bytes = text(concat({R"({"method":"report","serial":)", std::to_string(1U << 3 * i),
                              R"(,"state":"running","temperature":21,"unit":"celsius"})"}));
    for (std::size_t offset = 0; offset < bytes.size(); ++offset)
      bytes[offset] ^= payload{0xa7, 0xc3, 0x5e}[offset % 3];
    return bytes;
  };
  EXPECT_TRUE(contains(content_behind_header(masked), "repeated key a7 c3 5e"))
      << content_behind_header(masked);
}

/// Wants the byte at one offset as the keyword, and nothing else.
class stubborn_predictor final : public model_predictor {
 public:
  explicit stubborn_predictor(std::uint32_t offset)
      : model_predictor(*shipped_grammar()), wanted_{keyword::source::bytes, offset, 1} {}

  std::vector<float> rate_keywords(const keyword_round& round) override {
    std::vector<float> odds;
    for (const auto& candidate : round.candidates)
      odds.push_back(candidate.key == wanted_ ? 9 : -9);
    return odds;
  }

 private:
  keyword wanted_;
};

offsets keyword_offsets(const synthetic_traffic& traffic, std::uint32_t wanted) {
  stubborn_predictor model(wanted);
  offsets out;
  const message_frame frame(traffic.samples, {});
  for (const auto& key : choose_keywords(traffic.samples, frame, model, {}).keywords)
    out.push_back(key.offset);
  return out;
}

TEST(keywords, the_first_of_the_bytes_that_give_the_same_types_is_chosen) {
  const auto traffic = traffic_of(20, [](unsigned i) {
    return payload{0xaa} + big(i % 2, 1) + big(i, 2) + big(7 * (i % 2), 1) + big(3 * i, 2);
  });
  EXPECT_EQ(keyword_offsets(traffic, 4), offsets{1});
}

TEST(keywords, a_byte_that_is_the_end_mark_of_short_messages_is_not_chosen) {
  const auto traffic = traffic_of(20, [](unsigned i) {
    const auto body = i % 4 == 0 ? payload{} : big(i % 3, 1) + big(5 * i, 1);
    return payload{0xaa, 0xbb} + big(i % 2, 1) + big(i, 1) + body + payload{0x16};
  });
  EXPECT_EQ(keyword_offsets(traffic, 2), offsets{2});
  EXPECT_EQ(keyword_offsets(traffic, 4), offsets{});
}

}  // namespace
}  // namespace troupe::grammar
