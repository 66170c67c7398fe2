#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <array>
#include <cmath>
#include <functional>
#include <random>

#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"
#include "actors/apps/discovery/pipeline/signals/dbc.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"
#include "tests/support/contains.hpp"

namespace troupe::signals {
namespace {

using signal_values = std::vector<std::pair<std::string, std::int64_t>>;

/// Returns 600 frames of 8 bytes. `values_at` has the positions and values for each.
traffic_group can_group(const std::function<signal_values(int)>& values_at) {
  traffic_group group;
  group.name = "CAN/0x1a0";
  group.l4 = transport::can;
  for (int i = 0; i < 600; ++i) {
    const auto offset = static_cast<std::uint32_t>(group.bytes.size());
    group.messages.push_back({.offset = offset, .size = 8});
    group.bytes.resize(offset + 8);
    for (const auto& [position, value] : values_at(i)) {
      const bit_range range = parse_position(position, "").value().bits;
      for (std::uint32_t k = 0; k < range.length; ++k) {
        const std::uint32_t bit = bit_number(range.first + k, range.order);
        const std::uint32_t rank = range.order == byte_order::big ? range.length - 1 - k : k;
        group.bytes[offset + bit / 8] |=
            static_cast<std::uint8_t>(((value >> rank) & 1) << bit % 8);
      }
    }
  }
  return group;
}

std::int64_t wave(int step, double middle, double height, double period) {
  return std::lround(middle + height * std::sin(step / period));
}

std::string layout_text(const signal_layout& layout) {
  return join(layout.signals, " ",
              [](const bit_signal& entry) { return concat({entry.name, "=", bits_text(entry)}); });
}

TEST(signals, bits_are_numbered_as_in_a_dbc_file) {
  const std::vector<std::uint8_t> bytes{0x07, 0xd3, 0x6e, 0x80, 0, 0, 0, 0xff};
  const auto value = [&](const char* text) {
    return read_value(bytes, parse_position(text, "").value());
  };
  EXPECT_EQ(value("3|10@0+"), 500);
  EXPECT_EQ(value("4|12@1+"), 0xd30);
  EXPECT_EQ(value("4|12@1-"), 0xd30 - 0x1000);
  EXPECT_EQ(read_bits(bytes, {0, 64, byte_order::little}), 0xff000000806ed307U);
  EXPECT_TRUE(parse_position("511|1@1+", "m7"));
  for (const char* wrong : {"511|2@1+", "504|2@0+", "0|0@1+", "0|65@1+", "0|8@2+", "0|8", "8@1+"})
    EXPECT_FALSE(parse_position(wrong, "")) << wrong;
  EXPECT_FALSE(parse_position("0|8@1+", "m1M"));
}

TEST(signals, start_length_order_and_sign_follow_from_how_the_bits_change) {
  EXPECT_EQ(layout_text(find_signals(can_group([](int i) {
              return signal_values{{"7|2@0+", i},
                                   {"5|11@0+", wave(i, 1024, 900, 31)},
                                   {"10|13@0-", wave(i, 0, 3000, 47)},
                                   {"29|1@0+", i / 70}};
            }))),
            "counter_7=7|2@0+ number_5=5|11@0+ number_10=10|13@0- flag_29=29|1@0+");
  EXPECT_EQ(layout_text(find_signals(can_group([](int i) {
              return signal_values{{"0|12@1-", wave(i, 0, 1500, 23)},
                                   {"12|10@1+", wave(i, 512, 400, 37)},
                                   {"22|4@1+", i % 15},
                                   {"32|16@1+", wave(i, 3000, 900, 41)}};
            }))),
            "number_0=0|12@1- number_12=12|10@1+ counter_22=22|4@1+ number_32=32|16@1+");
}

TEST(signals, a_counter_with_a_checksum_is_no_multiplexer) {
  EXPECT_EQ(layout_text(find_signals(can_group([](int i) {
              return signal_values{{"3|4@0+", i},
                                   {"63|8@0+", (i % 16 + 3) * (i % 16 + 7) * 37 % 251}};
            }))),
            "counter_3=3|4@0+ checksum_63=63|8@0+");
}

TEST(signals, a_sum_or_xor_is_found_in_any_byte_although_no_message_comes_again) {
  using rule = std::int64_t (*)(std::int64_t, std::int64_t);
  for (const rule check : std::initializer_list<rule>{[](auto a, auto b) { return a + b + 9; },
                                                      [](auto a, auto b) { return -a - b; },
                                                      [](auto a, auto b) { return a ^ b; }})
    EXPECT_EQ(layout_text(find_signals(can_group([&](int i) {
                const std::int64_t level = wave(i, 128, 100, 200);
                return signal_values{
                    {"7|8@0+", level}, {"23|8@0+", check(level, i)}, {"39|8@0+", i}};
              }))),
              "number_7=7|8@0+ checksum_23=23|8@0+ counter_39=39|8@0+");
}

TEST(signals, a_number_that_is_sent_twice_is_no_checksum) {
  for (const std::int64_t mask : {0, 0xffff})
    EXPECT_EQ(layout_text(find_signals(can_group([&](int i) {
                const std::int64_t level = wave(i, 32768, 30000, 90);
                return signal_values{{"7|16@0+", level}, {"23|16@0+", level ^ mask}};
              }))),
              "number_7=7|16@0+ number_23=23|16@0+");
}

TEST(signals, a_byte_that_alternates_between_distant_codes_is_one_signal) {
  EXPECT_EQ(layout_text(find_signals(can_group([](int i) {
              return signal_values{
                  {"15|8@0+", std::array{0x13, 0xc8, 0x65}.at(static_cast<std::size_t>(i % 3))}};
            }))),
            "number_15=15|8@0+");
}

TEST(signals, each_page_of_a_multiplexer_has_signals_of_its_own) {
  const signal_layout layout = find_signals(can_group([](int i) {
    if (i % 3 == 0) return signal_values{{"1|2@0+", 0}, {"15|16@0+", wave(i, 40000, 900, 90)}};
    if (i % 3 == 1) return signal_values{{"1|2@0+", 1}, {"31|12@0+", wave(i, 2048, 1500, 70)}};
    return signal_values{{"1|2@0+", 2}, {"15|32@0+", 0x7bffff77}};
  }));
  EXPECT_EQ(layout_text(layout),
            "multiplexer_1=1|2@0+ number_15_m0=15|16@0+ number_31_m1=31|12@0+");
  EXPECT_EQ(layout.pages, (std::vector<std::uint32_t>{0, 1, 2}));
}

TEST(signals, inference_goes_on_around_what_is_stated_and_fits) {
  traffic_group group =
      can_group([](int i) { return signal_values{{"7|16@0+", wave(i, 32768, 30000, 90)}}; });
  stated_signals stated;
  for (const char* hint :
       {"CAN/0x1A0 7|4@0+ = top /4", "CAN/0x1a0 7|4@0+ = top /2", "CAN/0x1a0 64|1@1+ = far",
        "CAN/0x1a0 32|1@1+ m1 = paged", "CAN/0x1a1 3|4@0+ = other"})
    ASSERT_FALSE(questions::add_signal_hint(hint, stated)) << hint;
  group.hints = {*questions::parse_hint("6:2 = level le")};
  const stated_message fitting = stated_for(stated, group);
  EXPECT_EQ(layout_text(find_signals(group, fitting.signals)),
            "top=7|4@0+ number_3=3|12@0+ level=48|16@1+");
  EXPECT_EQ(questions::signal_hint_text("", fitting.signals.at(0)), "7|4@0+ = top /2");
  EXPECT_EQ(fitting.left_out.size(), 2U);
  for (const char* wrong :
       {"CAN/0x1a0 4|2@0+ = overlap", "0|8@1+ = Name", "0|8@1+ = a le", "0|8@1+ x = a", "0|8@1+"})
    EXPECT_TRUE(questions::add_signal_hint(wrong, stated)) << wrong;
}

TEST(dbc_files, what_is_written_is_read_again) {
  const std::string text =
      "NS_ :\n  SG_MUL_VAL_\nBO_ 2147483939 Pack: 8 Bms\r\n"
      " SG_ Page M : 7|8@0+ (1,0) [0|0] \"\" X\n"
      " SG_ Heat m2: 8|32@1- (+1E-002, -40) [0|0] \"deg (C)\" X,Y\n"
      "CM_ BO_ 1 \"a 5\\\" comment\nBO_ in which\n SG_ lines begin so\";\nSIG_VALTYPE_ 2147483939 "
      "Heat : 1;\n";
  const stated_message pack = read_dbc(text)->at("can/0x00000123");
  ASSERT_EQ(pack.signals.size(), 2U);
  const bit_signal heat{.name = "Heat",
                        .bits = {8, 32, byte_order::little},
                        .is_signed = true,
                        .is_float = true,
                        .page = 2,
                        .factor = 0.01,
                        .bias = -40,
                        .unit = "deg (C)",
                        .is_stated = true};
  EXPECT_EQ(pack.signals[1], heat);
  const std::vector<dbc_message> written{{0x80000123, pack.name, {8, pack.signals, {2, 3}}}};
  EXPECT_EQ(read_dbc(write_dbc(written))->at("can/0x00000123").signals, pack.signals);
}

std::string message_name_for(const std::string& dbc, std::string_view id) {
  traffic_group group;
  group.name = "CAN/0x" + std::string(id);
  group.l4 = transport::can;
  return stated_for(*read_dbc(dbc), group).name;
}

TEST(dbc_files, a_message_of_j1939_stands_for_all_identifiers_of_its_pgn) {
  const std::string dbc =
      "BO_ 2364540158 Engine: 8 X\nBO_ 2364539905 Second: 8 X\n"  // 0cf004fe, 0cf00401
      "BO_ 2565537790 Request: 3 X\nBO_ 2566852647 Own: 8 X\n"    // 18eafffe, 18ff1027
      "BA_ \"ProtocolType\" \"J1939\";\n";
  for (const auto& [id, name] :
       {std::pair("18f00400", "Engine"), std::pair("18f00401", "Second"), std::pair("0cf00500", ""),
        std::pair("0df00400", ""), std::pair("18ea0017", "Request"), std::pair("0cff1027", "Own"),
        std::pair("18ff1028", ""), std::pair("400", "")})
    EXPECT_EQ(message_name_for(dbc, id), name) << id;
}

TEST(dbc_files, only_the_attributes_make_a_message_one_of_j1939) {
  const std::string dbc =
      "BO_ 2364540158 Engine: 8 X\nBA_DEF_ BO_ \"VFrameFormat\" ENUM "
      "\"StandardCAN\",\"ExtendedCAN\",\"reserved\",\"J1939PG\";\n";
  const std::string by_default = dbc + "BA_DEF_DEF_ \"VFrameFormat\" \"J1939PG\";\n";
  const std::string own_format = "BA_ \"VFrameFormat\" BO_ 2364540158 ";
  EXPECT_EQ(message_name_for(dbc, "0cf00400"), "");
  EXPECT_EQ(message_name_for(by_default, "0cf00400"), "Engine");
  EXPECT_EQ(message_name_for(dbc + own_format + "3;", "0cf00400"), "Engine");
  EXPECT_EQ(message_name_for(by_default + own_format + "1;", "0cf00400"), "");
}

TEST(dbc_files, a_signal_that_would_be_misread_is_left_out_and_a_wrong_line_is_named) {
  const std::string head = "BO_ 1 A: 8 X\n SG_ P M : 0|2@1+ (1,0)\n";
  for (const char* rest :
       {" SG_ B : 1|2@1+ (1,0)", " SG_ B m1M : 8|2@1+ (1,0)", " SG_ B : 8|65@1+ (1,0)",
        " SG_ B m1 : 8|2@1+ (1,0)\nSG_MUL_VAL_ 1 B P 1-2;",
        " SG_ B : 8|8@1+ (1,0)\nSIG_VALTYPE_ 1 B : 1;"}) {
    const stated_message message = read_dbc(head + rest)->at("can/0x001");
    EXPECT_EQ(message.signals.size(), 1U) << rest;
    EXPECT_EQ(message.left_out.size(), 1U) << rest;
  }
  for (const char* rest :
       {" SG_ B : 8|2@1+ (nan,0)", " SG_ B 8|2", "BO_ x A: 8 X", "CM_ \"open\n\n"})
    EXPECT_TRUE(contains(read_dbc(head + rest).error().text, "line 3: ")) << rest;
}

}  // namespace
}  // namespace troupe::signals
