#include <gtest/gtest.h>

#include <algorithm>

#include "actors/apps/discovery/pipeline/encodings/layout.hpp"
#include "actors/apps/discovery/pipeline/encodings/value_tree.hpp"
#include "tests/actors/apps/discovery/pipeline/encodings/wire_writer.hpp"

namespace troupe::encodings {
namespace {

using namespace troupe::test;

/// Returns the leaves of the first message as "path=value ...", or "none".
std::string decoded(const layout& where, const std::vector<std::string>& messages) {
  std::vector<byte_span> spans(messages.size());
  std::ranges::transform(messages, spans.begin(),
                         [](const std::string& bytes) { return as_bytes(bytes); });
  const auto root = message_decoder(where, spans).decode(spans.front());
  if (!root) return "none";
  value_tree tree;
  tree.add(*root, 0, 0);
  return join(tree.leaves(), " ", [](const tree_node* leaf) {
    const std::string& text = leaf->occurrences.front().text;
    return concat({leaf->path, "=", leaf->kind == value_kind::bytes ? "0x" + to_hex(text) : text});
  });
}

std::string decoded_hex(encoding kind, std::string_view digits) {
  return decoded({.kind = kind}, {unhex(digits)});
}

TEST(cbor, has_integers_floats_strings_tags_and_indefinite_lengths) {
  EXPECT_EQ(decoded_hex(encoding::cbor, "84 17 1818 3863 1bffffffffffffffff"),
            "[0]=23 [1]=24 [2]=-100 [3]=18446744073709551615");
  EXPECT_EQ(decoded_hex(encoding::cbor, "81 3bffffffffffffffff"), "[0]=-18446744073709551616");
  EXPECT_EQ(decoded_hex(encoding::cbor, "84 f9c500 f90200 fa41a4cccd fb3ff8000000000000"),
            "[0]=-5 [1]=3.0517578e-05 [2]=20.6 [3]=1.5");
  EXPECT_EQ(
      decoded_hex(encoding::cbor, "d9d9f7 bf 6161 7f 6162 6163 ff 20 9f c1 01 f5 f6 4200ff ff ff"),
      "a=bc -1[0]=1 -1[1]=true -1[2]=null -1[3]=0x00ff");
}

TEST(cbor, tags_make_decimals_and_big_numbers) {
  EXPECT_EQ(decoded_hex(encoding::cbor, "85 c48220190898 c4822224 c4820307 c4820007 c482381e01"),
            "[0]=220.0 [1]=-0.005 [2]=7e3 [3]=7 [4]=1e-31");
  EXPECT_EQ(
      decoded_hex(encoding::cbor, "84 c249010000000000000000 c34203e7 c5822003 c48221c2420100"),
      "[0]=18446744073709551616 [1]=-1000 [2]=1.5 [3]=2.56");
}

/// Returns the range of the only item of some lists.
std::string range_of(std::initializer_list<std::string_view> items) {
  value_tree tree;
  for (const std::string_view digits : items) {
    const std::string bytes = unhex(concat({"81", digits}));
    tree.add(
        message_decoder({.kind = encoding::cbor}, {}).decode(as_bytes(bytes)).value_or(value()), 0,
        0);
  }
  const value_summary summary = summary_of(*tree.leaves().at(0));
  return concat({summary.minimum, " to ", summary.maximum});
}

TEST(cbor, big_numbers_keep_their_range) {
  EXPECT_EQ(
      range_of({"c249010000000000000001", "c249010000000000000002", "c249010000000000000000"}),
      "18446744073709551616 to 18446744073709551618");
  EXPECT_EQ(range_of({"3bfffffffffffffffe", "3bffffffffffffffff", "3bfffffffffffffffd"}),
            "-18446744073709551616 to -18446744073709551614");
  EXPECT_EQ(range_of({"c48219019007", "c48239018f03", "c482200f", "f6", "f97e00"}),
            "3e-400 to 7e400");
  EXPECT_EQ(range_of({"c4822105", "c4822024", "00", "c482200f", "c48221188c"}), "-0.5 to 1.5");
  EXPECT_EQ(decoded_hex(encoding::cbor, "82 c58219040001 c58239044b01"),
            "[0]=1.7976931348623159e+308 [1]=7.3621518290228627e-332");
}

value first_item(encoding kind, std::string_view digits) {
  const std::string bytes = unhex(digits);
  const auto root = message_decoder({.kind = kind}, {}).decode(as_bytes(bytes));
  return root ? root->children.at(0) : value{};
}

TEST(cbor, a_tag_that_is_unknown_or_has_the_wrong_content_is_reported) {
  EXPECT_EQ(first_item(encoding::cbor, "81 d81e 820103").unapplied_tag, 30U);
  EXPECT_EQ(first_item(encoding::cbor, "81 c4 8101").unapplied_tag, 4U);
  EXPECT_EQ(first_item(encoding::cbor, "81 c4 82 1b7fffffffffffffff 01").unapplied_tag, 4U);
  EXPECT_EQ(first_item(encoding::cbor, "81 c5 82 1a00100000 01").unapplied_tag, 5U);
  EXPECT_EQ(first_item(encoding::cbor, "81 d864 c1 01").unapplied_tag, 100U);
  for (const auto* digits : {"81 d9d9f7 01", "81 c0 6161", "81 c4 820101"})
    EXPECT_FALSE(first_item(encoding::cbor, digits).unapplied_tag) << digits;
}

TEST(binary_objects, times_are_seconds_since_1970) {
  EXPECT_EQ(first_item(encoding::cbor, "81 c1 1a514b67b0").kind, value_kind::time);
  EXPECT_EQ(first_item(encoding::messagepack, "91 d6ff514b67b0").kind, value_kind::time);
  EXPECT_EQ(decoded_hex(encoding::messagepack,
                        "93 d6ff514b67b0 d7ff0ee6b280514b67b0 c70cff0ee6b280ffffffffffffffff"),
            "[0]=1363896240 [1]=1363896240.0625 [2]=-0.75");
}

TEST(messagepack, other_extensions_and_invalid_timestamps_stay_bytes) {
  EXPECT_EQ(decoded_hex(encoding::messagepack,
                        "94 d601514b67b0 d5ff0102 d7ffee6b280000000000 c405ff00000001"),
            "[0]=0x01514b67b0 [1]=0xff0102 [2]=0xffee6b280000000000 [3]=0xff00000001");
}

TEST(messagepack, has_each_format_of_its_specification) {
  EXPECT_EQ(decoded_hex(encoding::messagepack,
                        "98 7f e0 ccff cd0100 ce00010000 d080 d1ff00 d3ffffffffffffffff"),
            "[0]=127 [1]=-32 [2]=255 [3]=256 [4]=65536 [5]=-128 [6]=-256 [7]=-1");
  EXPECT_EQ(
      decoded_hex(encoding::messagepack, "dc0007 c0 c2 ca41a40000 d90161 c40101 d5070102 c7010708"),
      "[0]=null [1]=false [2]=20.5 [3]=a [4]=0x01 [5]=0x070102 [6]=0x0708");
  EXPECT_EQ(decoded_hex(encoding::messagepack, "df00000002 09 81 02 05 a16b dd00000001 01"),
            "9.2=5 k[0]=1");
}

TEST(binary_objects, a_key_may_be_a_text_that_is_written_as_bytes) {
  EXPECT_EQ(decoded_hex(encoding::messagepack, "82 c4026f6e c3 a16b 01"), "on=true k=1");
  EXPECT_EQ(decoded_hex(encoding::cbor, "a2 426f6e f5 616b 01"), "on=true k=1");
  for (const auto* digits : {"81 c400 01", "81 c401ff 01", "82 c4016b 01 a16b 02"})
    EXPECT_EQ(decoded_hex(encoding::messagepack, digits), "none") << digits;
}

TEST(binary_objects, that_are_cut_too_long_or_have_a_key_twice_do_not_decode) {
  for (const auto* digits :
       {"82 01", "81 01 02", "a2 01 01 01 02", "9bffffffffffffffff 00", "81 1c", "9f 01", "01"})
    EXPECT_EQ(decoded_hex(encoding::cbor, digits), "none") << digits;
  for (const auto* digits :
       {"92 01", "91 c1", "82 01 01 01 02", "ddffffffff 00", "91 dbffffffff", "81 90 01"})
    EXPECT_EQ(decoded_hex(encoding::messagepack, digits), "none") << digits;
}

TEST(json, keeps_the_spelling_of_numbers_and_makes_keys_safe_to_print) {
  EXPECT_EQ(decoded({}, {R"({"line":{"gain":39.30},"a.b":[true],"\u001b":1} )"}),
            R"(line.gain=39.30 "a.b"[0]=true \x1b=1)");
  for (const std::string& wrong :
       {std::string("12"), std::string("{} x"), std::string("{\"a\":}"), unhex("7b7d007d")})
    EXPECT_EQ(decoded({}, {wrong}), "none") << wrong;
}

TEST(protobuf, all_messages_decide_what_a_field_is) {
  const layout where{.kind = encoding::protobuf};
  const std::string first = delimited_field(1, unhex("0801")) + unhex("15 0000a441");
  EXPECT_EQ(decoded(where, {first}), "1.1=1 2=20.5");
  EXPECT_EQ(decoded(where, {first, delimited_field(1, unhex("ffff")) + unhex("15 07000000")}),
            "1=0x0801 2=1101266944");
  EXPECT_EQ(decoded(where, {varint_field(3, ~0ULL), varint_field(3, 1) + varint_field(3, 2)}),
            "3[0]=-1");
  EXPECT_EQ(decoded(where, {delimited_field(1, "hi") + unhex("15 feffffff")}), "1=hi 2=-2");
}

TEST(protobuf, groups_field_zero_and_padded_varints_do_not_decode) {
  for (const auto* digits :
       {"0b 0c", "00 01", "08 8100", "0a 05 01", "08 ffffffffffffffffff02", "0d 000000"})
    EXPECT_EQ(decoded_hex(encoding::protobuf, digits), "none") << digits;
}

TEST(tag_lists, have_several_shapes_and_may_repeat_a_tag) {
  layout where{.kind = encoding::tag_list, .begin = 1, .trailer = 1};
  EXPECT_EQ(decoded(where, {unhex("aa b1 01 07 b1 00 55")}), "b1=0x07 b1[1]=0x");
  where.shape = {2, 2, byte_order::little, 4, false};
  EXPECT_EQ(decoded(where, {unhex("aa 0201 0500 07 55")}), "0102=0x07");
  where.shape = {1, 1, byte_order::big, 1, true};
  EXPECT_EQ(decoded(where, {unhex("aa 02 01 06 55")}), "01=0x06");
  EXPECT_EQ(decoded(where, {unhex("aa 03 01 06 55")}), "none");
}

TEST(limits, nesting_of_32_levels_decodes_and_33_does_not) {
  for (const std::size_t depth : {32U, 33U, 100'000U}) {
    const bool is_over = depth > 32;
    EXPECT_EQ(decoded({}, {std::string(depth, '[') + "1" + std::string(depth, ']')}) == "none",
              is_over);
    EXPECT_EQ(decoded({.kind = encoding::cbor}, {std::string(depth, '\x81') + '\1'}) == "none",
              is_over);
    EXPECT_EQ(
        decoded({.kind = encoding::messagepack}, {std::string(depth, '\x91') + '\1'}) == "none",
        is_over);
  }
}

TEST(limits, protobuf_below_32_levels_stays_bytes) {
  std::string message = varint_field(1, 5);
  for (int level = 1; level < 32; ++level) message = delimited_field(1, message);
  EXPECT_TRUE(decoded({.kind = encoding::protobuf}, {message}).ends_with(".1=5"));
  EXPECT_TRUE(
      decoded({.kind = encoding::protobuf}, {delimited_field(1, message)}).ends_with(".1=0x0805"));
}

TEST(limits, a_message_has_at_most_65536_values_and_a_tree_4096_paths) {
  const layout where{.kind = encoding::cbor};
  const std::string most = unhex("9a 00010000") + std::string(65'536, '\1');
  EXPECT_EQ(decoded(where, {unhex("9a 00010001") + std::string(65'537, '\1')}), "none");
  const auto root = message_decoder(where, {}).decode(as_bytes(most));
  ASSERT_TRUE(root);
  value_tree tree;
  tree.add(root.value_or(value{}), 0, 0);
  EXPECT_EQ(tree.nodes().size(), 4096U);
  EXPECT_TRUE(tree.is_cut());
}

}  // namespace
}  // namespace troupe::encodings
