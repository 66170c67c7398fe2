#include <troupe/support/text.hpp>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"
#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

/// Returns messages of two types with different layouts.
std::string battery_log() {
  return join(test::battery_messages(), "\n", [](const auto& message) { return to_hex(message); });
}

json format_in(const std::string& path) {
  return json::parse(content_of(path))["results"][0]["result"]["format"];
}

TEST(stored_format, refining_with_messages_of_known_types_keeps_version_and_identity) {
  const temporary_folder folder;
  const auto first = folder.write("a.jsonl", example_lines(60));
  const auto stored = folder.path("a.json");
  const auto refined = folder.path("b.json");
  ASSERT_EQ(run_cli({"discover", "--format", "json", "-o", stored, first}).code, exit_code::done);
  const auto outcome =
      run_cli({"discover", "--refine", stored, "--format", "json", "-o", refined, first});
  ASSERT_EQ(outcome.code, exit_code::done) << outcome.err;
  EXPECT_EQ(format_in(refined)["version"], format_in(stored)["version"]);
  EXPECT_EQ(format_in(refined)["identity"], format_in(stored)["identity"]);
  EXPECT_EQ(format_in(refined)["ends"]["seen"], "120");
  const auto same = run_cli({"diff", stored, refined});
  EXPECT_EQ(same.code, exit_code::done);
  EXPECT_TRUE(contains(same.out, "the same, version 1 -> 1")) << same.out;
}

TEST(stored_format, a_new_message_type_is_reported_and_raises_the_version) {
  const temporary_folder folder;
  const auto first = folder.write("a.hex", battery_log());
  const auto stored = folder.path("a.json");
  const auto refined = folder.path("b.json");
  ASSERT_EQ(run_cli({"discover", "--format", "json", "-o", stored, first}).code, exit_code::done);
  std::string lines;
  for (int i = 0; i < 12; ++i)
    lines += R"({"hex": "99887766554433221100", "direction": "c2s", "t": 1, "flow": 0})"
             "\n";
  const auto news = folder.write("news.jsonl", lines);
  const auto outcome =
      run_cli({"discover", "--refine", stored, "--format", "json", "-o", refined, news});
  ASSERT_EQ(outcome.code, exit_code::done) << outcome.err;
  EXPECT_TRUE(contains(outcome.err, "news")) << outcome.err;
  EXPECT_EQ(format_in(refined)["version"], 2);
  const auto text = run_cli({"diff", stored, refined});
  EXPECT_EQ(text.code, exit_code::differs);
  EXPECT_TRUE(contains(text.out, "version 1 -> 2")) << text.out;
  const auto as_json = json::parse(run_cli({"diff", "--format", "json", stored, refined}).out);
  EXPECT_FALSE(as_json["groups"][0]["changes"].empty());
}

TEST(stored_format, a_file_without_a_format_is_rejected_and_named) {
  const temporary_folder folder;
  const auto lines = folder.write("a.jsonl", example_lines(20));
  const auto refused = run_cli({"discover", "--refine", lines, lines});
  EXPECT_EQ(refused.code, exit_code::usage);
  EXPECT_TRUE(contains(refused.err, "a.jsonl")) << refused.err;
  const auto diff = run_cli({"diff", folder.path("missing.json"), lines});
  EXPECT_EQ(diff.code, exit_code::bad_input);
  EXPECT_TRUE(contains(diff.err, "missing.json"));
}

TEST(stored_format, a_group_without_a_stored_format_is_reported_and_the_others_are_refined) {
  const temporary_folder folder;
  const std::string capture = source_path("tests/captures/dns.pcap");
  const auto stored = folder.path("a.json");
  ASSERT_EQ(
      run_cli({"discover", "--format", "json", "--group", "UDP/15353", "-o", stored, capture}).code,
      exit_code::done);
  const auto outcome = run_cli({"discover", "--refine", stored, capture});
  EXPECT_EQ(outcome.code, exit_code::some_rejected);
  EXPECT_TRUE(contains(outcome.err, "TCP/15353: no stored format is of this group")) << outcome.err;
  EXPECT_TRUE(contains(outcome.out, "UDP/15353")) << outcome.out;
}

