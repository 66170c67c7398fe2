#include <gtest/gtest.h>

#include <set>

#include "chaos/cli/workloads.hpp"
#include "chaos/discovery/world/discovery_load.hpp"
#include "chaos/engine/runner/node_options.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/scenario/scenario_writer.hpp"
#include "chaos/engine/swarm/swarm.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

std::string error_of(const std::string& text) {
  const auto read = read_scenario(text, "s.yaml", shipped_workloads());
  return read ? "" : read.error().text;
}

scenario parse_valid(const std::string& text) {
  auto read = read_scenario(text, "s.yaml", shipped_workloads());
  if (!read) {
    ADD_FAILURE() << read.error().text;
    return {};
  }
  return *std::move(read);
}

TEST(a_scenario, is_read_with_its_units) {
  const auto read = parse_valid(
      "about: a test\n"
      "nodes: 3\n"
      "load: {rate: 50/s, contents: 7, fresh: 25%, deadline: 20ms, mode: fast}\n"
      "time: {before: 1s, during: 2s, after: 3s}\n"
      "expect: {good: 97.5%, p99: 30ms, good_during: 50%, recovery: 400ms}\n"
      "config:\n  supervision.max_restarts: 9\n"
      "faults:\n"
      "  - {fault: latency, target: \"n2/*\", delay: 3ms, share: 10%, from: 500ms, until: 1s}\n"
      "sometimes: [cached]\n");
  EXPECT_EQ(read.name, "s");
  EXPECT_EQ(read.nodes, 3u);
  EXPECT_EQ(read.load.rate, 50);
  EXPECT_EQ(discovery_load(read.load).fresh, 0.25);
  EXPECT_EQ(read.load.deadline, 20ms);
  EXPECT_EQ(discovery_load(read.load).mode, quality_mode::fast);
  EXPECT_EQ(read.steady.good, 0.975);
  EXPECT_EQ(read.recovery, 400ms);
  ASSERT_EQ(read.faults.size(), 1u);
  EXPECT_EQ(read.faults[0].family->name, "latency");
  EXPECT_EQ(read.faults[0].settings.time("delay"), 3ms);
  EXPECT_EQ(read.faults[0].settings.number("share"), 0.1);
  EXPECT_EQ(read.faults[0].settings.time("jitter"), 5ms) << "the preset";
  EXPECT_EQ(read.faults[0].until, 1s);
  const auto settings = simulated_node_options(read);
  EXPECT_EQ(settings.supervision.max_restarts, 9u);
}

TEST(a_scenario, is_the_same_after_it_has_been_written_and_read_again) {
  const auto first = parse_valid(
      "about: \"quotes \\\" and: colons\"\nnodes: 2\nload: {strict: 10%}\n"
      "config:\n  cache.bytes: 1MiB\n"
      "faults:\n  - {fault: crash, how: kill, every: 100ms, target: \"*/workers/*\"}\n"
      "  - {fault: memory_leak, each: 1MiB, after: crash, ramp: 1s}\nsometimes: [restart]\n");
  const auto text = to_yaml(first);
  EXPECT_EQ(text, to_yaml(parse_valid(text)));
}

TEST(a_scenario, with_a_mistake_is_rejected_with_the_line) {
  EXPECT_EQ(error_of("about: x\nnoodles: 3\n"),
            "s.yaml:2: there is no field 'noodles' in a scenario; did you mean 'nodes'?");
  EXPECT_NE(error_of("about: x\nfaults:\n  - fault: crush\n")
                .find("s.yaml:3: fault: 'crush' is none of "),
            std::string::npos);
  EXPECT_NE(error_of("about: x\nfaults:\n  - fault: loss\n    shore: 5%\n")
                .find("s.yaml:4: there is no field 'shore' in a fault; did you mean 'share'?"),
            std::string::npos);
  EXPECT_NE(error_of("about: x\nfaults:\n  - {fault: loss, share: 500%}\n")
                .find("s.yaml:3: share: '500%'"),
            std::string::npos);
  EXPECT_NE(error_of("about: x\nnodes: 2\nfaults:\n  - {fault: loss, target: \"n3/*\"}\n")
                .find("s.yaml:4: target 'n3/*' matches nothing"),
            std::string::npos);
  EXPECT_NE(error_of("about: x\nconfig:\n  http.prt: 1\n").find("did you mean 'http.port'?"),
            std::string::npos);
  EXPECT_NE(
      error_of("about: x\nsometimes: [never]\n").find("s.yaml:2: there is no case named 'never'"),
      std::string::npos);
  EXPECT_NE(error_of("a: [\n").find("s.yaml:"), std::string::npos);
  EXPECT_NE(error_of("").find("s.yaml:1"), std::string::npos);
}

