#include "actors/apps/discovery/pipeline/parser/parser.hpp"

#include <gtest/gtest.h>

#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"

namespace troupe::parser {
namespace {

using namespace build;  // NOLINT(google-build-using-namespace): the words of these tests

parsed_message parse(const format& format, const std::vector<std::uint8_t>& message,
                     direction dir = direction::client_to_server) {
  return message_parser(format).parse(message, dir);
}

std::string reason(const parsed_message& parsed) {
  if (!parsed.error) return "none";
  return std::to_string(parsed.error->offset) + ' ' + parsed.error->path + ": " +
         parsed.error->reason;
}

TEST(parser, fixed_fields_partition_the_message) {
  const auto format = format_of({{leaf("a", fixed(2))}, {leaf("b", fixed(1), field_kind::flags)}});
  const auto parsed = parse(format, hex("0102 03"));
  EXPECT_EQ(shape(parsed), "a:2 b:1");
  EXPECT_EQ(parsed.fields[1].offset, 2U);
  EXPECT_EQ(parsed.fields[1].kind, field_kind::flags);
  EXPECT_EQ(reason(parsed), "none");
}

TEST(parser, a_missing_byte_is_an_error_at_the_incomplete_element) {
  const auto parsed =
      parse(format_of({{leaf("a", fixed(2))}, {leaf("b", fixed(4))}}), hex("0102 030405"));
  EXPECT_EQ(shape(parsed), "a:2 unparsed:3");
  EXPECT_EQ(reason(parsed), "2 b: needs 4 bytes, 3 are left");
}

TEST(parser, an_extra_byte_is_an_error_at_its_offset) {
  const auto parsed = parse(format_of({{leaf("a", fixed(2))}}), hex("0102 03"));
  EXPECT_EQ(shape(parsed), "a:2 unparsed:1");
  EXPECT_EQ(reason(parsed), "2 : 1 bytes follow the last element");
}

TEST(parser, an_empty_message_has_no_leaves) {
  EXPECT_EQ(reason(parse(format_of({}), {})), "none");
  EXPECT_EQ(reason(parse(format_of({{leaf("a", fixed(1))}}), {})),
            "0 a: needs 1 bytes, 0 are left");
}

TEST(parser, a_rest_field_leaves_the_reserved_bytes_to_the_next_element) {
  const auto format = format_of({{leaf("a", rest(2))}, {leaf("sum", fixed(2))}});
  EXPECT_EQ(shape(parse(format, hex("01 0203"))), "a:1 sum:2");
  EXPECT_EQ(shape(parse(format, hex("0203"))), "sum:2");
  EXPECT_EQ(reason(parse(format, hex("02"))), "0 a: needs 2 bytes, 1 are left");
}

TEST(parser, a_counted_size_is_unit_times_length_field_plus_bias) {
  auto length = leaf("length", fixed(2), field_kind::length);
  length.order = byte_order::little;
  const auto format = format_of({{length}, {leaf("data", counted(0, 2, -4))}});
  EXPECT_EQ(shape(parse(format, hex("0300 aabb"))), "length:2 data:2");
  EXPECT_EQ(shape(parse(format, hex("0200"))), "length:2");
  EXPECT_EQ(reason(parse(format, hex("0100"))),
            "2 data: its length field says 1, which makes -2 bytes, 0 are left");
  EXPECT_EQ(reason(parse(format, hex("0400 aabb"))),
            "2 data: its length field says 4, which makes 4 bytes, 2 are left");
}

TEST(parser, a_length_field_that_would_overflow_the_size_is_an_error) {
  const auto format = format_of({{leaf("n", fixed(8))}, {leaf("data", counted(0, 4294967295U))}});
  EXPECT_EQ(reason(parse(format, hex("ffffffffffffffff aa"))),
            "8 data: its length field says 18446744073709551615, which makes too many bytes, 1 are "
            "left");
}

TEST(parser, an_until_field_includes_its_delimiter_or_ends_with_the_scope) {
  const auto format = format_of({{leaf("a", until("\r\n"))}, {leaf("b", rest())}});
  EXPECT_EQ(shape(parse(format, bytes("ab\r\ncd"))), "a:4 b:2");
  EXPECT_EQ(shape(parse(format, bytes("ab\rcd"))), "a:5");
  EXPECT_EQ(shape(parse(format, bytes("\r\n"))), "a:2");
}

TEST(parser, alignment_is_relative_to_the_start_of_the_body) {
  body item{{leaf("size", fixed(1))}, {leaf("data", counted(0))}, {leaf("pad", align(4))}};
  const auto format = format_of({{leaf("kind", fixed(1))}, {repeated("items", item)}});
  EXPECT_EQ(shape(parse(format, hex("09 02aabb00 03aabbcc"))),
            "kind:1 items[0].size:1 items[0].data:2 items[0].pad:1 items[1].size:1 "
            "items[1].data:3");
  EXPECT_EQ(reason(parse(format, hex("09 02aabb"))), "4 items[0].pad: needs 1 bytes, 0 are left");
}

TEST(parser, a_list_ends_with_its_scope_after_its_count_or_at_its_end_mark) {
  const body item{{leaf("v", fixed(2))}};
  const auto open = format_of({{leaf("n", fixed(1))}, {repeated("l", item)}});
  EXPECT_EQ(shape(parse(open, hex("05 0102 0304"))), "n:1 l[0].v:2 l[1].v:2");

  auto by_count = repeated("l", item);
  by_count.count_field = 0;
  const auto fixed_count = format_of({{leaf("n", fixed(1))}, {by_count}, {leaf("tail", rest())}});
  EXPECT_EQ(shape(parse(fixed_count, hex("01 0102 0304"))), "n:1 l[0].v:2 tail:2");
  EXPECT_EQ(shape(parse(fixed_count, hex("00 0102"))), "n:1 tail:2");
  EXPECT_EQ(reason(parse(fixed_count, hex("02 0102 03"))), "3 l[1].v: needs 2 bytes, 1 are left");

  auto by_mark = repeated("l", item);
  by_mark.end_mark = 0xff;
  const auto marked = format_of({{leaf("n", fixed(1))}, {by_mark}, {leaf("tail", rest())}});
  EXPECT_EQ(shape(parse(marked, hex("00 01ff ff 09"))), "n:1 l[0].v:2 l.end_mark:1 tail:1");
  EXPECT_EQ(shape(parse(marked, hex("00 0102"))), "n:1 l[0].v:2");
}

TEST(parser, a_sized_list_must_use_up_its_scope) {
  auto sized = repeated("l", {{leaf("v", fixed(2))}}, counted(0));
  const auto format = format_of({{leaf("n", fixed(1))}, {sized}, {leaf("tail", rest())}});
  EXPECT_EQ(shape(parse(format, hex("02 0102 09"))), "n:1 l[0].v:2 tail:1");
  EXPECT_EQ(reason(parse(format, hex("03 010203 09"))), "3 l[1].v: needs 2 bytes, 1 are left");

  sized.end_mark = 0;
  const auto marked = format_of({{leaf("n", fixed(1))}, {sized}, {leaf("tail", rest())}});
  EXPECT_EQ(reason(parse(marked, hex("03 000000 09"))), "2 l: 2 bytes are left at its end");
}

TEST(parser, a_list_item_without_bytes_is_an_error_instead_of_an_endless_loop) {
  auto by_count = repeated("l", {{leaf("v", fixed(0))}});
  by_count.count_field = 0;
  const auto format = format_of({{leaf("n", fixed(8))}, {by_count}});
  EXPECT_EQ(reason(parse(format, hex("ffffffffffffffff"))),
            "8 l[0]: an item of the list has no bytes");
}

TEST(parser, a_choice_selects_its_body_by_the_value_of_an_earlier_field) {
  const auto body_choice =
      choice_on("body", 0, {{text_of("01"), {{leaf("x", fixed(1))}}}}, {{leaf("y", fixed(2))}});
  const auto format =
      format_of({{leaf("kind", fixed(1))}, {body_choice}, {leaf("tail", fixed(1))}});
  EXPECT_EQ(shape(parse(format, hex("01 aa ff"))), "kind:1 body.x:1 tail:1");
  EXPECT_EQ(shape(parse(format, hex("02 aabb ff"))), "kind:1 body.y:2 tail:1");
}

TEST(parser, a_sized_choice_must_use_up_its_scope) {
  const auto body_choice =
      choice_on("body", 0, {{text_of("01"), {{leaf("x", fixed(1))}}}}, {}, fixed(2));
  const auto format = format_of({{leaf("kind", fixed(1))}, {body_choice}});
  EXPECT_EQ(reason(parse(format, hex("01 aabb"))), "2 body: 1 bytes are left at its end");
  EXPECT_EQ(reason(parse(format, hex("02 aabb"))), "1 body: 2 bytes are left at its end");
}

TEST(parser, a_ber_tree_yields_tag_length_and_value_of_every_element) {
  const auto format = format_of({{ber_tree{.name = "pdu", .confidence = 0, .evidence = {}}}});
  EXPECT_EQ(shape(parse(format, hex("30 06 0201 05 0401 61"))),
            "pdu[0].tag:1 pdu[0].length:1 pdu[0][0].tag:1 pdu[0][0].length:1 pdu[0][0].value:1 "
            "pdu[0][1].tag:1 pdu[0][1].length:1 pdu[0][1].value:1");
  EXPECT_EQ(shape(parse(format, hex("04 8101 61 0500"))),
            "pdu[0].tag:1 pdu[0].length:1 pdu[0].length_number:1 pdu[0].value:1 pdu[1].tag:1 "
            "pdu[1].length:1");
  EXPECT_EQ(shape(parse(format, hex("0303 07 ff80 5f8101 01 aa"))),
            "pdu[0].tag:1 pdu[0].length:1 pdu[0].unused_bits:1 pdu[0].value:2 pdu[1].tag:3 "
            "pdu[1].length:1 pdu[1].value:1");
}

TEST(parser, broken_ber_is_an_error_at_the_element) {
  const auto format = format_of({{ber_tree{.name = "pdu", .confidence = 0, .evidence = {}}}});
  EXPECT_EQ(reason(parse(format, hex("3080 0000"))),
            "0 pdu[0]: an indefinite length is not supported");
  EXPECT_EQ(reason(parse(format, hex("0402 61"))),
            "2 pdu[0].value: its length says 2 bytes, 1 are left");
  EXPECT_EQ(reason(parse(format, hex("3003 0402 61"))),
            "4 pdu[0][0].value: its length says 2 bytes, 1 are left");
  EXPECT_EQ(reason(parse(format, hex("04"))), "0 pdu[0]: the length is missing");
  EXPECT_EQ(reason(parse(format, hex("1f80"))), "0 pdu[0]: the tag does not end");
  EXPECT_EQ(reason(parse(format, hex("0485 0000000001 61"))),
            "0 pdu[0]: the length has more than 4 bytes");
  EXPECT_EQ(reason(parse(format, hex("0482 01"))), "0 pdu[0]: the length does not end");
}

TEST(parser, ber_nested_beyond_the_limit_is_an_error) {
  std::vector<std::uint8_t> nested;
  for (int level = 0; level < 40; ++level)
    nested.insert(nested.begin(), {0x30, static_cast<std::uint8_t>(nested.size())});
  const auto parsed =
      parse(format_of({{ber_tree{.name = "pdu", .confidence = 0, .evidence = {}}}}), nested);
  ASSERT_TRUE(parsed.error);
  EXPECT_EQ(parsed.error->offset, 64U);
  EXPECT_EQ(parsed.error->reason, "BER is nested too deep: the limit is 32 levels");
}

text_lines lines(text_lines::style first, text_lines::style other) {
  text_lines result;
  result.name = "lines";
  result.first_line = first;
  result.other_lines = other;
  return result;
}

TEST(parser, text_lines_are_split_by_their_style) {
  using enum text_lines::style;
  const auto parse_text = [](text_lines::style first, text_lines::style other,
                             std::string_view text) {
    return shape(parse(format_of({{lines(first, other)}}), bytes(text)));
  };
  EXPECT_EQ(parse_text(whole, whole, "ab\r\ncd\nef"),
            "lines[0].line:4 lines[1].line:3 lines[2].line:2");
  EXPECT_EQ(parse_text(words, rest, "GET  / x\r\nabc\r\ndef"),
            "lines[0].word:3 lines[0].space:2 lines[0].rest:3 lines[0].ending:2 lines[1].rest:8");
  EXPECT_EQ(parse_text(words, words, " a\r\n\n\rb"),
            "lines[0].space:1 lines[0].rest:1 lines[0].ending:2 lines[1].ending:1 "
            "lines[2].word:2");
  EXPECT_EQ(parse_text(delimited, whole, "a=b, c\n"),
            "lines[0].token[0]:1 lines[0].separator[1]:1 lines[0].token[2]:1 "
            "lines[0].separator[3]:2 lines[0].token[4]:1 lines[0].ending:1");
  EXPECT_EQ(parse_text(whole, named, "x\nHost: a b;c\r\nA:\nVia: a=b\n: c\n"),
            "lines[0].line:2 lines[1].line:13 lines[2].line:3 lines[3].separator[0]:7 "
            "lines[3].token[1]:1 lines[3].ending:1 lines[4].separator[0]:2 lines[4].token[1]:1 "
            "lines[4].ending:1");
  EXPECT_EQ(parse_text(whole, named, "x\nTo: \"me\" <sip:a@b>;tag=c;d\n"),
            "lines[0].line:2 lines[1].separator[0]:5 lines[1].token[1]:2 "
            "lines[1].separator[2]:7 lines[1].token[3]:1 lines[1].separator[4]:1 "
            "lines[1].token[5]:1 lines[1].separator[6]:6 lines[1].token[7]:1 "
            "lines[1].separator[8]:1 lines[1].token[9]:1 lines[1].ending:1")
      << "`To: \"`, me, `\" <sip:`, a, @, b, `>;tag=`, c, ;, d";
  EXPECT_EQ(parse_text(whole, whole, ""), "");
}

TEST(parser, a_name_chain_is_one_leaf) {
  const auto format = format_of({{name_chain{"name", 0, {}}}, {leaf("tail", rest())}});
  EXPECT_EQ(shape(parse(format, hex("03777777 00 aa"))), "name:5 tail:1");
  EXPECT_EQ(shape(parse(format, hex("0161 c00c aa"))), "name:4 tail:1");
  EXPECT_EQ(shape(parse(format, hex("00"))), "name:1");
  EXPECT_EQ(reason(parse(format, hex("0161 c0"))), "0 name: the name does not end");
  EXPECT_EQ(reason(parse(format, hex("0361"))), "0 name: the name does not end");
  EXPECT_EQ(reason(parse(format, hex("0161 40"))), "2 name: a label of 64 bytes; 63 is the most");
}

TEST(parser, keywords_select_the_message_type) {
  auto format = format_of({{leaf("all", rest())}});
  format.types.push_back(format.types.front());
  const auto type_by = [&format](keyword type_keyword, std::string value,
                                 std::vector<std::uint8_t> message,
                                 direction dir = direction::client_to_server) {
    format.type_selector = {{type_keyword}, {{{std::move(value)}, 1}}, 0};
    return message_parser(format).type_of(message, dir);
  };
  using enum keyword::source;
  EXPECT_EQ(type_by({keyword::source::bytes, 1, 2}, "bc", build::bytes("abc")), 1U);
  EXPECT_EQ(type_by({keyword::source::bytes, 1, 2}, "b", build::bytes("ab")), 0U);
  EXPECT_EQ(type_by({keyword::source::bytes, 1, 2}, "", build::bytes("ab")), 1U);
  EXPECT_EQ(type_by({keyword::source::direction, 0, 0}, "\x01", {}, direction::server_to_client),
            1U);
  EXPECT_EQ(type_by({word, 1, 0}, "b", build::bytes(" a\r\nb c")), 1U);
  EXPECT_EQ(type_by({word, 3, 0}, "", build::bytes("a b c")), 1U);
  EXPECT_EQ(type_by({size, 0, 0}, text_of("02"), build::bytes("abc")), 1U);
  EXPECT_EQ(type_by({size, 0, 0}, text_of("03"), build::bytes("abcd")), 1U);
  EXPECT_EQ(type_by({size, 0, 0}, text_of("00"), {}), 1U);
  EXPECT_EQ(type_by({tag, 0, 0}, text_of("30"), hex("3003 020101")), 1U);
  EXPECT_EQ(type_by({tag, 1, 0}, text_of("02"), hex("3003 020101")), 1U);
  EXPECT_EQ(type_by({tag, 2, 0}, "", hex("3003 020101")), 1U);
  EXPECT_EQ(type_by({tag, 1, 1}, text_of("02"), hex("aa 308103 020101")), 1U);
}

TEST(parser, unknown_keyword_values_give_the_fallback_type_marked_as_unknown) {
  auto format = format_of({{leaf("all", rest())}});
  format.type_selector = {{{keyword::source::bytes, 0, 1}}, {{{"a"}, 0}}, 0};
  EXPECT_TRUE(parse(format, bytes("a")).known_type);
  EXPECT_FALSE(parse(format, bytes("b")).known_type);
}

TEST(parser, a_copied_tree_keeps_its_unescaped_bytes_when_the_original_is_reused) {
  auto format = format_of({{leaf("all", rest())}});
  format.escapes = {0x7d, {{0x5e, 0x7e}}};
  const message_parser format_parser(format);
  parse_tree tree;
  format_parser.parse_into(tree, hex("7e 7d5e 01 7e"), direction::client_to_server);
  const auto copy = tree;
  format_parser.parse_into(tree, hex("7e 02 03 7e"), direction::client_to_server);
  EXPECT_EQ(std::vector(copy.bytes.begin(), copy.bytes.end()), hex("7e 7e 01 7e"));
}

TEST(parser, parsing_stops_with_an_error_at_the_limit_of_elements) {
  const auto format = format_of({{repeated("l", {{leaf("v", fixed(1))}})}});
  EXPECT_EQ(reason(parse(format, std::vector<std::uint8_t>(131'071))), "none");
  const auto parsed = parse(format, std::vector<std::uint8_t>(131'072));
  EXPECT_EQ(reason(parsed),
            "131071 l[131071]: the message has more than 262144 elements, which is the limit");
  EXPECT_EQ(parsed.fields.size(), 131'072U);
  EXPECT_EQ(parsed.fields.back().path, "unparsed");
}

}  // namespace
}  // namespace troupe::parser
