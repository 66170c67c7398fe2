#pragma once

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <string>

namespace troupe {

/// What a format can be exported to. docs/guides/formats.md describes each of them.
enum class export_target : std::uint8_t {
  kaitai,        // Kaitai Struct description (.ksy), for parsers in many languages
  wireshark,     // dissector in Lua for Wireshark and tshark
  scapy,         // Python module for Scapy
  text,          // description for people
  state_machine  // the order of the messages, as a graph for Graphviz
};

/// Exports the format of a protocol. `traffic` is the group in which it was found: its port and
/// framing tell a dissector where the protocol occurs. Returns `parser_failed` with the position of
/// the defect if the format cannot be executed, and `bad_input` if the group is invalid.
[[nodiscard]] result<std::string> export_format(const format& definition,
                                                const std::string& protocol_name,
                                                export_target target, const traffic_group& traffic);

}  // namespace troupe
