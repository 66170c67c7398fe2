#include <gtest/gtest.h>

#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/scenario/scenario_writer.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/known_failures/known_failures.hpp"

namespace troupe::chaos {
namespace {

// Its service books each order that is not 0, and order 7 twice.
void install_bookings(troupe::simulation& world, const workload_plan& plan) {
  const auto book = world.node("n1").add_function(
      "book", [ledger = plan.ledger](const int& number) -> result<int> {
        if (number == 0) return error{errc::bad_input, "no such order"};
        ledger->effect(std::to_string(number));
        if (number == 7) ledger->effect("7");
        return number;
      });
  world.load(book,
             {.rate = 10,
              .request = [next = std::make_shared<int>()](rng& /*random*/) { return (*next)++; },
              .on_response =
                  [ledger = plan.ledger](const int& number, const result<int>& response) {
                    if (number == 0) ledger->excuse_request();
                    if (response) ledger->accept(std::to_string(number));
                  }});
}

result<scenario> read_bookings(const std::string& text) {
  return read_scenario(text, "bookings.yaml",
                       {make_workload({.name = "bookings", .install = install_bookings})});
}

run_report report_of_bookings() {
  return simulate(*read_bookings(
                      "expect: {invariants: [one_effect, innocents_succeed, ready_can_serve]}"),
                  {})
      .report;
}

TEST(caller_scenarios, a_workload_without_http_clients_reports_to_the_ledger) {
  EXPECT_EQ(join(report_of_bookings().reasons, "\n"),
            "one_effect: 1 items took effect more than once, such as '7'");
}

TEST(caller_scenarios, expectations_are_written_as_they_were_read) {
  const auto first = read_bookings(
      "expect: {invariants: [goodput], capacity: 9/s, capacity_left: 50%, goodput: 25%, tolerance: "
      "75%, grace: 3s, good: 50%}");
  ASSERT_TRUE(first) << first.error().text;
  const auto second = read_bookings(to_yaml(*first));
  ASSERT_TRUE(second) << second.error().text;
  const auto& [invariants, capacity, left, goodput, tolerance, grace] = second->callers;
  EXPECT_EQ(invariants, std::vector<std::string>{"goodput"});
  EXPECT_EQ(std::vector({capacity, left, goodput, tolerance, second->steady.good}),
            std::vector({9.0, 0.5, 0.25, 0.75, 0.5}));
  EXPECT_EQ(grace, std::chrono::seconds(3));
}

TEST(caller_scenarios, a_wrong_list_of_invariants_is_explained) {
  for (const auto& [list, advice] :
       {std::pair("[goodput]", "needs expect.capacity"),
        std::pair("[godput]", "there are goodput, "), std::pair("goodput", "must be a list")}) {
    const auto read = read_bookings(concat({"expect: {invariants: ", list, "}"}));
    ASSERT_FALSE(read);
    EXPECT_NE(read.error().text.find(advice), std::string::npos) << read.error().text;
  }
}

TEST(known_failures, an_unlisted_violation_and_a_listed_case_that_passes_are_surprises) {
  const run_report report = report_of_bookings();
  const auto count = [&](const char* text) {
    return surprises(read_known_failures(text), "a", report).size();
  };
  EXPECT_EQ(count("# none\ncheck a one_effect\nsimulate b one_effect"), 1U);
  EXPECT_EQ(count("simulate a one_effect  # twice"), 0U);
  EXPECT_EQ(count("simulate a one_effect\nsimulate a goodput"), 1U);
  EXPECT_EQ(count("simulate a one_effect \"neither\""), 2U);
  EXPECT_THROW(count("simulate a"), std::invalid_argument);
}

TEST(known_failures, each_suite_gets_only_its_own_lines) {
  const char* const text =
      "matrix keyed noisy\nprograms cycle progress \"is pending\" await outbox";
  EXPECT_TRUE(read_known_failures(text).empty());
  const known_failure_list programs = read_known_failures(text, "programs");
  ASSERT_EQ(programs.size(), 1U);
  EXPECT_TRUE(programs[0].matches({"progress", "a call is pending"}));
  EXPECT_EQ(join(programs[0].faults, " "), "await outbox");
  EXPECT_THROW(std::ignore = read_known_failures("matrx keyed noisy"), std::invalid_argument);
}

TEST(known_failures, a_random_scenario_has_one_only_if_its_fault_has_fired) {
  const known_failure_list known =
      read_known_failures("simulate a one_effect \"more than once\" pause");
  const scenario drawn = *read_bookings(
      "expect: {invariants: [one_effect]}\nfaults: [{fault: pause}, {fault: crash}]");
  run_report report = report_of_bookings();
  report.faults = {{"pause", 0}, {"long_pause", 1}};
  EXPECT_TRUE(remove_known_failures(known, drawn, report).empty());
  EXPECT_EQ(report.verdict, run_verdict::fail);
  report.faults["pause_2"] = 1;
  EXPECT_TRUE(remove_known_failures(known, drawn, report).contains("a"));
  EXPECT_EQ(report.verdict, run_verdict::pass);
}

}  // namespace
}  // namespace troupe::chaos
