#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include <troupe/discovery.hpp>
#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::cli {
namespace {

TEST(cache_command, save_writes_the_cache_of_a_node_to_a_file_that_warms_another_node) {
  const temporary_folder folder;
  const auto file = folder.path("answers.cache");
  {
    options settings;
    settings.log.level = "off";
    settings.models.classifier.clear();
    settings.http.enabled = true;
    settings.http.port = 0;
    settings.config_folder = source_path("config");
    settings.http.token_file = folder.path("troupe/token");
    cli_world world;
    world.environment["XDG_STATE_HOME"] = folder.path("");
    const discovery_node running(settings);
    const auto url = "http://127.0.0.1:" + std::to_string(running.http_port());
    const auto outcome = run_cli({"cache", "save", url + "/", "--to", file}, world);
    EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
    EXPECT_TRUE(contains(outcome.out, "answers.cache: 0 answers, 64 bytes")) << outcome.out;
    const auto full = run_cli({"cache", "save", url, "--to", "/dev/full"}, world);
    EXPECT_EQ(full.code, exit_code::bad_input);
    EXPECT_TRUE(contains(full.err, "cannot write /dev/full")) << full.err;
  }
  const auto warmed =
      run_cli({"node", "--set", "http.port=0", "--set", "log.file=/dev/null", "--warm-from", file});
  EXPECT_EQ(warmed.code, exit_code::done) << warmed.err;
}

TEST(cache_command, an_unreachable_node_is_named_and_an_existing_file_is_unchanged) {
  const temporary_folder folder;
  const auto file = folder.write("answers.cache", "as it was");
  const auto outcome = run_cli({"cache", "save", "http://127.0.0.1:1", "--to", file});
  EXPECT_EQ(outcome.code, exit_code::bad_input);
  EXPECT_TRUE(contains(outcome.err, "http://127.0.0.1:1/v1/cache/entries?from=0: ")) << outcome.err;
  std::ifstream kept(file);
  std::string text;
  std::getline(kept, text);
  EXPECT_EQ(text, "as it was");
}

}  // namespace
}  // namespace troupe::cli