TEST(a_scenario, plays_discovery_unless_it_names_another_workload) {
  EXPECT_EQ(parse_valid("about: x\n").workload->name, "discovery");
  const auto read = parse_valid("workload: services\ndrills: [http]\n");
  EXPECT_EQ(parse_valid(to_yaml(read)).workload->name, "services");
}

TEST(a_scenario, with_an_unknown_workload_is_rejected_with_the_known_ones_and_nothing_else) {
  EXPECT_EQ(
      error_of("about: x\nworkload: shop\nload: {carts: 3}\ndrills: [sale]\n"),
      "s.yaml:2: workload: 'shop' is none of discovery, services, modules, isolated, pipelines, "
      "mixed");
}

TEST(a_scenario, has_only_the_load_and_the_drills_of_its_workload) {
  EXPECT_EQ(error_of("workload: services\nload: {contents: 3}\ndrills: [cache]\n"),
            "s.yaml:2: there is no field 'contents' in load\n"
            "s.yaml:3: there is no drill named 'cache'; there are http, reload");
}

const std::string retired_names =
    "load: {forwarded: 10%}\nfaults: [{fault: partition}, {fault: pause}]\ndrills: [cache, stop]\n"
    "sometimes: [forwarded]\n";

TEST(a_scenario, that_names_what_its_workload_has_retired_is_rejected_with_the_step_to_take) {
  const std::string steps =
      "s.yaml:1: the workload 'discovery' has no load.forwarded: remove it; for calls between nodes, "
      "start from the scenario `partition_halves`, whose workload `mixed` has a cluster\n"
      "s.yaml:2: the workload 'discovery' has no fault partition: start from the scenario "
      "`partition_halves`, whose workload `mixed` has a cluster\n"
      "s.yaml:3: the workload 'discovery' has no drill cache: remove it from `drills`\n"
      "s.yaml:4: the workload 'discovery' has no case forwarded: remove it";
  EXPECT_EQ(error_of(retired_names), steps);
  EXPECT_EQ(error_of(retired_names + "replay: {version: 4}\n"), steps);
}

TEST(a_scenario, of_discovery_has_no_links_for_its_faults) {
  EXPECT_TRUE(error_of("about: x\nnodes: 2\nfaults: [{fault: loss, kind: link}]\n")
                  .contains("s.yaml:3: the workload 'discovery' has no kind link"));
}

TEST(a_stored_replay, is_read_without_what_its_workload_has_retired) {
  const auto read = parse_valid(retired_names + "replay: {version: 3}\n");
  ASSERT_TRUE(read.replay);
  EXPECT_EQ(join(read.replay->left_out, ", "),
            "load.forwarded, fault partition, drill cache, case forwarded");
  EXPECT_EQ(read.drills, std::vector<std::string>{"stop"});
  ASSERT_EQ(read.faults.size(), 1U);
  EXPECT_EQ(read.faults[0].name, "pause");
}

TEST(the_swarm, draws_each_partial_failure_that_a_workload_can_have_and_saves_what_can_be_read) {
  const auto drawn_families = [](std::string_view name) {
    std::set<std::string_view> families;
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
      const scenario drawn = random_scenario(find_workload(shipped_workloads(), name), seed);
      for (const fault_plan& plan : drawn.faults) {
        if (!plan.family->is_drawn) families.insert(plan.family->name);
      }
      EXPECT_EQ(error_of(to_yaml(drawn)), "") << name << ", seed " << seed;
    }
    return join(families, " ");
  };
  EXPECT_EQ(drawn_families("discovery"), "impatient_caller overload");
  EXPECT_EQ(drawn_families("services"),
            "impatient_caller overload poison_request server_stall sick_worker");
}

TEST(a_scenario, reports_all_its_mistakes_at_once) {
  const auto text = error_of("about: x\nnodes: none\nload: {rate: -1}\n");
  EXPECT_NE(text.find("s.yaml:2"), std::string::npos);
  EXPECT_NE(text.find("s.yaml:3"), std::string::npos);
}

TEST(a_scenario, that_does_not_exist_is_rejected_with_its_file_name) {
  const auto read = load_scenario("/nowhere/at/all.yaml", {});
  EXPECT_NE(read.error().text.find("/nowhere/at/all.yaml"), std::string::npos);
}

}  // namespace
}  // namespace troupe::chaos
