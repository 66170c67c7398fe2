#include "tests/structure/module_rules.hpp"

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "tests/support/paths.hpp"

namespace troupe::structure {
namespace {

// Paths are below runtime/modules/ or runtime/apps/.
constexpr auto real_waits = std::to_array<allowance>({
    {"kafka/client.cpp", "std::thread", "The end of a client may hang, and is then abandoned."},
});

constexpr allowance names_of_the_user{
    "serving/serving_module.cpp", "implementation()",
    "It takes the handle that a user's module gets, since the user names the models."};

// These files are older than the rule, so the reasons for their mutexes stand here.
constexpr auto older_mutexes = std::to_array<allowance>({
    {"discovery/cluster_forwarding.cpp", "mutex", "Members answer one order on several threads."},
    {"discovery/discovery_module.hpp", "mutex", "Routes read the settings that a reload replaces."},
    {"discovery/node_directory.hpp", "mutex", "It outlives the restarts of every actor in it."},
    {"discovery/open_calls.hpp", "mutex", "A stop must answer calls even if the actors are stuck."},
    {"discovery/pending_answer.hpp", "mutex", "Callers block on it, also after the node's end."},
    {"discovery/process_cache.hpp", "mutex", "It answers in 5 us, where an actor needs 70."},
    {"discovery/warming_status.hpp", "mutex", "The check of readiness cannot wait for an actor."},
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
  std::vector<allowance> allowances(real_waits.begin(), real_waits.end());
  allowances.insert(allowances.end(), older_mutexes.begin(), older_mutexes.end());
  allowances.push_back(names_of_the_user);
  const std::string problems = problems_in(read_tree(source_path()), allowances);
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
                           "#include \"runtime/shared/y.hpp\"",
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
