#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/scapy_export.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/integration/exports/tools.hpp"
#include "tests/support/paths.hpp"

namespace troupe {
namespace {

TEST(scapy_export, hand_made_formats_load_and_read_the_same_leaves) {
  expect_equal(hand_made_cases(), check_with_scapy, "scapy_hand_made");
}

TEST(scapy_export, random_formats_load_and_read_the_same_leaves) {
  constexpr std::uint64_t seed = 71'000;
  std::printf("first seed %llu\n", static_cast<unsigned long long>(seed));
  expect_equal(random_cases(seed, 8, 60), check_with_scapy, "scapy_random");
}

TEST(scapy_export, formats_inferred_from_captures_load_and_read_the_same_leaves) {
  expect_equal(inferred_cases(source_path("tests/captures"), 60), check_with_scapy,
               "scapy_inferred");
}

/// Exports the format as the Python module `exported` and runs a script that uses it.
std::string run_python(const std::string& folder_name, const format& message_format,
                       const parser::protocol_binding& binding, const std::string& script) {
  const auto folder = fresh_folder(folder_name);
  write_file(folder + "/exported.py", parser::to_scapy(message_format, "small", binding));
  write_file(folder + "/script.py",
             "from exported import *\nfrom scapy.layers.inet import IP\n" + script);
  return run_tool("/usr/bin/python3 '" + folder + "/script.py'");
}

/// A message of the client has a length and so many bytes. A message of the server has one field.
format small_format() {
  auto length = build::leaf("length", build::fixed(1), field_kind::length);
  length.values = {{"\x02", 3}};
  auto message_format = build::format_of({{length}, {build::leaf("name", build::counted(0))}});
  message_format.types.push_back(message_format.types.front());
  message_format.types[0].name = "request";
  message_format.types[1].name = "answer";
  message_format.types[1].elements = {{build::leaf("all", build::rest())}};
  message_format.type_selector.keywords = {{keyword::source::direction, 0, 0}};
  message_format.type_selector.types = {{{std::string(1, '\0')}, 0}, {{std::string(1, '\1')}, 1}};
  return message_format;
}

TEST(scapy_export, packets_to_and_from_the_port_are_read_by_their_direction) {
  EXPECT_EQ(run_python("scapy_port", small_format(), {transport::udp, tool_port, {}},
                       "for sport, dport in (4, 31337), (31337, 4):\n"
                       "    raw = bytes(IP() / UDP(sport=sport, dport=dport) / Raw(b'\\2ab'))\n"
                       "    print(IP(raw).lastlayer().name)\n"),
            "SmallRequest\nSmallAnswer\n");
}

TEST(scapy_export, a_new_packet_has_default_values_and_invalid_names_are_changed) {
  EXPECT_EQ(run_python("scapy_build", small_format(), {},
                       "print(bytes(SmallRequest(name_n2=b'xy')))\n"
                       "print(dissect(b'\\5ab').problem)\n"),
            "b'\\x02xy'\nname_n2: needs 5 bytes, 2 are left\n");
}

}  // namespace
}  // namespace troupe
