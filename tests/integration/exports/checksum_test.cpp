#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_code.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/scapy_export.hpp"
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

TEST(device_exports, scapy_mends_each_rare_checksum_and_keeps_the_other_bits_of_its_byte) {
  const auto rare = device_cases().back();
  auto program = parser::to_scapy(rare.message_format, "rare", {});
  std::string expected;
  for (std::size_t i = 0; i < rare.samples.size(); i += 2) {
    program += concat({"print(dissect(bytes.fromhex('", to_hex(rare.samples[i + 1].bytes),
                       "')).with_checksum().hex())\n"});
    expected += to_hex(rare.samples[i].bytes) + '\n';
  }
  const auto path = fresh_folder("scapy_rare") + "/rare.py";
  write_file(path, program);
  EXPECT_EQ(run_tool("/usr/bin/python3 '" + path + "'"), expected);
}

TEST(checksum_code, the_c_functions_give_the_check_values_of_the_catalogue_and_of_rare_rules) {
  std::string functions = "#include <stdint.h>\n#include <stdio.h>\n";
  std::string calls;
  std::string expected;
  std::vector entries(parser::checksum_catalogue().begin(), parser::checksum_catalogue().end());
  const auto rare = device_cases().back();
  for (const auto& type : rare.message_format.types) {
    const auto rule = std::get<field>(type.elements[1].node).sums.value();
    entries.push_back({"", rule, parser::checksum_function(rule)(as_bytes("123456789"))});
  }
  for (const auto& entry : entries) {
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
