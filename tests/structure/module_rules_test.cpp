#include "tests/structure/module_rules.hpp"

#include <gtest/gtest.h>

#include <array>

namespace troupe::structure {
namespace {

// Paths are below runtime/modules/. docs/decisions/0042 says why the last two groups get no public header.
constexpr auto allowances = std::to_array<allowance>({
    {"kafka/", "", "The feed of Kafka has threads of its own, and is off in a simulation."},
    {"detection/streams/", "", "So are the feeds of NetFlow and Kafka that detection reads."},
    {"detection/detection_module.hpp", "runtime/modules/kafka/", "It starts these feeds."},
    {"discovery/addition_service", "std::jthread", "It adds a service on demand, which blocks."},
    {"discovery/", "mutex", "Its entrance and caches run on the threads of its callers."},
    // Parts of a module that can be left out of a program.
    {"detection/", "runtime/modules/discovery/", "It names flows with discovery's classifier."},
    {"assessment/steps.hpp", "runtime/modules/discovery/", "It adds to discovery's results."},
    {"models/", "runtime/modules/rollouts/", "Models are versions, in the tables of rollouts."},
    // The two that complete the path of each call.
    {"rollouts/", "runtime/service/", "It implements `group::add_version`."},
    {"rollouts/rollouts_module.cpp", "implementation()", "That is how the groups find it."},
    {"rollouts/split_router.hpp", "runtime/interceptors/limits", "It knows their rejections."},
    {"tracing/tracing_setup.hpp", "runtime/telemetry/tracer", "It empties the node's tracer."},
});

std::string problems_in(const source_tree& tree, std::span<const allowance> allowed = {}) {
  std::string text;
  for (const violation& found : modules_stand_on_the_runtime(tree, allowed))
    text += found.location + ": " + found.advice + "\n";
  return text;
}

source_tree module_with(std::string_view text, const char* path = "runtime/modules/jobs/x.cpp") {
  return {{path, to_lines(path, text)}};
}

TEST(module_rules, hold_in_this_tree) {
  const std::string problems = problems_in(read_tree(TROUPE_SOURCE_DIR), allowances);
  EXPECT_TRUE(problems.empty()) << problems;
}

TEST(module_rules, reject_a_private_include_a_thread_a_real_clock_and_a_mutex_without_a_reason) {
  for (const char* line :
       {"#include \"runtime/node/node_context.hpp\"", "#include \"runtime/modules/jobs2/x.hpp\"",
        "node.runtime->parts;", "std::jthread timer_;", "std::chrono::steady_clock::now();",
        "mutable std::mutex lock_;  // for the two below", "std::timed_mutex lock_;"}) {
    EXPECT_TRUE(problems_in(module_with(line)).starts_with("runtime/modules/jobs/x.cpp:1")) << line;
    EXPECT_EQ(problems_in(module_with(line, "runtime/modules/jobs/cli/x.cpp")), "") << line;
  }
  for (const char* text : {"#include \"runtime/modules/jobs/y.hpp\"", "#include <troupe/store.hpp>",
                           "// because each call\n// passes here\nstd::mutex lock_;"})
    EXPECT_EQ(problems_in(module_with(text)), "") << text;
}

TEST(module_rules, pass_what_is_allowed_and_reject_an_allowance_that_nothing_needs) {
  constexpr std::array threads{allowance{"jobs/x.cpp", "std::jthread", "a reason"}};
  EXPECT_EQ(problems_in(module_with("std::jthread timer_;"), threads), "");
  EXPECT_NE(problems_in(module_with("std::jthread timer_; std::mutex lock_;"), threads), "");
  EXPECT_NE(problems_in(module_with("int number;"), threads), "");
}

}  // namespace
}  // namespace troupe::structure
