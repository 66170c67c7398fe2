#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "actors/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/discovery/pipeline/parser/checksum_code.hpp"
#include "actors/discovery/pipeline/parser/scapy_export.hpp"
#include "tests/integration/exports/tools.hpp"

namespace troupe {
namespace {

TEST(device_exports, kaitai_tells_right_checksums_from_wrong_ones) {
  expect_equal(device_cases(), check_with_kaitai, "kaitai_devices");
}

TEST(device_exports, tshark_tells_right_checksums_from_wrong_ones) {
  expect_equal(device_cases(), check_with_tshark, "tshark_devices");
}

TEST(device_exports, scapy_tells_right_checksums_from_wrong_ones) {
  expect_equal(device_cases(), check_with_scapy, "scapy_devices");
}

TEST(device_exports, scapy_gives_a_changed_message_its_checksum) {
  const auto battery = device_cases().at(1);
  const auto path = fresh_folder("scapy_changed") + "/battery.py";
  write_file(
      path,
      concat(
          {parser::to_scapy(battery.message_format, "battery", {}),
           "packet = dissect(bytes.fromhex('", to_hex(battery.samples[3].bytes),
           "'))\npacket.current = -500\n"
           "print(dissect(bytes(packet)).checksum_is_right(), "
           "dissect(packet.with_checksum()).checksum_is_right(), packet.sprintf('%current%'))\n"}));
  EXPECT_EQ(run_tool("/usr/bin/python3 '" + path + "'"), "False True -500 = -90\n");
}

TEST(checksum_code, the_c_functions_give_the_check_values_of_the_catalogue) {
  std::string functions = "#include <stdint.h>\n#include <stdio.h>\n";
  std::string calls;
  std::string expected;
  for (const auto& entry : parser::checksum_catalogue()) {
    const auto name = concat({"f", std::to_string(functions.size())});
    functions += parser::checksum_in_c(entry.rule, name);
    calls += concat({R"(printf("%x\n", )", name, R"c(((const uint8_t *)"123456789", 9));)c"});
    expected += hex_number(entry.check) + '\n';
  }
  const auto folder = fresh_folder("checksum_code");
  write_file(folder + "/all.c", concat({functions, "int main(void) {", calls, "}\n"}));
  EXPECT_EQ(
      run_tool("cd '" + folder + "' && gcc -std=c99 -Wall -Wextra -Werror all.c -o all && ./all"),
      expected);
}

}  // namespace
}  // namespace troupe
