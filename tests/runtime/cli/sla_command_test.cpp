#include <gtest/gtest.h>

#include <troupe/discovery.hpp>
#include "tests/runtime/cli/cli_run.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::cli {
namespace {

options serving() {
  options settings;
  settings.log.level = "off";
  settings.models.classifier.clear();
  settings.config_folder = source_path("config");
  settings.http.enabled = true;
  settings.http.port = 0;
  settings.node.name = "anna";
  return settings;
}

TEST(sla_command, reports_on_a_running_node_and_from_a_saved_file) {
  const temporary_folder folder;
  const auto saved = folder.path("sla.json");
  {
    const discovery_node running(serving());
    const auto url = "http://127.0.0.1:" + std::to_string(running.http_port());
    const auto outcome = run_cli({"sla", "report", url + "/"});
    EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
    EXPECT_TRUE(contains(outcome.out, "anna, 20")) << outcome.out;
    EXPECT_TRUE(contains(outcome.out, "\nanswered_in_time: ok\n")) << outcome.out;
    const auto kept = run_cli({"sla", "report", url, "--format", "json", "--output", saved});
    EXPECT_EQ(kept.code, exit_code::done) << kept.err;
  }
  const auto page = run_cli({"sla", "report", saved, "--format", "html"});
  EXPECT_EQ(page.code, exit_code::done) << page.err;
  EXPECT_TRUE(contains(page.out, "<svg")) << page.out;
}

TEST(sla_command, names_the_source_that_it_cannot_read) {
  const temporary_folder folder;
  const auto unreachable = run_cli({"sla", "report", "http://127.0.0.1:1"});
  EXPECT_EQ(unreachable.code, exit_code::bad_input);
  EXPECT_TRUE(contains(unreachable.err, "http://127.0.0.1:1/v1/sla: ")) << unreachable.err;
  EXPECT_TRUE(contains(unreachable.err, "is a node running there")) << unreachable.err;
  const auto missing = run_cli({"sla", "report", folder.path("none.json")});
  EXPECT_EQ(missing.code, exit_code::bad_input);
  EXPECT_TRUE(contains(missing.err, "none.json: cannot be read")) << missing.err;
  const auto other = run_cli({"sla", "report", folder.write("x.json", "{}")});
  EXPECT_EQ(other.code, exit_code::bad_input);
  EXPECT_TRUE(contains(other.err, "x.json: is no report of objectives")) << other.err;
}

TEST(sla_command, a_full_disk_is_reported_when_rules_are_written) {
  const auto outcome = run_cli({"sla", "rules", "--output", "/dev/full"});
  EXPECT_EQ(outcome.code, exit_code::bad_input);
  EXPECT_TRUE(contains(outcome.err, "/dev/full: cannot be written")) << outcome.err;
}

TEST(sla_command, rules_are_those_of_the_configured_objectives) {
  const auto outcome = run_cli({"sla", "rules", "--set", "objectives.memory.enabled=false"});
  EXPECT_EQ(outcome.code, exit_code::done) << outcome.err;
  EXPECT_TRUE(contains(outcome.out, "name: troupe_objective_answered_in_time")) << outcome.out;
  EXPECT_FALSE(contains(outcome.out, "troupe_objective_memory")) << outcome.out;
}

}  // namespace
}  // namespace troupe::cli
