#include <troupe/support/hex.hpp>

#include <nlohmann/json.hpp>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/parser/scapy_export.hpp"
#include "tests/integration/exports/tools.hpp"
#include "tests/support/paths.hpp"

namespace troupe {
namespace {

using nlohmann::json;

std::string module_of(const export_case& test_case) {
  return parser::to_scapy(test_case.message_format, test_case.name, {});
}

/// Whether Scapy reads the same leaf as the parser. If Scapy reads an integer, its value is
/// compared, too.
bool is_same(const json& read, const parsed_field& parsed, const packet_bytes& message) {
  if (read[0] != parsed.offset || read[1] != parsed.size) return false;
  if (read[2].is_null()) return true;
  const auto bytes = std::span(message).subspan(parsed.offset, parsed.size);
  if (parsed.number.is_signed) return read[2] == parser::read_signed(bytes, parsed.order);
  return read[2] == parser::read_number(bytes, parsed.order);
}

bool are_same(const json& read, const parsed_message& parsed, const packet_bytes& message) {
  if (read["leaves"].size() != parsed.fields.size() || !read["again"]) return false;
  for (std::size_t i = 0; i < parsed.fields.size(); ++i)
    if (!is_same(read["leaves"][i], parsed.fields[i], message)) return false;
  return read["problem"].is_null() != parsed.error.has_value();
}

tool_verdict check_case(const export_case& test_case, const json& answer) {
  tool_verdict verdict;
  verdict.messages = test_case.samples.size();
  if (answer.contains("error")) {
    verdict.difference = answer["error"].dump() + module_of(test_case);
    return verdict;
  }
  const parser::message_parser format_parser(test_case.message_format);
  for (std::size_t i = 0; i < test_case.samples.size(); ++i) {
    const auto& sample = test_case.samples[i];
    ++verdict.compared;
    const auto parsed = format_parser.parse(sample.bytes, sample.dir);
    const auto sums = checksum_verdicts(test_case.message_format, sample);
    const auto& checksum = answer["messages"][i]["checksum"];
    verdict.checksums += checksum == true ? 1U : 0U;
    if (checksum == (sums.empty() ? json() : json(sums.front())) &&
        are_same(answer["messages"][i], parsed, sample.bytes)) {
      ++verdict.equal;
    } else if (verdict.difference.empty()) {
      verdict.difference = "message " + std::to_string(i) + ' ' + to_hex(sample.bytes) + "\nread " +
                           answer["messages"][i].dump() + "\nours";
      for (const auto& leaf : parsed.fields)
        verdict.difference += " [" + std::to_string(leaf.offset) + ", " +
                              std::to_string(leaf.size) +
                              (leaf.order == byte_order::big ? ", big]" : ", little]");
      verdict.difference += '\n' + module_of(test_case);
    }
  }
  return verdict;
}

}  // namespace

std::vector<tool_verdict> check_with_scapy(const std::vector<export_case>& cases,
                                           const std::string& folder) {
  std::string lines;
  for (const auto& test_case : cases) {
    json line{{"module", module_of(test_case)}, {"messages", json::array()}};
    for (const auto& sample : test_case.samples)
      line["messages"].push_back({{"hex", to_hex(sample.bytes)},
                                  {"server_to_client", sample.dir == direction::server_to_client}});
    lines += line.dump() + '\n';
  }
  write_file(folder + "/cases", lines);
  const auto answers =
      run_tool("/usr/bin/python3 '" + source_path("tests/integration/exports/scapy_driver.py") +
               "' < '" + folder + "/cases'");
  return check_lines(cases, answers, [](const export_case& test_case, const std::string& line) {
    return check_case(without_escapes(test_case), json::parse(line));
  });
}

}  // namespace troupe