TEST(stored_format, stored_formats_of_groups_that_the_input_lacks_are_named) {
  const temporary_folder folder;
  const std::string capture = source_path("tests/captures/dns.pcap");
  const auto stored = folder.path("a.json");
  ASSERT_EQ(run_cli({"discover", "--format", "json", "-o", stored, capture}).code, exit_code::done);
  EXPECT_FALSE(contains(run_cli({"discover", "--refine", stored, capture}).err, "lacks"));
  const auto other = run_cli({"discover", "--refine", stored, folder.write("a.hex", battery_log())});
  EXPECT_TRUE(contains(other.err, "the result lacks these stored formats")) << other.err;
  EXPECT_TRUE(contains(other.err, "UDP/15353")) << other.err;
  const auto chosen = run_cli({"discover", "--refine", stored, "--group", "UDP/15353", capture});
  EXPECT_EQ(chosen.code, exit_code::done);
  EXPECT_TRUE(contains(chosen.err, "keep the old file: TCP/15353")) << chosen.err;
}

TEST(stored_format, a_stored_file_is_replaced_only_by_an_update_of_all_its_formats) {
  const temporary_folder folder;
  const std::string capture = source_path("tests/captures/dns.pcap");
  const auto stored = folder.path("dns.json");
  ASSERT_EQ(run_cli({"discover", "--json", "-o", stored, capture}).code, exit_code::done);
  for (const std::string& target : {stored, folder.path("./dns.json"), folder.path("")}) {
    SCOPED_TRACE(target);
    const std::string before = content_of(stored);
    const auto partial = run_cli(
        {"discover", "--refine", stored, "--json", "-o", target, "--group", "UDP/15353", capture});
    EXPECT_EQ(partial.code, exit_code::usage);
    EXPECT_TRUE(contains(partial.err, "lacks its formats of TCP/15353; name")) << partial.err;
    const auto empty = folder.write("dns.hex", "");
    EXPECT_EQ(run_cli({"discover", "--refine", stored, "--json", "-o", target, empty}).code,
              exit_code::bad_input);
    EXPECT_TRUE(content_of(stored) == before);
    EXPECT_EQ(run_cli({"discover", "--refine", stored, "--json", "-o", target, capture}).code,
              exit_code::done);
    EXPECT_TRUE(content_of(stored) != before);
  }
}

TEST(stored_format, a_stored_file_is_not_replaced_by_a_result_in_another_form) {
  const temporary_folder folder;
  const auto log = folder.write("a.hex", battery_log());
  const auto stored = folder.path("a.json");
  ASSERT_EQ(run_cli({"discover", "--json", "-o", stored, log}).code, exit_code::done);
  const std::string before = content_of(stored);
  EXPECT_EQ(run_cli({"discover", "--refine", stored, "-o", stored, log}).code, exit_code::usage);
  EXPECT_EQ(
      run_cli({"discover", "--refine", stored, "--format", "score", "-o", folder.path(""), log})
          .code,
      exit_code::done);
  EXPECT_TRUE(content_of(stored) == before);
}

TEST(stored_format, refining_accepts_only_one_input) {
  const temporary_folder folder;
  const auto lines = folder.write("a.jsonl", example_lines(20));
  EXPECT_EQ(run_cli({"discover", "--refine", lines, lines, lines}).code, exit_code::usage);
}

TEST(exports, grammar_state_machine_and_scapy_module_are_written) {
  const temporary_folder folder;
  const auto lines = folder.write("a.jsonl", example_lines(40));
  EXPECT_TRUE(
      contains(run_cli({"discover", "--format", "grammar", lines}).out, "format a: binary"));
  EXPECT_TRUE(contains(run_cli({"discover", "--format", "dot", lines}).out, "digraph \"a\""));
  EXPECT_TRUE(contains(run_cli({"discover", "--format", "scapy", lines}).out, "class A(Message)"));
  EXPECT_TRUE(contains(run_cli({"discover", "--explain", folder.write("b.hex", battery_log())}).out,
                       "Order of messages"));
}

}  // namespace
}  // namespace troupe::cli
