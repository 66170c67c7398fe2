#include "runtime/node/module_plan.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace troupe::detail {
namespace {

using indexes = std::vector<std::size_t>;

struct limits {
  int count = 5;
};

result<module_plan> plan_of(const std::vector<module_declaration>& modules) {
  std::vector<const module_declaration*> pointers;
  pointers.reserve(modules.size());
  for (const auto& module : modules) pointers.push_back(module.name == "-" ? nullptr : &module);
  return plan_modules(pointers);
}

std::string defect_of(const std::vector<module_declaration>& modules) {
  const auto plan = plan_of(modules);
  return plan ? "none" : plan.error().text;
}

config_key key_named(const char* name, double minimum = 0) {
  return keys::number(name, &limits::count, minimum, 9, "a count");
}

TEST(a_plan, keeps_the_order_of_the_list_but_foundations_start_first_and_stop_last) {
  const auto plan = plan_of({{.name = "a"},
                             {.name = "cluster", .needs = {"store"}, .is_foundation = true},
                             {.name = "store", .is_foundation = true},
                             {.name = "-"}});
  EXPECT_EQ(plan->start_order, (indexes{2, 1, 0, 3}));
  EXPECT_EQ(plan->stop_order, (indexes{0, 3, 1, 2}));
}

std::vector<module_declaration> random_modules(std::mt19937_64& random) {
  std::vector<module_declaration> modules;
  for (int count = 0; count < 8; ++count) {
    module_declaration added{.name = "m" + std::to_string(count)};
    for (const auto& earlier : modules) {
      if (random() % 3 == 0) (random() % 2 == 0 ? added.needs : added.uses).push_back(earlier.name);
    }
    modules.push_back(added);
  }
  std::ranges::shuffle(modules, random);
  return modules;
}

TEST(a_plan, starts_each_module_after_those_it_rests_on_and_stops_it_before_them) {
  const std::uint64_t seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  for (int round = 0; round < 20; ++round) {
    const auto modules = random_modules(random);
    const auto plan = plan_of(modules);
    const auto position = [&](const indexes& order, const std::string& name) {
      return std::ranges::find(order, name, [&](std::size_t index) { return modules[index].name; });
    };
    ASSERT_EQ(plan->start_order.size(), modules.size());
    ASSERT_EQ(plan->stop_order.size(), modules.size());
    for (auto module : modules) {
      std::ranges::copy(module.uses, std::back_inserter(module.needs));
      for (const auto& needed : module.needs) {
        EXPECT_LT(position(plan->start_order, needed), position(plan->start_order, module.name));
        EXPECT_GT(position(plan->stop_order, needed), position(plan->stop_order, module.name));
      }
    }
  }
}

TEST(a_plan, names_a_needed_module_that_is_missing_but_does_without_a_used_one) {
  EXPECT_EQ(defect_of({{.name = "a", .needs = {"store"}}}),
            "module 'a' needs the module 'store'; add it to the list of modules");
  EXPECT_EQ(defect_of({{.name = "a", .uses = {"store"}}}), "none");
}

TEST(a_plan, names_exactly_the_modules_of_a_circle) {
  EXPECT_EQ(defect_of({{.name = "outside", .needs = {"a"}},
                       {.name = "a", .needs = {"b"}},
                       {.name = "b", .uses = {"a"}}}),
            "modules need each other in a circle: a -> b -> a; move what they share into a module "
            "of its own");
  EXPECT_TRUE(defect_of({{.name = "a", .needs = {"a"}}}).find("a -> a;") != std::string::npos);
}

TEST(a_plan, names_both_modules_that_have_one_name_table_tab_or_key) {
  const std::string advice = "; rename one, or leave one out";
  EXPECT_EQ(defect_of({{.name = "a"}, {.name = "a"}}),
            "module 'a' and module 'a' both have the name 'a'" + advice);
  EXPECT_EQ(defect_of({{.name = "a", .tables = {"t"}}, {.name = "b", .tables = {"t"}}}),
            "module 'a' and module 'b' both have the table 't'" + advice);
  EXPECT_EQ(defect_of({{.name = "a", .tabs = {{"status", "", {}}}}}),
            "the node and module 'a' both have the tab 'status'" + advice);
  EXPECT_EQ(defect_of({{.name = "a", .keys = {key_named("a.count")}},
                       {.name = "b", .keys = {key_named("a.count")}}}),
            "module 'b', key 'a.count': the module 'a' has it already; rename one");
  EXPECT_EQ(defect_of({{.name = "a", .keys = {key_named("http.port")}}}),
            "module 'a', key 'http.port': the node has it already; rename one");
  EXPECT_EQ(defect_of({{.name = "a", .keys = {key_named("store.connections")}}}),
            "module 'a', key 'store.connections': the module 'store' has it already; rename one");
}

TEST(a_plan, rejects_names_that_a_file_or_a_variable_could_not_spell) {
  EXPECT_EQ(defect_of({{.name = std::string(64, 'a')}}), "none");
  for (const auto& name : {std::string(65, 'a'), std::string(), std::string("Stock")})
    EXPECT_NE(defect_of({{.name = name}}), "none") << name;
  for (const char* key : {"count", "a.b.c", "a.", "a.Count", "a.b__c", "services.count"})
    EXPECT_NE(defect_of({{.name = "a", .keys = {key_named(key)}}}), "none") << key;
}

TEST(a_plan, rejects_a_key_whose_default_is_outside_of_its_range) {
  EXPECT_EQ(defect_of({{.name = "a", .keys = {key_named("a.count", 5)}}}), "none");
  EXPECT_EQ(
      defect_of({{.name = "a", .keys = {key_named("a.count", 6)}}}),
      "module 'a', key 'a.count': its default is not allowed: expected a whole number from 6 to 9");
}

TEST(a_plan, rejects_an_objective_that_is_incomplete_or_has_a_name_that_is_taken) {
  EXPECT_EQ(defect_of({{.name = "a", .objectives = {{"memory", "", {{"kind", "gauge"}}}}}}),
            "module 'a', objective 'memory': there is already one of this name; rename it");
  EXPECT_TRUE(defect_of({{.name = "a", .objectives = {{"sales", "", {{"kind", "gauge"}}}}}})
                  .starts_with("a module declares objectives.sales.metric: is missing"));
}

}  // namespace
}  // namespace troupe::detail
