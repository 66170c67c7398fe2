// Exports a format for every labelled protocol and checks that the real tools read the same fields
// as the parser. The messages are not in the repository. Without TROUPE_ALL_PROTOCOLS, which
// `./dev check exports` sets, every fifth protocol is taken.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/labelled_traffic.hpp"
#include "tests/integration/exports/tools.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe {
namespace {

const std::filesystem::path labelled_folder = source_path("../shared/data");

std::vector<export_case> labelled_cases() {
  std::vector<std::filesystem::path> files;
  for (const auto* collection : {"discovery", "discovery2", "field"})
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(labelled_folder / collection))
      if (entry.path().extension() == ".gz" || entry.path().filename() == "messages.jsonl")
        files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  std::vector<export_case> cases;
  const std::size_t step = std::getenv("TROUPE_ALL_PROTOCOLS") != nullptr ? 1 : 5;
  for (std::size_t index = 0; index < files.size(); index += step) {
    const auto& file = files[index];
    const auto group = test::read_labelled(file).traffic;
    const work_context work{quality_mode::accurate, 1, {}};
    export_case test_case{
        group.name == "messages" ? file.parent_path().filename().string() : group.name,
        grammar::infer_format(group, statistics::compute_statistics(group, work), work,
                              *test::shipped_grammar()),
        {}};
    for (const auto& message : group.messages) {
      const auto bytes = group.payload(message);
      test_case.samples.push_back({{bytes.begin(), bytes.end()}, message.dir});
    }
    cases.push_back(std::move(test_case));
  }
  return cases;
}

/// Keeps the messages whose checksum is right, and changes one bit of it in each.
export_case with_damaged_checksums(const export_case& original) {
  auto damaged = without_escapes(original);
  std::erase_if(damaged.samples, [&](const auto& sample) {
    return checksum_verdicts(damaged.message_format, sample) != std::vector{true};
  });
  const parser::message_parser format_parser(damaged.message_format);
  for (auto& sample : damaged.samples)
    for (const auto& leaf : format_parser.parse(sample.bytes, sample.dir).fields)
      if (leaf.kind == field_kind::checksum) sample.bytes[leaf.offset + leaf.size - 1] ^= 1U;
  return damaged;
}

template <class Tool>
void expect_all_equal(Tool check, const std::string& folder) {
  if (!std::filesystem::exists(labelled_folder)) GTEST_SKIP() << labelled_folder << " is absent";
  const auto cases = labelled_cases();
  const auto verdicts = check(cases, fresh_folder(folder));
  tool_verdict total;
  for (std::size_t i = 0; i < cases.size(); ++i) {
    const auto& verdict = verdicts[i];
    std::printf("%-10s %5zu messages, %5zu compared, %5zu equal\n", cases[i].name.c_str(),
                verdict.messages, verdict.compared, verdict.equal);
    EXPECT_EQ(verdict.equal, verdict.compared)
        << cases[i].name << ": " << verdict.difference.substr(0, 4'000);
    EXPECT_EQ(verdict.difference.substr(0, 200), "") << cases[i].name;
    total.messages += verdict.messages;
    total.compared += verdict.compared;
    total.equal += verdict.equal;
    total.checksums += verdict.checksums;
  }
  std::printf("%zu protocols, %zu messages, %zu compared, %zu equal, %zu checksums verified\n",
              cases.size(), total.messages, total.compared, total.equal, total.checksums);
  EXPECT_GT(total.equal, 0U);
}

TEST(all_protocols, kaitai_reads_the_fields_that_the_parser_reads) {
  expect_all_equal(check_with_kaitai, "kaitai_all_protocols");
}

TEST(all_protocols, kaitai_notices_every_damaged_checksum) {
  if (!std::filesystem::exists(labelled_folder)) GTEST_SKIP() << labelled_folder << " is absent";
  std::vector<export_case> cases;
  for (const auto& original : labelled_cases())
    if (auto damaged = with_damaged_checksums(original); !damaged.samples.empty())
      cases.push_back(std::move(damaged));
  tool_verdict total;
  for (const auto& verdict : check_with_kaitai(cases, fresh_folder("kaitai_damaged"))) {
    EXPECT_EQ(verdict.difference.substr(0, 4'000), "");
    total.messages += verdict.messages;
    total.wrong_checksums += verdict.wrong_checksums;
  }
  std::printf("%zu protocols, %zu damaged checksums, %zu noticed\n", cases.size(), total.messages,
              total.wrong_checksums);
  EXPECT_GT(total.messages, 0U);
  EXPECT_EQ(total.wrong_checksums, total.messages);
}

TEST(all_protocols, tshark_shows_the_fields_that_the_parser_reads) {
  expect_all_equal(check_with_tshark, "tshark_all_protocols");
}

TEST(all_protocols, scapy_reads_the_fields_that_the_parser_reads) {
  expect_all_equal(check_with_scapy, "scapy_all_protocols");
}

}  // namespace
}  // namespace troupe
