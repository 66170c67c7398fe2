#include "runtime/apps/discovery/discovery_health.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace troupe::detail {
namespace {

std::vector<std::string> names_of(const discovery_condition& condition, health worst) {
  std::vector<std::string> out;
  for (const auto& component : evaluate_discovery(condition)) {
    if (component.state >= worst) out.push_back(component.name);
  }
  return out;
}

TEST(discovery_health, mentions_the_warming_only_if_something_warms_the_cache) {
  EXPECT_EQ(names_of({}, health::healthy),
            (std::vector<std::string>{"deadlines", "load", "models"}));
  EXPECT_EQ(names_of({.warming_problem = error{}}, health::healthy),
            (std::vector<std::string>{"deadlines", "load", "warming", "models"}));
  EXPECT_TRUE(names_of({.warming_problem = error{}}, health::degraded).empty());
}

TEST(discovery_health, is_degraded_by_each_problem) {
  const discovery_condition condition{.deadlines_met = false,
                                      .overloaded = true,
                                      .warming_problem = error{errc::unavailable, "no such file"},
                                      .model_note = "no classifier model"};
  EXPECT_EQ(names_of(condition, health::degraded),
            (std::vector<std::string>{"deadlines", "load", "warming", "models"}));
}

}  // namespace
}  // namespace troupe::detail
