#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

TEST(discover, prints_a_report_on_every_group) {
  const temporary_folder folder;
  const auto file = folder.write("thing.v2.jsonl", example_lines(60));
  const auto outcome = run_cli({"discover", file});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  for (const auto* part : {"thing", "60 messages", "Message types", "read as", "0000  40"}) {
    EXPECT_TRUE(contains(outcome.out, part)) << part << "\n" << outcome.out;
  }
  EXPECT_FALSE(contains(outcome.out, "\x1b")) << "no colours outside a terminal";
}

TEST(discover, a_rejected_file_does_not_stop_the_others) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(20));
  const auto outcome = run_cli({"discover", folder.path("missing.pcap"), file});
  EXPECT_EQ(outcome.code, exit_code::some_rejected);
  EXPECT_TRUE(contains(outcome.err, "missing.pcap"));
  EXPECT_TRUE(contains(outcome.out, "20 messages"));
}

TEST(discover, json_is_an_object_for_one_input_and_a_list_for_several) {
  const temporary_folder folder;
  const auto a = folder.write("a.jsonl", example_lines(20));
  const auto missing = folder.path("missing.pcap");
  const auto single = nlohmann::json::parse(run_cli({"discover", "--format", "json", a}).out);
  EXPECT_EQ(single["results"][0]["group"]["messages"], 20);
  EXPECT_TRUE(single["results"][0]["result"].contains("format"));
  const auto several =
      nlohmann::json::parse(run_cli({"discover", "--format", "json", a, missing}).out);
  ASSERT_EQ(several.size(), 2U);
  EXPECT_TRUE(several[1]["error"].contains("code"));
}

TEST(discover, score_counts_the_lines_of_the_file_from_zero) {
  const temporary_folder folder;
  // An empty line and a rejected line still count.
  std::string lines("\n");
  lines += example_lines(3);
  lines += "{\"hex\": \"zz\"}\n";
  lines += R"({"hex": "40ff0101aa", "direction": "c2s", "t": 9, "flow": 0})";
  const auto file = folder.write("thing.v2.jsonl", lines);
  const auto outcome = run_cli({"discover", "--format", "score", file});
  const auto result = nlohmann::json::parse(outcome.out);
  EXPECT_EQ(result["protocol"], "thing");
  ASSERT_EQ(result["messages"].size(), 4U);
  EXPECT_EQ(result["messages"][0]["index"], 1);
  EXPECT_EQ(result["messages"][3]["index"], 5);
  EXPECT_EQ(result["clusters"].size(), 4U);
  EXPECT_GT(result["seconds"], 0.0);
}

TEST(discover, writes_a_parser_for_each_group_into_a_folder) {
  const temporary_folder folder;
  const auto a = folder.write("a.jsonl", example_lines(20));
  const auto b = folder.write("b.jsonl", example_lines(20));
  EXPECT_EQ(run_cli({"discover", "--format", "ksy", "-o", folder.path("k/"), a, b}).code,
            exit_code::done);
  EXPECT_TRUE(contains(content_of(folder.path("k/a.ksy")), "meta:"));
  EXPECT_TRUE(contains(content_of(folder.path("k/b.ksy")), "meta:"));
  EXPECT_TRUE(contains(run_cli({"discover", "--format", "lua", a}).out, "Proto"));
  const auto both = run_cli({"discover", "--format", "ksy", a, b});
  EXPECT_EQ(both.code, exit_code::usage);
  EXPECT_TRUE(contains(both.err, "--output")) << both.err;
}

TEST(discover, an_unknown_group_is_rejected_with_a_list_of_the_existing_groups) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(20));
  const auto outcome = run_cli({"discover", "--group", "UDP/53", file});
  EXPECT_EQ(outcome.code, exit_code::usage);
  EXPECT_EQ(outcome.err, "troupe: --group UDP/53: there is no such group, there are a\n");
  EXPECT_EQ(run_cli({"discover", "--group", "A", file}).code, exit_code::done);
}

TEST(discover, one_mistyped_group_among_several_is_named) {
  const temporary_folder folder;
  const auto a = folder.write("a.jsonl", example_lines(20));
  const auto b = folder.write("b.jsonl", example_lines(20));
  const auto outcome = run_cli({"discover", "--group", "a", "--group", "c", a, b});
  EXPECT_EQ(outcome.code, exit_code::some_rejected);
  EXPECT_EQ(outcome.err, "troupe: --group c: there is no such group, there are a, b\n");
  // It is no error that one input lacks the group, as long as another input has it.
  const auto both = run_cli({"discover", "--group", "a", a, b});
  EXPECT_EQ(both.code, exit_code::done) << both.err;
  EXPECT_EQ(both.err, "");
}

TEST(discover, the_same_seed_gives_the_same_format) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(60));
  const auto format_of = [&] {
    const auto outcome = run_cli({"discover", "--format", "ksy", "--seed", "7", file});
    return outcome.out;
  };
  EXPECT_EQ(format_of(), format_of());
}

TEST(discover, exits_without_an_error_when_the_reader_of_its_output_is_gone) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(20));
  cli_world world;
  world.reader_is_gone = true;
  const auto outcome = run_cli({"discover", file, file}, world);
  EXPECT_EQ(outcome.code, exit_code::done);
  EXPECT_TRUE(outcome.err.empty()) << outcome.err;
}

TEST(discover, uses_colours_on_a_terminal) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(20));
  cli_world world;
  world.out_is_terminal = true;
  EXPECT_TRUE(contains(run_cli({"discover", file}, world).out, "\x1b["));
}

TEST(classify, writes_one_json_object_for_each_flow) {
  const temporary_folder folder;
  const auto file = folder.write("a.jsonl", example_lines(20));
  const auto outcome = run_cli({"classify", "--format", "jsonl", file});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  const auto flow = nlohmann::json::parse(outcome.out);
  EXPECT_EQ(flow["file"], "a.jsonl");
  for (const auto* key :
       {"l4", "endpoint_a", "endpoint_b", "label", "confidence", "packets_used"}) {
    EXPECT_TRUE(flow.contains(key)) << key;
  }
}

TEST(node, an_address_on_which_it_cannot_listen_is_named) {
  cli_world world;
  const auto outcome =
      run_cli({"node", "--set", "http.address=192.0.2.1", "--set", "log.level=off"}, world);
  EXPECT_EQ(outcome.code, exit_code::usage);
  EXPECT_TRUE(contains(outcome.err, "192.0.2.1")) << outcome.err;
}

TEST(node, prints_its_address_and_exits_on_a_signal) {
  const auto outcome = run_cli({"node", "--set", "http.port=0", "--set", "log.level=off"});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  EXPECT_TRUE(contains(outcome.out, "listens on http://127.0.0.1:")) << outcome.out;
}

}  // namespace
}  // namespace troupe::cli
