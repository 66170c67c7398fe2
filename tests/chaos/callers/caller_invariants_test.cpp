#include "chaos/engine/verdict/caller_invariants.hpp"

#include <gtest/gtest.h>

#include "chaos/kit/history_ledger.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

/// A run of 30 s with ten good requests a second to n1, and a fault from second 10 to 20.
class caller_invariants : public ::testing::Test {
 protected:
  using kind = event_record::event_kind;

  caller_invariants() {
    for (time_point time; time < phases.end; time += 100ms) {
      request_record& request = history.requests.emplace_back();
      request.node = request.answer_count = 1;
      request.intended = time;
      request.answered = time + 10ms;
      request.deadline = time + played.load.deadline;
    }
    record(kind::fault_on, 10s);
    record(kind::fault_off, 20s);
  }

  void record(kind type, duration time, std::uint32_t node = 1) {
    history.add({.kind = type, .time = time_point(time), .node = node, .text = "fault"});
  }
  void fail(std::size_t first, std::size_t count = 1) {
    for (std::size_t index = first; index < first + count; ++index)
      history.requests[index].code = errc::unavailable;
  }
  void probe(std::uint32_t node, duration unready_from = 0s, duration unready_until = 0s) {
    for (duration time{0}; time < 30s; time += 500ms)
      history.readiness.push_back(
          {node, time_point(time), time < unready_from || time >= unready_until});
  }
  [[nodiscard]] std::string check(std::string_view name) const {
    const caller_verdict verdict = check_caller_invariant(name, played, history, phases);
    if (!verdict.violations.empty()) return "violated";
    return verdict.missing_data.empty() ? "holds" : "undecided";
  }

  scenario played;
  run_history history;
  history_ledger ledger{history};
  run_phases phases{time_point(), time_point(10s), time_point(20s), time_point(30s)};
};

TEST_F(caller_invariants, each_makes_a_run_without_data_inconclusive) {
  history = {};
  for (const std::string_view name : caller_invariant_names) {
    played.callers.invariants = {std::string(name)};
    const run_report report = evaluate(played, history, {}, phases, {});
    EXPECT_EQ(report.verdict, run_verdict::inconclusive) << name;
    EXPECT_EQ(report.undecided, played.callers.invariants);
  }
}

TEST_F(caller_invariants, goodput_is_a_fraction_of_the_capacity_that_is_left) {
  played.callers.capacity = 10;
  played.callers.capacity_left = 0.5;
  fail(100, 60);
  EXPECT_EQ(check("goodput"), "holds");
  fail(199);
  EXPECT_EQ(check("goodput"), "violated");
}

TEST_F(caller_invariants,
       below_capacity_goodput_is_a_fraction_of_the_requests_after_the_grace_time) {
  played.callers.capacity = 1000;
  played.callers.grace = 5s;
  fail(100, 60);
  EXPECT_EQ(check("goodput"), "holds");
  fail(160);
  EXPECT_EQ(check("goodput"), "violated");
  played.callers.grace = 9500ms;
  EXPECT_EQ(check("goodput"), "holds");
  played.callers.grace += 1ns;
  EXPECT_EQ(check("goodput"), "undecided");
}

TEST_F(caller_invariants, only_requests_that_are_at_fault_may_fail_beyond_the_tolerance) {
  fail(150, 3);
  played.callers.tolerance = 0.03;  // of the 101 that meet the fault
  EXPECT_EQ(check("innocents_succeed"), "holds");
  played.callers.tolerance = 0.029;
  EXPECT_EQ(check("innocents_succeed"), "violated");
  played.callers.tolerance = 0;
  history.requests[150].impatient = history.requests[151].poisoned = true;
  EXPECT_EQ(check("innocents_succeed"), "violated");
  EXPECT_THROW(ledger.excuse_request(), std::logic_error);
  history.current_request = 153;
  ledger.excuse_request();
  EXPECT_EQ(check("innocents_succeed"), "holds");
}

TEST_F(caller_invariants, the_grace_time_follows_the_first_effect_of_a_fault_and_no_later_one) {
  played.callers.grace = 2s;
  record(kind::fault, 11s);
  record(kind::fault, 12s);
  fail(99, 31);
  EXPECT_EQ(check("innocents_succeed"), "holds");
  fail(130);
  EXPECT_EQ(check("innocents_succeed"), "violated");
  played.callers.grace = 10s;
  ledger.accept("order 1");
  EXPECT_EQ(check("innocents_succeed"), "undecided");
}

TEST_F(caller_invariants, requests_beyond_the_capacity_may_fail_but_no_item) {
  fail(100, 100);
  played.callers.capacity = 10;
  EXPECT_EQ(check("innocents_succeed"), "violated");
  played.callers.capacity = 9.9;
  EXPECT_EQ(check("innocents_succeed"), "undecided");
  played.callers.invariants = {"goodput"};
  EXPECT_EQ(check("innocents_succeed"), "holds");
  ledger.accept("order 1");
  ledger.dead_letter("order 1", "too late");
  EXPECT_EQ(check("innocents_succeed"), "violated");
  history.requests[0].poisoned = true;
  history.current_request = 1;
  ledger.accept("order 1");
  EXPECT_EQ(check("innocents_succeed"), "holds");
}

