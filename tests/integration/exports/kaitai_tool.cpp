#include <troupe/support/hex.hpp>

#include <nlohmann/json.hpp>

#include <filesystem>

#include "actors/apps/discovery/pipeline/parser/kaitai_export.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "tests/integration/exports/tools.hpp"
#include "tests/support/paths.hpp"

namespace troupe {
namespace {

using nlohmann::json;

const std::string source_folder = source_path("tests/integration/exports");

/// Installs the compiler and runtime that package-lock.json names, once for each build folder.
std::string module_folder() {
  const std::filesystem::path folder = std::filesystem::path(binary_path()) / "exports_modules";
  std::filesystem::create_directories(folder);
  run_tool("flock '" + folder.string() + "/lock' sh '" + source_folder + "/install.sh' '" +
           source_folder + "' '" + folder.string() + "' 1>&2");
  return folder.string();
}

std::string input_of(const std::vector<export_case>& cases) {
  std::string lines;
  for (const auto& original : cases) {
    const auto test_case = without_escapes(original);
    json line{{"ksy", parser::to_kaitai(original.message_format, test_case.name)},
              {"messages", json::array()}};
    for (const auto& sample : test_case.samples)
      line["messages"].push_back({{"hex", to_hex(sample.bytes)},
                                  {"server_to_client", sample.dir == direction::server_to_client}});
    lines += line.dump() + '\n';
  }
  return lines;
}

tool_verdict check_case(const export_case& test_case, const json& answer) {
  tool_verdict verdict;
  verdict.messages = test_case.samples.size();
  if (answer.contains("error")) {
    verdict.difference =
        answer["error"].dump() + parser::to_kaitai(test_case.message_format, test_case.name);
    return verdict;
  }
  const parser::message_parser format_parser(test_case.message_format);
  for (std::size_t i = 0; i < test_case.samples.size(); ++i) {
    const auto& sample = test_case.samples[i];
    const auto parsed = format_parser.parse(sample.bytes, sample.dir);
    if (parsed.error) continue;
    ++verdict.compared;
    const auto checksums = checksum_verdicts(test_case.message_format, sample);
    json expected{{"leaves", json::array()}, {"checksums", checksums}};
    for (const auto& leaf : parsed.fields) expected["leaves"].push_back({leaf.offset, leaf.size});
    const auto& read = answer["messages"][i];
    if (read == expected) {
      ++verdict.equal;
      if (checksums.empty()) continue;
      ++(checksums.front() ? verdict.checksums : verdict.wrong_checksums);
    } else if (verdict.difference.empty()) {
      verdict.difference = "message " + std::to_string(i) + ' ' + to_hex(sample.bytes) + "\nread " +
                           read.dump() + "\nours " + expected.dump() + '\n' +
                           parser::to_kaitai(test_case.message_format, test_case.name);
    }
  }
  return verdict;
}

}  // namespace

std::vector<tool_verdict> check_with_kaitai(const std::vector<export_case>& cases,
                                            const std::string& folder) {
  write_file(folder + "/cases", input_of(cases));
  const auto answers = run_tool("node '" + source_folder + "/kaitai_driver.js' '" +
                                module_folder() + "' < '" + folder + "/cases'");
  return check_lines(cases, answers, [](const export_case& test_case, const std::string& line) {
    return check_case(without_escapes(test_case), json::parse(line));
  });
}

}  // namespace troupe
