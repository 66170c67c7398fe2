// Traps in logs. tests/integration/inputs has the output of real tools.
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "actors/apps/discovery/ingest/logs/account.hpp"
#include "actors/apps/discovery/ingest/logs/byte_joiner.hpp"
#include "actors/apps/discovery/ingest/logs/byte_lines.hpp"
#include "actors/apps/discovery/ingest/logs/clock_form.hpp"
#include "actors/apps/discovery/ingest/logs/column_layout.hpp"
#include "actors/apps/discovery/ingest/logs/csv_layout.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/line_wrap.hpp"
#include "actors/apps/discovery/ingest/logs/notation.hpp"
#include "actors/apps/discovery/ingest/logs/pulse_code.hpp"
#include "actors/apps/discovery/ingest/logs/running_account.hpp"

namespace troupe::logs {
namespace {

// Returns the messages, with "<" before those of the server, and then "!" with the number of each bad line.
std::string parsed(const std::vector<std::string>& lines) {
  const auto parser = make_parser(lines);
  if (!parser) return "rejected";
  for (std::uint64_t number = 0; const auto& line : lines) parser->add(line, ++number);
  parser->finish();
  auto text = join(parser->output().records, " ", [](const auto& record) {
    return concat({record.dir == direction::server_to_client ? "<" : "", to_hex(record.bytes)});
  });
  for (const auto& bad : parser->output().bad_lines)
    text += concat({" !", std::to_string(bad.line)});
  return text;
}

TEST(hex_log, every_notation_gives_the_same_bytes) {
  for (const auto* line :
       {"55:AA:00:07", "55-AA-00-07", "55.AA.00.07", "55,aa,00,07", "#define ON {0x55, 0xAA, 0, 7}",
        "$55 $AA $00 $07", "55h AAh 00h 07h", "[85, -86, 0, 7]", "85 170 0 7", "55 AA 0 7",
        "0x55AA0007", R"(b'U\xaa\0\a' on '/dev/ttyUSB0')"})
    EXPECT_EQ(parsed({line}), "55aa0007") << line;
}

TEST(byte_lines, one_digit_is_a_byte_among_eight_that_show_a_letter) {
  std::vector<std::string> lines{"5A", "0", "17", "3", "0E", "80", "9"};
  EXPECT_EQ(make_byte_lines(lines), nullptr);
  lines.emplace_back("41");
  EXPECT_EQ(parsed(lines), "5a 00 17 03 0e 80 09 41");
  lines[0] = lines[4] = "55";
  EXPECT_EQ(make_byte_lines(lines), nullptr);
}

TEST(hex_log, numbers_beside_the_bytes_are_no_bytes) {
  for (const auto* line : {"write 0x0015 31320d0a", "TX len 12 31 32 0d 0a", "11:00 31 32 0d 0a",
                           "TX: 31 32 0d 0a  12..", "31 32 **0d** 0a - 22 deg",
                           "192.0.2.10 31 32 0d 0a (14 bytes)", "1709300000 31 32 0d 0a"})
    EXPECT_EQ(parsed({line}), "31320d0a") << line;
}

TEST(hex_log, a_line_that_cannot_be_read_whole_is_reported) {
  for (const auto* line : {"Tx: 55 aa 0g 01 02 03", "Rx <Buffer 01 02 03 ... 30 more bytes>",
                           "Tx: 55 aa 0", "Rx: 0x1 0x2 0x3 0x4", "MAC 02 00 00 00 00 01"})
    EXPECT_EQ(parsed({"Tx: 55 aa 01 02", line, "Rx: 55 aa 03 04"}), "55aa0102 <55aa0304 !2")
        << line;
}

TEST(hex_log, directions_come_from_words_arrows_and_names) {
  for (const auto& [request, response] : {std::pair(">>>", "<<<"),
                                          {"->", "<-"},
                                          {"[read_task] TX:", "[read_task] RX:"},
                                          {"TuyaSend", "TuyaReceived"},
                                          {"PC -> pump:", "pump -> PC:"}})
    EXPECT_EQ(parsed({concat({request, " 55 aa 01"}), concat({response, " 55 aa 02"})}),
              "55aa01 <55aa02")
        << request;
  EXPECT_EQ(parsed({"TX: 01 03 0a RX: 01 03 bb cc"}), "01030a <0103bbcc");
  EXPECT_EQ(parsed({"cmd: 01030a / 0103bbcc"}), "01030a <0103bbcc");
}

TEST(hex_log, bytes_that_were_typed_may_lack_the_spaces_of_the_others) {
  EXPECT_EQ(parsed({"write 0x0015 dda50300",
                    "Notification: dd 03 00 0d 02 6c df a6 59 b8 5d e0 c9 c2 5e ba e6"}),
            "dda50300 <dd03000d026cdfa659b85de0c9c25ebae6");
}

TEST(hex_log, an_array_goes_on_over_blank_lines_and_comments) {
  EXPECT_EQ(parsed({"char on[] = {", "0x55, 0xaa,", "", "// body", "0x01, 0x02", "};"}),
            "55aa0102");
}

TEST(csv_table, spi_has_both_directions_in_a_row_and_ends_with_the_transfer) {
  EXPECT_EQ(parsed({"Time [s],Packet ID,MOSI,MISO", "0.1,0,0x01,0xA1", "0.2,0,0x02,0xA2",
                    "0.3,1,0x03,0xA3"}),
            "0102 <a1a2 03 <a3");
}

TEST(csv_table, can_frames_have_a_column_for_each_byte) {
  EXPECT_EQ(parsed({"Time Stamp,ID,Extended,Dir,Bus,LEN,D1,D2,D3",
                    "166064000,0000021A,false,Rx,0,2,FE,36,00,"}),
            "0000021a02000000fe36");
}

TEST(sigrok_log, an_i2c_address_begins_a_message) {
  EXPECT_EQ(parsed({"i2c-1: Address write: 40", "i2c-1: Data write: E3", "i2c-1: Address read: 40",
                    "i2c-1: Data read: 66", "i2c-1: ACK", "i2c-1: Data read: 4C"}),
            "e3 <664c");
}

TEST(time_reader, clocks_go_on_after_midnight_and_zones_count) {
  time_reader reader;
  const auto seconds = [&](std::string line) { return reader.take(line); };
  EXPECT_EQ(seconds("23:59:59.5 x"), 86'399.5);
  EXPECT_EQ(seconds("00:00:01 x"), 86'401);
  EXPECT_EQ(seconds("1970-01-02T01:00:00+01:00 x"), 86'400);
  EXPECT_EQ(seconds("10:20:30:40"), std::nullopt);
}

TEST(account, the_score_falls_with_the_bytes_that_are_left) {
  const std::vector<std::string> lines{"RX c1 0d 9e 4b", "RX c1 0e 7f 22"};
  const auto score = [&](sample_lines read_lines) {
    return account(sample_reading(make_hex_log(read_lines), read_lines), lines).score();
  };
  EXPECT_EQ(score(lines), 1);
  EXPECT_DOUBLE_EQ(score(sample_lines(lines).first(1)), 1 / (1 + 4.0 / 5));
}

TEST(running_account, a_token_behind_the_sample_gets_a_reason) {
  const std::vector<std::string> sample{"RX c1 0d 9e 4b", "RX c1 0e 7f 22"};
  const parser_ptr parser = make_hex_log(sample);
  running_account whole_log({}, sample.size(), {});
  whole_log.add(*parser, sample[0], 1);
  whole_log.add(*parser, sample[1], 2);
  whole_log.add(*parser, "RX c1 0f 80 23 crc=7f", 3);
  whole_log.finish(*parser);
  EXPECT_EQ(parser->output().left_tokens,
            R"(line 3: not taken for data: "crc=7f" (has a label of its own, 1 x))");
}

TEST(clock_form, only_a_clock_that_rises_is_rewritten) {
  std::vector<std::string> lines{"9:7:3.980 a1", "9:7:4.20 a2"};
  EXPECT_EQ(clock_form(lines).rewritten(lines[1]), "09:07:04.020 a2");
  std::swap(lines[0], lines[1]);
  EXPECT_EQ(clock_form(lines).rewritten(lines[0]), lines[0]);
}

TEST(line_wrap, two_indented_rests_show_the_width) {
  line_wrap wrap;
  for (const std::size_t width : {0U, 20U}) {
    wrap.add(20, false, false);
    wrap.add(7, true, true);
    EXPECT_EQ(wrap.width(), width);
  }
}

TEST(column_layout, three_lines_are_enough_to_show_the_columns) {
  std::vector<std::string> lines{"0.5 1A4 2 55 0a", "0.6 2B0 3 55 0b 01"};
  EXPECT_FALSE(find_columns(lines, {}));
  lines.emplace_back("0.7 1A4 2 55 0c");
  EXPECT_EQ(columns_option(find_columns(lines, {}).value().roles), "--columns time,id,length,data");
}

TEST(csv_layout, a_heading_of_identifiers_in_hex_names_no_bytes) {
  const std::vector<std::string> lines{"ID (hex);Data", "1A4;55 0a", "2B0;55 0b"};
  const csv_layout layout = find_csv_layout(lines, {}).value();
  EXPECT_EQ(layout.can_id, 0U);
  EXPECT_EQ(layout.data, std::vector<std::size_t>{1});
}

TEST(pulse_code, a_glitch_spoils_its_frame) {
  pulse_train train{9000, 4500};
  for (const char bit : std::string("1001011100"))
    train.insert(train.end(), {560, bit == '1' ? 1690.0 : 560.0});
  train.push_back(560);
  const pulse_code code = pulse_code::learn({&train, 1}).value();
  EXPECT_EQ(code.decode(train).bits, std::vector<std::string>{"1001011100"});
  train[6] = 279;
  EXPECT_EQ(code.decode(train).damaged, 1U);
}

}  // namespace
}  // namespace troupe::logs
