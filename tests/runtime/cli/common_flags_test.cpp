#include <gtest/gtest.h>

#include <regex>

#include "runtime/cli/command_line.hpp"
#include "runtime/main/troupe_program.hpp"
#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::cli {
namespace {

name_list followed_by(name_list first, const name_list& more) {
  first.insert(first.end(), more.begin(), more.end());
  return first;
}

// The help of each command that has none below it, by its name.
void collect_help(const name_list& path, std::map<std::string, std::string>& pages) {
  const std::string help = run_cli(followed_by(path, {"--help"})).out;
  const std::size_t start = help.find("\nSubcommands:\n");
  if (start == std::string::npos) return static_cast<void>(pages[join(path, " ")] = help);
  const std::string block = help.substr(start, help.find("\n\n", start) - start);
  const std::regex member("\n  ([a-z]+) ");
  for (std::sregex_iterator each(block.begin(), block.end(), member), end; each != end; ++each)
    collect_help(followed_by(path, {(*each)[1]}), pages);
}

TEST(common_flags, every_command_has_them_or_a_reason_not_to) {
  const std::map<std::string, std::string> without_result{
      {"node", "It serves until a signal comes."},
      {"serve", "It serves until a signal comes."},
      {"demo", "It narrates as it goes; its verdict is the exit code."}};
  const std::map<std::string, std::string> without_json{
      {"help", "It prints pages for people."},
      {"completion", "It prints a script for the shell."},
      {"sla rules", "It prints a file for Prometheus, in YAML."}};
  std::map<std::string, std::string> pages;
  collect_help({}, pages);
  ASSERT_GE(pages.size(), 90U);
  for (const auto& page : pages) {
    const std::string& name = page.first;
    const auto has = [&](const char* start) {
      return page.second.find(start) != std::string::npos;
    };
    const bool has_result = !without_result.contains(name);
    EXPECT_EQ(has("\n  --format "), has_result) << name;
    EXPECT_EQ(has("\n  -o,") && (has(",--output ")), has_result) << name;
    EXPECT_EQ(has("\n  --json "), has_result && !without_json.contains(name)) << name;
    EXPECT_EQ(has("\n  --node "), has("\n  --token-file ")) << name;
    EXPECT_TRUE(has("\nExamples:\n")) << name;
  }
}

TEST(common_flags, a_result_that_a_full_device_has_not_taken_is_a_failure) {
  const auto run_on_full_device = [] {
    const std::array words{"troupe", "completion", "bash"};
    if (std::freopen("/dev/full", "w", stdout) == nullptr) std::abort();
    std::_Exit(run_program(app::troupe_program(), 3, words.data()));
  };
  EXPECT_EXIT(run_on_full_device(), testing::ExitedWithCode(2), "cannot write the standard output");
}

TEST(common_flags, the_reference_lists_the_commands_as_they_are_declared) {
  const std::string page = content_of(source_path("docs/reference/command_line.md"));
  EXPECT_TRUE(page.substr(page.find("\n### ")) == run_cli({"help", "--reference"}).out)
      << "replace the end of docs/reference/command_line.md by `troupe help --reference`";
}

class common_flags_at_work : public testing::Test {
 protected:
  // The first document or line has a value at `pointer`, and the three flags agree.
  void expect_json(const name_list& words, const std::string& pointer) const {
    SCOPED_TRACE(join(words, " "));
    const cli_outcome printed = run_cli(followed_by(words, {"--json"}), world);
    ASSERT_LT(printed.code, exit_code::usage) << printed.err;
    const std::string file = folder.write("result", "earlier");
    const cli_outcome saved = run_cli(followed_by(words, {"--format", "json", "-o", file}), world);
    EXPECT_EQ(saved.code, printed.code) << saved.err;
    EXPECT_EQ(saved.out, "");
    for (const std::string& text : {printed.out, content_of(file)}) {
      const auto first = nlohmann::json::parse(
          nlohmann::json::accept(text) ? text : text.substr(0, text.find('\n')));
      EXPECT_TRUE(first.contains(nlohmann::json::json_pointer(pointer))) << text.substr(0, 300);
    }
  }

