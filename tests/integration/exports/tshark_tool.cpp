#include <troupe/support/hex.hpp>

#include <algorithm>
#include <regex>
#include <sstream>

#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "tests/integration/exports/tools.hpp"

namespace troupe {

void put(packet_bytes& out, std::uint64_t value, int width) {
  for (int i = width - 1; i >= 0; --i) out.push_back(static_cast<std::uint8_t>(value >> (8 * i)));
}

std::string capture_of(std::uint32_t link_type, const std::vector<packet_bytes>& packets) {
  packet_bytes out;
  put(out, 0xa1b2c3d4, 4);
  put(out, 0x00020004, 4);
  put(out, 0, 8);
  put(out, 0x40000, 4);
  put(out, link_type, 4);
  for (std::size_t i = 0; i < packets.size(); ++i) {
    put(out, 1'000'000 + i, 4);
    put(out, 0, 4);
    put(out, packets[i].size(), 4);
    put(out, packets[i].size(), 4);
    out.insert(out.end(), packets[i].begin(), packets[i].end());
  }
  return {out.begin(), out.end()};
}

void put_ipv4(packet_bytes& out, std::size_t payload, std::uint8_t protocol) {
  put(out, 0x4500, 2);
  put(out, payload + 20, 2);
  put(out, 0x00004000, 4);
  put(out, 64, 1);
  put(out, protocol, 1);
  put(out, 0, 2);
  put(out, 0xc0000201, 4);
  put(out, 0xc0000202, 4);
}

void put_ports(packet_bytes& out, direction dir) {
  const auto from_client = dir == direction::client_to_server;
  put(out, from_client ? 40'000 : tool_port, 2);
  put(out, from_client ? tool_port : 40'000, 2);
}

namespace {

packet_bytes udp_packet(const packet_bytes& payload, direction dir) {
  packet_bytes out;
  put_ipv4(out, payload.size() + 8, 17);
  put_ports(out, dir);
  put(out, payload.size() + 8, 2);
  put(out, 0, 2);
  out.insert(out.end(), payload.begin(), payload.end());
  return out;
}

std::vector<leaf_list> fields_of(const std::string& pdml, std::uint32_t header) {
  std::vector<leaf_list> packets;
  static const std::regex shape(
      "<field name=\"troupe_[^\"]*\".* size=\"([0-9]+)\" pos=\"([0-9]+)\"");
  std::istringstream lines(pdml);
  std::string line;
  std::smatch found;
  while (std::getline(lines, line)) {
    if (line.starts_with("<packet>")) packets.emplace_back();
    if (line.find("does_not_fit") != std::string::npos ||
        line.find(".wrong_checksum") != std::string::npos)
      continue;
    if (line.find("<field name=\"troupe_") == std::string::npos) continue;
    line.resize(std::min<std::size_t>(line.size(), 4'000));
    if (std::regex_search(line, found, shape))
      packets.back().emplace_back(std::stoul(found[2]) - header, std::stoul(found[1]));
  }
  return packets;
}

leaf_list leaves(const parser::message_parser& format_parser, const packet_bytes& message,
                 direction dir) {
  leaf_list result;
  for (const auto& leaf : format_parser.parse(message, dir).fields)
    result.emplace_back(leaf.offset, leaf.size);
  return result;
}

std::string pdml_of(const std::string& folder, const std::string& script, const std::string& file,
                    const std::string& options) {
  write_file(folder + "/dissector.lua", script);
  write_file(folder + "/packets.pcap", file);
  return run_tool("tshark -X 'lua_script:" + folder + "/dissector.lua' -r '" + folder +
                  "/packets.pcap' -T pdml " + options + " 2>'" + folder + "/messages'");
}

/// Returns for each packet whether each of its checksums is shown as correct.
std::vector<std::vector<bool>> checksums_of(const std::string& pdml) {
  std::vector<std::vector<bool>> packets;
  std::istringstream lines(pdml);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("<packet>")) packets.emplace_back();
    if (line.find("<field name=\"troupe_") == std::string::npos) continue;
    if (line.find(" [correct]\"") != std::string::npos) packets.back().push_back(true);
    if (line.find(".wrong_checksum\"") != std::string::npos) packets.back().push_back(false);
  }
  return packets;
}

/// A difference contains the exported script, so that it can be reproduced.
tool_verdict check_case(const export_case& test_case, const std::string& folder) {
  const auto script = parser::to_wireshark_lua(test_case.message_format, test_case.name,
                                               {transport::udp, tool_port, {}});
  std::vector<packet_bytes> packets;
  for (const auto& sample : test_case.samples)
    packets.push_back(udp_packet(sample.bytes, sample.dir));
  constexpr std::uint32_t header = 28;
  const auto pdml = pdml_of(folder, script, capture_of(link_raw_ip, packets), "");
  auto shown = fields_of(pdml, header);
  const auto checksums = checksums_of(pdml);
  tool_verdict verdict;
  verdict.messages = packets.size();
  if (shown.size() != packets.size()) {
    verdict.difference = "tshark shows " + std::to_string(shown.size()) + " packets\n" + script;
    return verdict;
  }
  const auto plain = without_escapes(test_case);
  const parser::message_parser format_parser(plain.message_format);
  for (std::size_t i = 0; i < packets.size(); ++i) {
    const auto& sample = plain.samples[i];
    ++verdict.compared;
    verdict.checksums += checksums[i] == std::vector{true} ? 1U : 0U;
    if (shown[i] == leaves(format_parser, sample.bytes, sample.dir) &&
        checksums[i] == checksum_verdicts(plain.message_format, sample)) {
      ++verdict.equal;
    } else if (verdict.difference.empty()) {
      verdict.difference =
          "message " + std::to_string(i) + ' ' + to_hex(sample.bytes) + '\n' + script;
    }
  }
  return verdict;
}

}  // namespace

std::vector<leaf_list> dissected(const std::string& folder, const std::string& script,
                                 const std::string& file, std::uint32_t header,
                                 const std::string& options) {
  return fields_of(pdml_of(folder, script, file, options), header);
}

std::vector<tool_verdict> check_with_tshark(const std::vector<export_case>& cases,
                                            const std::string& folder) {
  std::vector<tool_verdict> verdicts;
  for (const auto& test_case : cases) verdicts.push_back(check_case(test_case, folder));
  return verdicts;
}

}  // namespace troupe