TEST_F(caller_invariants, an_unready_node_may_fail_requests_only_if_harmed_and_another_is_ready) {
  fail(100, 100);
  probe(1, 10s, 20s);
  EXPECT_EQ(check("innocents_succeed"), "violated");
  EXPECT_EQ(check("ready_can_serve"), "holds");
  probe(2);
  history.requests[150].node = 2;
  history.requests[150].code = errc::none;
  EXPECT_EQ(check("innocents_succeed"), "violated");
  record(kind::fault, 10s);
  EXPECT_EQ(check("innocents_succeed"), "holds");
  fault_plan& clients = played.faults.emplace_back();
  clients.name = "fault";
  clients.family = find_family("impatient_caller");
  EXPECT_EQ(check("innocents_succeed"), "violated");
  record(kind::node_down, 10s);
  EXPECT_EQ(check("innocents_succeed"), "holds");
}

TEST_F(caller_invariants, a_ready_node_may_fail_all_requests_for_three_seconds) {
  probe(1);
  fail(100, 31);
  fail(133, 31);
  EXPECT_EQ(check("ready_can_serve"), "holds");
  fail(131);
  EXPECT_EQ(check("ready_can_serve"), "violated");
}

TEST_F(caller_invariants,
       an_accepted_item_has_an_effect_or_a_dead_letter_and_none_has_two_effects) {
  ledger.accept("a");
  EXPECT_EQ(check("one_effect"), "violated");
  ledger.effect("a");
  ledger.accept("b");
  ledger.dead_letter("b", "bad");
  ledger.accept("c");
  ledger.excuse("c");
  ledger.effect("of unknown outcome");
  EXPECT_EQ(check("one_effect"), "holds");
  ledger.effect("c");
  ledger.effect("c");
  EXPECT_EQ(check("one_effect"), "violated");
}

TEST_F(caller_invariants, no_request_fails_after_the_recovery_time) {
  fail(100, 120);
  EXPECT_EQ(check("full_recovery"), "holds");
  fail(220);
  EXPECT_EQ(check("full_recovery"), "violated");
}

TEST_F(caller_invariants, a_node_that_stays_slow_has_not_recovered) {
  for (request_record& request : std::span(history.requests).last(100)) request.answered += 35ms;
  EXPECT_EQ(check("full_recovery"), "holds");
  for (request_record& request : std::span(history.requests).last(100)) request.answered += 1ns;
  EXPECT_EQ(check("full_recovery"), "violated");
}

TEST_F(caller_invariants, a_node_that_stays_unready_has_not_recovered) {
  played.nodes = 2;
  probe(1, 29s, 30s);
  EXPECT_EQ(check("full_recovery"), "holds");
  probe(2, 28500ms, 30s);
  EXPECT_EQ(check("full_recovery"), "violated");
}

TEST_F(caller_invariants, a_stale_read_is_reported_with_its_history) {
  call_history& calls = ledger.add_history(register_model("old"));
  EXPECT_EQ(check("linearizable"), "undecided");
  calls.complete(calls.begin("key", "write", "new"));
  EXPECT_EQ(check("linearizable"), "holds");
  calls.complete(calls.begin("key", "read"), "old");
  played.callers.invariants = {"linearizable"};
  const run_report report = evaluate(played, history, {}, phases, {});
  EXPECT_EQ(report.verdict, run_verdict::fail);
  EXPECT_EQ(report.violating_history.value_or(history_report()).excerpt.size(), 2U);
}

TEST_F(caller_invariants, work_may_begin_a_second_after_its_deadline) {
  ledger.began("a", 1s);
  EXPECT_EQ(check("no_late_work"), "holds");
  ledger.began("a", 1s + 1ns);
  ledger.began("a", 0s);
  EXPECT_EQ(check("no_late_work"), "violated");
}

TEST_F(caller_invariants, one_poisoned_request_may_end_two_nodes) {
  fault_plan& poison = played.faults.emplace_back();
  poison.name = "fault";
  poison.family = find_family("poison_request");
  poison.settings.words["of"] = "client";
  const auto end_node = [this](duration time) {
    record(kind::fault, time);
    record(kind::node_down, time);
  };
  end_node(11s);
  record(kind::fault_on, 12s);
  end_node(13s);
  end_node(15s);
  record(kind::node_down, 15s, 2);
  EXPECT_EQ(check("poison_contained"), "holds");
  end_node(17s);
  EXPECT_EQ(check("poison_contained"), "violated");
}

}  // namespace
}  // namespace troupe::chaos
