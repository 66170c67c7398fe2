#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"
#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

class question_commands : public testing::Test {
 protected:
  std::string log_of(const std::string& name, const std::vector<test::payload>& messages) const {
    return folder_.write(name,
                         join(messages, "\n", [](const auto& bytes) { return to_hex(bytes); }));
  }

  const temporary_folder folder_;
  const std::string battery_ = log_of("battery.hex", test::battery_messages());
};

TEST_F(question_commands, checksum_names_the_rule_and_the_lines_in_which_it_fails) {
  auto messages = test::battery_messages();
  messages[7][5] ^= 1;
  const auto outcome = run_cli({"checksum", log_of("damaged.hex", messages)});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  for (const auto* part : {"CRC-16/MODBUS of all bytes but the first 1 and the last 2",
                           "2 bytes at the end, little-endian", "59 of 60", "line 8",
                           "def checksum(data)", "uint32_t checksum("})
    EXPECT_TRUE(contains(outcome.out, part)) << part << '\n' << outcome.out;
  EXPECT_EQ(run_cli({"checksum", log_of("few.hex", {{1, 2, 3}})}).code, exit_code::not_found);
}

TEST_F(question_commands, checksum_solves_for_an_unknown_polynomial_in_long_messages) {
  const parser::checksum_function unknown(
      {.kind = checksum_relation::algorithm::crc, .bits = 16, .polynomial = 0x2d4b});
  std::mt19937_64 random(1);
  std::vector<test::payload> messages;
  while (messages.size() < 16) {
    auto& message = messages.emplace_back(test::noise(random, 600 + messages.size() % 2));
    std::ranges::copy(test::big(unknown(message), 2), std::back_inserter(message));
  }
  const auto outcome = run_cli({"checksum", log_of("long.hex", messages)});
  EXPECT_TRUE(contains(outcome.out, "polynomial 0x2d4b")) << outcome.out << outcome.err;
}

TEST_F(question_commands, a_located_value_gets_its_name_in_the_report_and_in_all_exports) {
  const auto hints = folder_.path("hints.txt");
  ASSERT_EQ(run_cli({"locate", battery_, "--value", "3.298", "--name", "cell_volts", "--save-hints",
                     hints})
                .code,
            exit_code::done);
  EXPECT_EQ(content_of(hints), "type_83 4:2 = cell_volts le /1000\n");
  for (const auto* format : {"text", "json", "grammar", "ksy", "lua", "scapy"})
    EXPECT_TRUE(contains(run_cli({"discover", battery_, "--hints", hints, "--format", format}).out,
                         "cell_volts"))
        << format;
}

TEST_F(question_commands, a_hint_that_is_wrong_or_fits_nowhere_is_reported) {
  EXPECT_EQ(run_cli({"discover", battery_, "--hint", "4:2"}).code, exit_code::usage);
  const auto outcome = run_cli({"discover", battery_, "--hint", "40:2 = far"});
  EXPECT_EQ(outcome.code, exit_code::some_rejected);
  EXPECT_TRUE(contains(outcome.err, "\"40:2 = far\" was not used")) << outcome.err;
}

TEST_F(question_commands, a_hint_that_fits_one_input_of_several_is_no_error) {
  const auto outcome = run_cli(
      {"discover", log_of("short.hex", {{1, 2, 3}}), battery_, "--hint", "type_83 4:2 = volts le"});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  EXPECT_FALSE(contains(outcome.err, "was not used")) << outcome.err;
}

TEST_F(question_commands, a_value_of_one_device_among_several_keeps_its_condition_in_the_hint) {
  using test::operator+;
  std::mt19937_64 random(3);
  std::string lines;
  std::string readings = "time,level\n";
  for (unsigned second = 0; second < 240; second += 2) {
    const auto device = 1 + second / 2 % 3;
    const auto level = 1000 + random() % 3000;
    const auto bytes = test::payload{0xa5} + test::big(device, 1) + test::big(level, 2);
    lines += concat({R"({"hex": ")", to_hex(bytes), R"(", "direction": "c2s", "flow": 0, "t": )",
                     std::to_string(second), "}\n"});
    if (device == 2)
      readings += concat({std::to_string(second + 5), ",", std::to_string(level), "\n"});
  }
  const auto hints = folder_.path("hints.txt");
  const auto outcome =
      run_cli({"locate", folder_.write("bus.jsonl", lines), "--values",
               folder_.write("levels.csv", readings), "--max-shift", "0", "--save-hints", hints});
  ASSERT_TRUE(contains(outcome.out, "in the messages with ")) << outcome.out << outcome.err;
  EXPECT_TRUE(contains(content_of(hints), "2:2 = level_if_")) << content_of(hints);
  EXPECT_TRUE(content_of(hints).ends_with("02\n")) << content_of(hints);
}

TEST_F(question_commands, readings_with_times_need_messages_with_times) {
  const auto outcome = run_cli({"locate", battery_, "--value", "3", "--at", "12:03"});
  EXPECT_EQ(outcome.code, exit_code::bad_input);
  EXPECT_TRUE(contains(outcome.err, "the messages have no times")) << outcome.err;
}

TEST_F(question_commands, compare_finds_a_bit_even_in_one_message_of_each_state) {
  const auto outcome = run_cli({"compare", log_of("on.hex", {{0xa5, 1, 0x45, 0}}),
                                log_of("off.hex", {{0xa5, 1, 0x41, 0}}), "--name", "lamp"});
  EXPECT_TRUE(contains(outcome.out, "2:1 = lamp flags")) << outcome.out << outcome.err;
  EXPECT_EQ(run_cli({"compare", "a=" + battery_, "b=" + battery_}).code, exit_code::not_found);
  EXPECT_EQ(run_cli({"compare", "a=" + battery_, "a=" + battery_}).code, exit_code::usage);
}

TEST_F(question_commands, a_stored_format_keeps_escapes_checksum_and_scale) {
  const auto log = log_of("escaped.hex", test::with_escapes(test::battery_messages()));
  const auto stored = folder_.write(
      "format.json",
      run_cli({"discover", log, "--hint", "5:2 = volts le /1000", "--format", "json"}).out);
  const auto outcome = run_cli({"discover", log, "--refine", stored});
  for (const auto* part :
       {"60 of 60 messages", "7d 5d stands for 7d", "CRC-16/MODBUS", "u16 le /1000"})
    EXPECT_TRUE(contains(outcome.out, part)) << part << '\n' << outcome.out << outcome.err;
}

}  // namespace
}  // namespace troupe::cli