  temporary_folder folder;
  cli_world world{.environment = {{"XDG_STATE_HOME", folder.path("state")},
                                  {"TROUPE_CONFIG_DIR", source_path("config")},
                                  {"TROUPE__STORE__FILE", folder.path("store")},
                                  {"TROUPE__LOG__LEVEL", "off"}}};
};

TEST_F(common_flags_at_work, give_structured_results_of_files_and_of_the_store) {
  const std::string messages = folder.write("messages.jsonl", example_lines(8));
  const std::string flows = folder.write(
      "conn.log",
      R"({"ts":1700000000.5,"uid":"C1","id.orig_h":"192.0.2.1","id.orig_p":4000,"id.resp_h":"192.0.2.2",)"
      R"("id.resp_p":80,"proto":"tcp","conn_state":"S0"})"
      "\n");
  std::string rows = "price,weight\n";
  for (int row = 0; row < 12; ++row)
    rows += std::to_string(row * row) + ",1" + std::to_string(row % 5) + '\n';
  expect_json({"config", "show"}, "/http.port/from");
  expect_json({"messages", messages}, "/hex");
  expect_json({"classify", messages}, "/label");
  expect_json({"features", "--keys", flows}, "/target_port");
  expect_json({"anomalies", "--table", folder.write("rows.csv", rows)}, "/rows/11/score");
  expect_json({"store", "migrate"}, "/modules/learning/after");
  expect_json({"store", "check"}, "/intact");
  expect_json({"store", "backup", folder.path("backup")}, "/tables");
  expect_json({"audit", "verify"}, "/records");
  expect_json({"cluster", "certs", "alpha", "--to", folder.path("certs")}, "/nodes/0/config");
}

TEST_F(common_flags_at_work, give_structured_results_of_the_node_that_is_named) {
  std::ostringstream greeting;
  console io{.out = greeting, .err = greeting, .environment = world.environment};
  io.wait_for_signal = [&](const auto&) {
    const std::string url(trimmed(greeting.view().substr(greeting.view().find("http://"))));
    expect_json({"alerts", "list", "--node", url}, "/rules/0/name");
    expect_json({"cluster", "status", "--node", url}, "/self");
    expect_json({"jobs", "list", "--node", url}, "/0/calendar");
    expect_json({"sla", "report", "--node", url}, "/objectives");
    expect_json({"cache", "save", "--to", folder.path("cache"), "--node", url}, "/answers");
    expect_json({"open", "--print", "--node", url}, "/url");
    return "SIGTERM";
  };
  EXPECT_EQ(run(app::troupe_program(), {"node", "--set", "http.port=0"}, io), exit_code::done)
      << greeting.str();
}

TEST_F(common_flags_at_work, keep_an_earlier_file_if_the_command_fails) {
  const std::string file = folder.write("result", "earlier");
  EXPECT_EQ(run_cli({"diff", "missing.json", "absent.json", "-o", file}, world).code,
            exit_code::bad_input);
  EXPECT_EQ(run_cli({"findings", "show", "7", "-o", file}, world).code, exit_code::bad_input);
  EXPECT_EQ(content_of(file), "earlier");
}

TEST_F(common_flags_at_work, never_write_over_an_argument) {
  const std::string messages = folder.write("messages.jsonl", example_lines(8));
  EXPECT_EQ(run_cli({"messages", messages, "-o", messages}, world).code, exit_code::usage);
  EXPECT_EQ(content_of(messages), example_lines(8));
  const cli_outcome backup =
      run_cli({"store", "backup", folder.path("new"), "-o", folder.path("./new")}, world);
  EXPECT_TRUE(contains(backup.err, "is also an argument")) << backup.err;
}

TEST_F(common_flags_at_work, never_write_over_a_file_that_the_command_uses_or_makes) {
  const auto code_of = [&](const name_list& words, const char* file) {
    return run_cli(followed_by(words, {"-o", folder.path(file)}), world).code;
  };
  ASSERT_EQ(code_of({"store", "migrate"}, "report"), exit_code::done);
  EXPECT_EQ(code_of({"audit", "verify"}, "store"), exit_code::usage);
  EXPECT_TRUE(content_of(folder.path("store")).starts_with("SQLite"));
  world.environment.erase("TROUPE__STORE__FILE");
  EXPECT_TRUE(contains(
      run_cli({"audit", "verify", "-o", folder.path("state/troupe/store.sqlite")}, world).err,
      "or a setting"));
  ASSERT_EQ(code_of({"token", "viewer", "anna"}, "token"), exit_code::done);
  EXPECT_EQ(code_of({"token", "viewer", "ben"}, "state/troupe/token.hashes"), exit_code::usage);
  EXPECT_TRUE(contains(content_of(folder.path("state/troupe/token.hashes")), "anna"));
  EXPECT_EQ(code_of({"models", "keygen", folder.path("pair")}, "pair.key"), exit_code::usage);
  EXPECT_TRUE(content_of(folder.path("pair.key")).starts_with("untrusted comment"));
}

TEST_F(common_flags_at_work, change_nothing_if_the_output_cannot_be_written) {
  EXPECT_EQ(run_cli({"store", "migrate", "-o", folder.path("no/folder")}, world).code,
            exit_code::usage);
  EXPECT_FALSE(std::filesystem::exists(folder.path("store")));
}

TEST_F(common_flags_at_work, write_a_token_to_a_file_that_only_its_owner_can_read) {
  using std::filesystem::perms;
  ASSERT_EQ(run_cli({"token", "viewer", "anna", "-o", folder.path("token")}, world).code,
            exit_code::done);
  EXPECT_EQ(std::filesystem::status(folder.path("token")).permissions(),
            perms::owner_read | perms::owner_write);
}

TEST_F(common_flags_at_work, close_an_earlier_file_to_the_world_before_it_gets_a_token) {
  using std::filesystem::perms;
  const std::string file = folder.write("token.txt", "earlier");
  for (const std::string& target : {file, folder.path("")}) {
    for (const auto& [before, after] : {std::pair{0644, 0600}, {0640, 0640}}) {
      std::filesystem::permissions(file, static_cast<perms>(before));
      ASSERT_EQ(run_cli({"token", "viewer", "anna", "-o", target}, world).code, exit_code::done);
      EXPECT_EQ(std::filesystem::status(file).permissions(), static_cast<perms>(after)) << target;
    }
  }
}

TEST(progress_bar, appears_after_a_second_and_only_on_a_terminal) {
  using namespace std::chrono_literals;
  const auto drawn = [](bool is_terminal, duration elapsed) {
    std::ostringstream text;
    console io{.out = text, .err = text, .err_is_terminal = is_terminal, .unicode = false};
    progress_bar(io, time_point(1h)).show("rows", 3, 7, {}, time_point(1h) + elapsed);
    return text.str();
  };
  EXPECT_EQ(drawn(false, 1s), "");
  EXPECT_EQ(drawn(true, 999ms), "");
  EXPECT_TRUE(drawn(true, 1s).starts_with("\r\x1b[Krows  ["));
  EXPECT_TRUE(drawn(true, 1s).ends_with("]  3 of 7\r\x1b[K"));
}

}  // namespace
}  // namespace troupe::cli
