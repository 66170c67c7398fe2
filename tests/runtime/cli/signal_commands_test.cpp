#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <cmath>

#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

/// The identifier 0x321 begins later and is rarer than 0x100. It has a counter and a current of 11 bits, in quarters.
class signal_commands : public testing::Test {
 protected:
  static std::int64_t current_at(int step) { return std::lround(900 * std::sin(step / 13.0)); }

  static std::string bus_log() {
    std::string log;
    for (int i = 0; i < 200; ++i) {
      const std::string time = concat({"(", std::to_string(1'700'000'000 + i), ".000000) can0 "});
      log += concat({time, "100#", hex_number(static_cast<std::uint64_t>(i) * 3, 4), "\n"});
      const auto bits = static_cast<std::uint64_t>((i % 8) << 13 | (current_at(i) & 0x7ff) << 2);
      if (i >= 20) log += concat({time, "321#", hex_number(bits, 4), "\n"});
    }
    return log;
  }

  const temporary_folder folder_;
  const std::string log_ = folder_.write("bus.log", bus_log());
};

TEST_F(signal_commands, a_signal_is_located_on_the_whole_bus_and_its_scale_reaches_the_dbc_file) {
  std::string readings = "time,current\n";
  for (const int step : {30, 55, 90, 121, 160})
    readings += concat({std::to_string(step), ".5,",
                        exact_number(static_cast<double>(current_at(step)) / 4), "\n"});
  const std::string hints = folder_.path("bus.hints");
  const auto located = run_cli({"locate", log_, "--values", folder_.write("readings.csv", readings),
                                "--max-shift", "5", "--save-hints", hints});
  EXPECT_TRUE(contains(located.out, "bits 3-13")) << located.out << located.err;
  EXPECT_EQ(content_of(hints), "CAN/0x321 4|11@0- = current /4\n");
  const auto written = run_cli({"discover", log_, "--hints", hints, "--format", "dbc"});
  EXPECT_EQ(written.code, exit_code::done) << written.err;
  for (const char* part :
       {"BO_ 256 id_100: 2", "SG_ counter_7 : 7|3@0+ (1,0)", "SG_ current : 4|11@0- (0.25,0)"})
    EXPECT_TRUE(contains(written.out, part)) << part << '\n' << written.out;
}

TEST_F(signal_commands, unrelated_readings_are_found_at_no_bit) {
  const std::string readings =
      folder_.write("readings.csv", "time,level\n30,71.3\n60,12.9\n90,55.1\n120,80.2\n150,33.7\n");
  EXPECT_EQ(run_cli({"locate", log_, "--values", readings, "--max-shift", "5"}).code,
            exit_code::not_found);
}

TEST_F(signal_commands, a_dbc_file_names_signals_in_the_report_the_values_and_the_exports) {
  const std::string dbc = folder_.write(
      "known.dbc",
      "BO_ 256 Trip: 2 X\n SG_ Distance : 7|16@0+ (0.5,0) [0|0] \"km\" X\nBO_ 5 Absent: 1 X\n");
  for (const auto& [format, part] :
       {std::pair("text", "0 to 298.5 km"), std::pair("ksy", "distance"),
        std::pair("signals", "\"CAN/0x100\",2,1700000001.000000,Distance,1.5\n")}) {
    const auto outcome =
        run_cli({"discover", log_, "--group", "CAN/0x100", "--hints", dbc, "--format", format});
    EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
    EXPECT_TRUE(contains(outcome.out, part)) << outcome.out;
  }
  EXPECT_TRUE(contains(run_cli({"discover", log_, "--group", "CAN/0x321", "--hints", dbc}).err,
                       "none of its identifiers occurs"));
}

TEST_F(signal_commands, a_signal_that_fits_nowhere_and_a_dbc_file_without_can_are_reported) {
  for (const char* hint : {"CAN/0x100 16|1@1+ = far", "CAN/0x7 0|1@1+ = far", "16|1@1+ = far"}) {
    const auto outcome = run_cli({"discover", log_, "--hint", hint});
    EXPECT_EQ(outcome.code, exit_code::some_rejected) << hint;
    EXPECT_TRUE(contains(outcome.err, "was not used")) << outcome.err;
  }
  const std::string lines = folder_.write("device.jsonl", example_lines(20));
  EXPECT_TRUE(
      contains(run_cli({"discover", lines, "--format", "dbc"}).err, "needs CAN identifiers"));
}

}  // namespace
}  // namespace troupe::cli
