#include "runtime/cli/output.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <sstream>

#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

std::size_t files_in(const std::string& folder) {
  const std::filesystem::directory_iterator files(folder);
  return static_cast<std::size_t>(std::distance(begin(files), end(files)));
}

result<output> open_output(const std::string& target, const std::vector<std::string>& inputs = {}) {
  static std::ostringstream nowhere;
  static console io{.out = nowhere, .err = nowhere};
  return output::open(target, inputs, io);
}

output must_open(const std::string& target, const std::vector<std::string>& inputs = {}) {
  return *open_output(target, inputs);
}

TEST(output, a_file_is_replaced_only_by_a_complete_result) {
  const temporary_folder folder;
  const auto path = folder.write("report.txt", "old");
  {
    auto output = must_open(path);
    output.stream_for("x", ".txt") << "new";
    EXPECT_FALSE(output.flush());
    EXPECT_EQ(content_of(path), "old");
    EXPECT_FALSE(output.close(false));
  }
  EXPECT_EQ(content_of(path), "old");
  {
    auto output = must_open(path);
    output.stream_for("x", ".txt") << "new";
    EXPECT_FALSE(output.close(true));
  }
  EXPECT_EQ(content_of(path), "new");
  EXPECT_EQ(files_in(folder.path("")), 1U);
}

TEST(output, permissions_and_links_of_an_existing_file_are_kept) {
  namespace fs = std::filesystem;
  const temporary_folder folder;
  const auto path = folder.write("report.txt", "old");
  fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write);
  fs::create_symlink(path, folder.path("link.txt"));
  auto output = must_open(folder.path("link.txt"));
  output.stream_for("x", ".txt") << "new";
  EXPECT_FALSE(output.close(true));
  EXPECT_TRUE(fs::is_symlink(folder.path("link.txt")));
  EXPECT_EQ(content_of(path), "new");
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST(output, a_device_is_written_directly) {
  auto output = must_open("/dev/null");
  output.stream_for("x", ".txt") << "new";
  EXPECT_FALSE(output.close(true));
  EXPECT_FALSE(std::filesystem::is_regular_file("/dev/null"));
}

TEST(output, a_target_that_is_an_input_is_rejected_under_each_of_its_names) {
  const temporary_folder folder;
  const auto input = folder.write("a.jsonl", "{}");
  std::filesystem::create_hard_link(input, folder.path("b.jsonl"));
  for (const auto* name : {"a.jsonl", "b.jsonl", "./a.jsonl"}) {
    const auto opened = open_output(folder.path(name), {"other.pcap", input});
    ASSERT_FALSE(opened) << name;
    EXPECT_TRUE(contains(opened.error().text, "same file as the input " + input));
  }
  EXPECT_EQ(content_of(input), "{}");
}

TEST(output, a_result_in_the_folder_of_its_input_gets_another_name) {
  const temporary_folder folder;
  const auto input = folder.write("a.jsonl", "{}");
  auto output = must_open(folder.path(""), {input});
  output.stream_for("a", ".jsonl") << "result";
  output.end_part();
  EXPECT_EQ(content_of(input), "{}");
  EXPECT_EQ(content_of(folder.path("a-2.jsonl")), "result");
}

TEST(output, a_file_that_cannot_be_written_in_a_folder_is_named) {
  const temporary_folder folder;
  auto output = must_open(folder.path("made/"));
  std::filesystem::remove(folder.path("made"));
  output.stream_for("x", ".txt") << "lost";
  const auto error = output.flush();
  EXPECT_TRUE(contains(error.text, "x.txt")) << error.text;
}

TEST(output, a_target_that_cannot_be_written_is_named) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(4));
  const auto outcome = run_cli({"discover", "--output", folder.path("no/such/place"), file});
  EXPECT_EQ(outcome.code, exit_code::usage);
  EXPECT_TRUE(contains(outcome.err, "no/such/place")) << outcome.err;
}

TEST(output, a_run_without_results_keeps_the_report_of_an_earlier_run) {
  const temporary_folder folder;
  const auto report = folder.write("report.txt", "old");
  const auto noise = folder.write("noise.bin", "this is no capture");
  const auto good = folder.write("a.jsonl", example_lines(4));
  for (const auto* format : {"text", "json", "score", "ksy"}) {
    const auto outcome = run_cli({"discover", "--format", format, "-o", report, noise});
    EXPECT_EQ(outcome.code, exit_code::bad_input) << outcome.err;
    EXPECT_EQ(content_of(report), "old") << format;
  }
  EXPECT_EQ(run_cli({"discover", "-o", report, "--group", "b", good}).code, exit_code::usage);
  EXPECT_EQ(content_of(report), "old");
  const auto outcome = run_cli({"discover", "-o", good, noise, good});
  EXPECT_EQ(outcome.code, exit_code::usage);
  EXPECT_TRUE(contains(outcome.err, "same file")) << outcome.err;
  EXPECT_EQ(content_of(good), example_lines(4));
}

TEST(output, file_names_are_short_and_have_only_safe_characters) {
  EXPECT_EQ(stem_of("a/b/dns.jsonl.gz"), "dns");
  EXPECT_EQ(stem_of(".hidden"), ".hidden");
  EXPECT_EQ(stem_of("-"), "stdin");
  EXPECT_EQ(base_name("a/b/x.pcap"), "x.pcap");
  EXPECT_EQ(file_name_of("UDP/53"), "UDP_53");
  EXPECT_EQ(file_name_of("../x"), "_._x");
}

TEST(output, inputs_of_the_same_name_get_separate_files_in_a_folder) {
  const temporary_folder folder;
  std::ostream nowhere(nullptr);
  console io{.out = nowhere, .err = nowhere};
  auto opened = output::open(folder.path("made/"), {}, io);
  ASSERT_TRUE(opened);
  auto& folder_output = *opened;
  EXPECT_TRUE(folder_output.is_folder());
  folder_output.stream_for("x", ".txt") << "first";
  folder_output.end_part();
  folder_output.stream_for("x", ".txt") << "second";
  folder_output.end_part();
  EXPECT_EQ(content_of(folder.path("made/x.txt")), "first");
  EXPECT_EQ(content_of(folder.path("made/x-2.txt")), "second");
}

}  // namespace
}  // namespace troupe::cli
