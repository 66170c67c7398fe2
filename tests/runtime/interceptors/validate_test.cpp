// Validators on a service in virtual time, and in a simulation.

#include <troupe/simulation.hpp>
#include <troupe/validate.hpp>

#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/without_general_rules.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using validate::number_bounds;
using validate::resource_limit;

class validated_service : public virtual_node {
 protected:
  double violations(const std::string& subject, const std::string& action) {
    return metric("troupe_validator_violations_total{action=\"" + action + "\",subject=\"" +
                  subject + R"(",target="services/a"})");
  }
  int_service add_with(const interceptor_definition& validation) {
    return add_holding("a", {.interceptors = {validation}});
  }

  validate::rules<int, int> rules_;
  const std::identity whole_{};
};

TEST_F(validated_service, no_worker_sees_a_rejected_request_and_the_service_has_not_failed) {
  const auto target = add_with(rules_.request(whole_, number_bounds("count", 1, 9)).rejecting());
  EXPECT_EQ(violations("count", "rejected"), 0);
  EXPECT_EQ(*send(target, 10), "bad_input: count must be at most 9, not 10");
  send(target, 9);
  EXPECT_EQ(handled_, std::vector{9});
  EXPECT_EQ(violations("count", "rejected"), 1);
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(validated_service, counting_counts_each_violated_rule_and_logs_its_first_violation) {
  rules_.request(whole_, number_bounds("count", 1, 9)).concurrency(1);
  const auto target = add_with(rules_.counting());
  for (const int count : {10, 11, 12}) send(target, count);
  EXPECT_EQ(handled_, (std::vector{10, 11, 12}));
  EXPECT_EQ(violations("count", "counted"), 3);
  respond(0, 1);
  respond(1, 1);
  send(target, 1);
  EXPECT_EQ(violations("open calls", "counted"), 3) << "calls beyond the limit are open, too";
  texts lines = log_->lines();
  std::erase_if(lines, [](const std::string& line) { return !contains(line, "rule_violated"); });
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_TRUE(contains(lines[0], "count must be at most 9, not 10")) << lines[0];
}

TEST_F(validated_service, a_call_holds_its_resources_until_it_ends_in_any_way) {
  rules_.concurrency(2).resource(whole_, resource_limit("seats", 10));
  const auto target = add_with(rules_.rejecting());
  send(target, 6);
  EXPECT_EQ(*send(target, 5), "overloaded: seats must be at most 10, not 11");
  EXPECT_EQ(*send(target, 4, 5ms), "open") << "the rejected call holds nothing";
  EXPECT_EQ(*send(target, 0), "overloaded: open calls must be at most 2, not 3");
  advance(5ms);
  EXPECT_EQ(*send(target, 3), "open");
  respond(0, 1);
  EXPECT_EQ(*send(target, 7), "open");
  kill("a/router");
  EXPECT_EQ(*send(target, 10), "open");
  EXPECT_EQ(violations("seats", "rejected"), 1);
}

TEST_F(validated_service, a_rule_that_throws_fails_its_call_and_takes_no_resource) {
  const auto seats = [](int count) { return std::vector{1}.at(static_cast<std::size_t>(count)); };
  rules_.concurrency(1).resource(seats, resource_limit("seats", 10));
  const auto target = add_with(rules_.rejecting());
  EXPECT_TRUE(send(target, 1)->starts_with("crashed"));
  EXPECT_EQ(*send(target, 0), "open");
}

TEST_F(validated_service, a_rule_that_throws_but_cannot_reject_counts_a_violation) {
  const auto first = [](int index) { return std::vector{1}.at(static_cast<std::size_t>(index)); };
  rules_.request(first, number_bounds("count", 1, 9)).response(first, number_bounds("price", 1, 9));
  rules_.resource(first, resource_limit("seats", 10));
  const auto response = send(add_with(rules_.counting()), 1);
  respond(0, 7);
  EXPECT_EQ(*response, "7");
  for (const char* subject : {"count", "seats", "price"})
    EXPECT_EQ(violations(subject, "counted"), 1);
}

TEST_F(validated_service, a_deadline_must_leave_enough_time_and_not_too_much) {
  const auto target =
      add_with(rules_.deadline(validate::deadline_bounds("time left", 5ms, 1s)).rejecting());
  EXPECT_EQ(*send(target, 1, 5ms - 1us), "bad_input: time left must be at least 5 ms, not 4999 us");
  EXPECT_EQ(*send(target, 1, 5ms), "open");
  EXPECT_EQ(*send(target, 1, 2s), "bad_input: time left must be at most 1 s, not 2 s");
}

TEST_F(validated_service, a_rule_of_the_program_can_check_a_transition) {
  const validate::transitions<int> steps("step", {{1, 2}});
  rules_.request("step", [steps](int move) { return steps.check(move / 10, move % 10); });
  const auto target = add_with(rules_.rejecting());
  EXPECT_EQ(*send(target, 12), "open");
  EXPECT_EQ(*send(target, 13), "bad_input: step must be 2 after 1, not 3");
}

TEST_F(validated_service, a_response_that_is_wrong_or_slow_is_counted_and_stays) {
  rules_.response(whole_, number_bounds("price", 0, 100))
      .response_time(validate::duration_bounds("time", 0s, 10ms));
  const auto target = add_with(rules_.rejecting());
  const auto wrong = send(target, 1);
  send(target, 2);
  advance(10ms);
  respond(0, 101);
  EXPECT_EQ(*wrong, "101");
  EXPECT_EQ(violations("time", "counted"), 0);
  advance(1ns);
  respond(1, error{errc::bad_input, "no price"});
  EXPECT_EQ(violations("time", "counted"), 1);
  EXPECT_EQ(violations("price", "counted"), 1);
}

TEST_F(validated_service, rules_for_other_types_and_too_many_resources_are_errors) {
  const auto problem_of = [this](const interceptor_definition& validation) {
    return thrown_by<std::invalid_argument>([&] { add_with(validation); });
  };
  EXPECT_TRUE(contains(problem_of(validate::rules<long>().counting()), "another type of request"));
  EXPECT_TRUE(
      contains(problem_of(validate::rules<int, long>().counting()), "another type of response"));
  for (int count = 0; count < 6; ++count) rules_.concurrency(1);
  EXPECT_THROW(rules_.concurrency(1), std::length_error);
}

struct purchase {
  std::string item = "tea";
  int count = 5;
  std::vector<int> coupons = {7};
  std::set<std::size_t> notes = {};  // has bounds, but no edge values
};

validate::rules<purchase, int> purchase_rules() {
  return validate::rules<purchase, int>()
      .request(&purchase::item, validate::text_bounds("item", 1, 64))
      .request(&purchase::count, number_bounds("count", 1, 1000))
      .request(&purchase::coupons, validate::size_bounds("coupons", 0, 3))
      .request(&purchase::notes, validate::size_bounds("notes", 0, 3));
}

TEST(validated_simulation, edge_requests_reach_the_bounds_and_only_the_invalid_are_rejected) {
  const auto rules = purchase_rules();
  std::set<int> counts;
  std::set<std::vector<int>> coupons;
  std::set<std::string> rejections;
  const auto price = [&](const purchase& order) {
    counts.insert(order.count);
    coupons.insert(order.coupons);
    return order.count;
  };
  simulation world{without_general_rules()};
  const auto prices = world.node("shop").add_function(
      "pricing", price, {.interceptors = {rules.rejecting(), rules.invariants(world)}});
  world.load(prices, {.rate = 500,
                      .request = rules.edge_requests({}, 0.25),
                      .on_response = [&](const purchase&, const result<int>& response) {
                        if (!response) rejections.insert(response.error().text);
                      }});
  const simulation_report report = world.run(1s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_EQ(counts, (std::set{1, 2, 999, 1000}));
  EXPECT_EQ(coupons, (std::set<std::vector<int>>{{}, {7}, {7, 7}, {7, 7, 7}}));
  EXPECT_EQ(rejections,
            (std::set<std::string>{
                "count must be at least 1, not 0", "count must be at most 1000, not 1001",
                "coupons must be at most 3 elements, not 4", "item must be at least 1 byte, not 0",
                "item must be at most 64 bytes, not 65",
                R"(item must be valid UTF-8, not \xc3 at offset 63)"}));
}

TEST(validated_simulation, an_invariant_finds_a_bug_at_an_edge_and_the_run_shrinks) {
  const exploration found = explore(3, [](const simulation_options& options) {
    const auto rules = purchase_rules().response(std::identity(), number_bounds("price", 1, 1e6));
    simulation world(without_general_rules(options));
    const auto prices = world.node("shop").add_function(
        "pricing", [](const purchase& order) { return order.count % 1000; },
        {.interceptors = {rules.invariants(world)}});
    world.load(prices, {.request = rules.edge_requests({})});
    return world.run(2s);
  });
  EXPECT_EQ(found.failure.violations,
            (texts{"price must be at least 1", "price must be at least 1, not 0"}));
  EXPECT_LT(found.failure.time, 2s);
}

TEST(validated_simulation, any_check_can_be_an_invariant) {
  validate::concurrency_limit leaders("leaders", 1);
  simulation world{without_general_rules()};
  world.at(1ms, [&] { validate::expect(world, leaders.enter()); });
  world.at(2ms, [&] { validate::expect(world, leaders.enter()); });
  EXPECT_EQ(world.run(1s).violations,
            (texts{"leaders must be at most 1", "leaders must be at most 1, not 2"}));
}

TEST(validated_simulation, a_load_without_edge_values_is_an_error) {
  validate::rules<purchase> rules;
  EXPECT_THROW(static_cast<void>(rules.edge_requests({})), std::invalid_argument);
  rules.request(&purchase::count, number_bounds("count", -1e30, 1e30));
  EXPECT_NO_THROW(static_cast<void>(rules.edge_requests({})));
  EXPECT_THROW(static_cast<void>(rules.edge_requests({}, 0.1)), std::invalid_argument);
  EXPECT_THROW(static_cast<void>(purchase_rules().edge_requests({.coupons = {}})),
               std::invalid_argument);
}

}  // namespace
}  // namespace troupe::test
