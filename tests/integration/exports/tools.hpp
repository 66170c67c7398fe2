#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/integration/exports/export_case.hpp"

namespace troupe {

/// How a real tool read the messages of one case with the exported format.
struct tool_verdict {
  std::size_t messages = 0;
  std::size_t compared = 0;         // messages that the tool must read like the parser
  std::size_t equal = 0;            // messages with the same leaves as the parser's
  std::size_t checksums = 0;        // messages whose checksum the tool has found right
  std::size_t wrong_checksums = 0;  // Kaitai Struct only: those that it has found wrong
  std::string difference;           // the first difference with the export, or why the tool failed
};

/// Uses the compiler and runtime of Kaitai Struct. Compares the messages that parse without error. It gets
/// them without escapes. It must find the same checksums right and wrong as the parser.
[[nodiscard]] std::vector<tool_verdict> check_with_kaitai(const std::vector<export_case>& cases,
                                                          const std::string& folder);

/// Uses tshark, with each message in a UDP packet. Compares all messages.
[[nodiscard]] std::vector<tool_verdict> check_with_tshark(const std::vector<export_case>& cases,
                                                          const std::string& folder);

/// Uses Scapy. Compares all messages, the values of integers, and whether Scapy builds the same
/// message again from all values.
[[nodiscard]] std::vector<tool_verdict> check_with_scapy(const std::vector<export_case>& cases,
                                                         const std::string& folder);

/// A driver writes one line for each case. Passes each case with its line to `check_line` and
/// returns the results. Throws std::runtime_error if there are too few lines.
[[nodiscard]] std::vector<tool_verdict> check_lines(
    const std::vector<export_case>& cases, const std::string& lines,
    const std::function<tool_verdict(const export_case&, const std::string&)>& check_line);

using tool = std::vector<tool_verdict>(const std::vector<export_case>&, const std::string&);

/// Fails the test if a tool does not read a compared message as the parser does.
void expect_equal(const std::vector<export_case>& cases, tool check, const std::string& folder);

// For tests of single packets.
using packet_bytes = std::vector<std::uint8_t>;
inline constexpr std::uint16_t tool_port = 31'337;
inline constexpr std::uint32_t link_raw_ip = 101;  // LINKTYPE_RAW

/// A capture file in big-endian order (pcap, version 2.4).
[[nodiscard]] std::string capture_of(std::uint32_t link_type,
                                     const std::vector<packet_bytes>& packets);

void put(packet_bytes& out, std::uint64_t value, int width);
/// Appends an IPv4 header of 20 bytes. Checksums are zero, because tshark does not check them by
/// default.
void put_ipv4(packet_bytes& out, std::size_t payload, std::uint8_t protocol);
void put_ports(packet_bytes& out, direction dir);

/// The fields that tshark finds in each packet. Offsets count from the end of a header of `header`
/// bytes.
[[nodiscard]] std::vector<leaf_list> dissected(const std::string& folder, const std::string& script,
                                               const std::string& file, std::uint32_t header,
                                               const std::string& options = "");

}  // namespace troupe
