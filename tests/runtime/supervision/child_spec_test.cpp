#include <troupe/module/child_spec.hpp>

#include <gtest/gtest.h>

namespace troupe::supervision::test {
namespace {

using namespace std::chrono_literals;

TEST(child_spec, the_edges_of_the_rules_are_valid_and_an_error_names_the_child) {
  const child_spec edge{.id = "a",
                        .restart = restart_type::temporary,
                        .significant = true,
                        .shutdown_time = 0ns,
                        .restart_backoff = {.base = 0ns, .max = 0ns}};
  EXPECT_EQ(check({.period = 1ns, .shutdown_on = auto_shutdown::all}, {edge}), error{});
  EXPECT_EQ(check({}, {{.id = "a"}, {.id = "b", .restart_backoff = {.base = -1ns}}}),
            (error{errc::bad_config, "child 'b': backoff needs 0 <= base <= max"}));
}

TEST(child_spec, invalid_rules_are_rejected) {
  const supervisor_spec never{};
  const supervisor_spec any{.shutdown_on = auto_shutdown::any};
  const auto rejected = [](const supervisor_spec& rules, std::vector<child_spec> children) {
    const auto error = check(rules, children);
    return error.code == errc::bad_config && !error.text.empty();
  };
  EXPECT_FALSE(check(never, {{.id = "a"}, {.id = "b"}}));
  EXPECT_TRUE(rejected(never, {{.id = ""}}));
  EXPECT_TRUE(rejected(never, {{.id = "a/b"}}));
  EXPECT_TRUE(rejected(never, {{.id = "a"}, {.id = "a"}}));
  EXPECT_TRUE(rejected({.period = 0s}, {}));
  EXPECT_TRUE(rejected(any, {{.id = "a", .significant = true}}));
  EXPECT_TRUE(
      rejected(never, {{.id = "a", .restart = restart_type::transient, .significant = true}}));
  EXPECT_TRUE(rejected(never, {{.id = "a", .restart_backoff = {.base = 2s, .max = 1s}}}));
  EXPECT_TRUE(rejected(never, {{.id = "a", .shutdown_time = -1ns}}));
}

TEST(child_spec, seeds_differ_by_path_and_root_and_never_change) {
  EXPECT_NE(seed_for(1, "a"), seed_for(1, "b"));
  EXPECT_NE(seed_for(1, "a"), seed_for(2, "a"));
  EXPECT_EQ(seed_for(1, "compute/worker-1"), 0xae50c4e0d199e9a6U);
}

}  // namespace
}  // namespace troupe::supervision::test
