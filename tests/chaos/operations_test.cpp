#include <gtest/gtest.h>

#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_writer.hpp"
#include "chaos/engine/simulator/simulated_thread.hpp"
#include "chaos/engine/swarm/coverage.hpp"
#include "tests/chaos/read_scenario.hpp"
#include "tests/support/contains.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;
using kind = event_record::event_kind;

class a_simulated_thread : public testing::Test {
 protected:
  /// Posts a task that waits for `is_done`, and notes when it has ended.
  void wait_for(duration max_time) {
    thread.post([this, max_time] {
      static_cast<void>(thread.prepare_wait([this] { return is_done; }, thread.now() + max_time));
      ends.push_back(sim.now() - simulation::origin);
    });
  }

  simulation sim{1};
  std::shared_ptr<node_clock> clock = std::make_shared<node_clock>(sim);
  bool is_done = false;
  std::vector<duration> ends;
  simulated_thread thread{sim, 1, clock};
};

TEST_F(a_simulated_thread, goes_on_when_its_condition_holds) {
  wait_for(1h);
  sim.call_after(3ms, [this] { is_done = true; });
  sim.run_until(sim.now() + 2h);
  EXPECT_EQ(ends, std::vector<duration>{3ms});
}

TEST_F(a_simulated_thread, runs_its_tasks_one_after_another_and_waits_by_the_clock_of_its_node) {
  clock->set_rate(0.5);
  wait_for(1s);
  wait_for(1s);
  sim.run_until(sim.now() + 1h);
  EXPECT_EQ(ends, (std::vector<duration>{2s, 4s}));
}

TEST_F(a_simulated_thread, stands_still_while_its_node_is_paused) {
  wait_for(1s);
  sim.call_after(500ms, [this] { sim.pause(1); });
  sim.call_after(7s, [this] { sim.resume(1); });
  sim.run_until(sim.now() + 1h);
  EXPECT_EQ(ends, std::vector<duration>{7s});
}

TEST_F(a_simulated_thread, finishes_its_tasks_without_waiting_when_it_ends) {
  wait_for(1h);
  wait_for(1h);
  sim.settle();
  thread.finish();
  EXPECT_EQ(ends, (std::vector<duration>{0s, 0s}));
}

TEST_F(a_simulated_thread, passes_an_exception_to_the_simulation) {
  thread.post([] { throw std::logic_error("a defect"); });
  EXPECT_THROW(sim.settle(), std::logic_error);
}

const std::string short_run =
    "about: short\nload: {rate: 100/s}\ntime: {before: 1s, during: 2s, after: 2s}\n";

TEST(an_aimed_fault, strikes_the_actor_of_its_moment_before_time_passes) {
  const auto played = scenario_of(
      short_run +
      "faults:\n  - {fault: crash, name: first, how: kill, target: '*/workers/*', from: 1s}\n"
      "  - {fault: crash, name: aimed, how: kill, target: '*/workers/*', at: start}\n");
  std::vector<event_record> deaths;
  for (const auto& event : simulate(played, {.seed = 1}).history.events) {
    if (event.kind == kind::ended && !event.orderly) deaths.push_back(event);
  }
  ASSERT_EQ(deaths.size(), 2U);
  EXPECT_EQ(deaths[1].path, deaths[0].path);
  EXPECT_EQ(deaths[1].time, deaths[0].time);
  EXPECT_EQ(deaths[1].incarnation, 2U);
}

TEST(another_interleaving, gives_another_run_only_if_an_actor_dies) {
  const auto hash_of = [](const std::string& text, std::uint64_t interleaving) {
    return simulate(scenario_of(text), {.seed = 1, .interleaving = interleaving}).log_hash;
  };
  const auto with_death = short_run + "faults: [{fault: crash, how: kill, from: 1s}]\n";
  EXPECT_EQ(hash_of(short_run, 0), hash_of(short_run, 1));
  EXPECT_NE(hash_of(with_death, 0), hash_of(with_death, 1));
  EXPECT_EQ(hash_of(with_death, 1), hash_of(with_death, 1));
}

TEST(a_drill, fails_the_run_and_names_the_promise_that_a_node_does_not_keep) {
  // The drill relies on the default limit for deadlines.
  const auto report =
      simulate(scenario_of(short_run +
                           "config: {discovery.deadline_limit: 400ms}\ndrills: [reload]\n"),
               {.seed = 1})
          .report;
  ASSERT_EQ(report.violations.size(), 1U);
  EXPECT_EQ(report.violations[0].invariant, "drill_reload");
  EXPECT_TRUE(contains(report.violations[0].text, "after a reload that failed is 400 and not 200"));
}

TEST(a_scenario, keeps_its_visitors_drills_and_moments_when_it_is_written_and_read) {
  const auto again =
      scenario_of(to_yaml(scenario_of("about: x\nload: {visitors: 3}\ndrills: [stop, "
                                      "reload]\nfaults: [{fault: pause, at: probe}]\n")));
  EXPECT_EQ(again.load.settings.number("visitors"), 3);
  EXPECT_EQ(again.drills, (std::vector<std::string>{"stop", "reload"}));
  EXPECT_EQ(again.faults.at(0).at, find_moment("probe"));
}

TEST(a_scenario, with_an_unknown_drill_is_rejected_with_the_names_of_all) {
  const auto read = read_scenario("about: x\ndrills: [fire]\n", "x.yaml", shipped_workloads());
  ASSERT_FALSE(read);
  EXPECT_TRUE(contains(read.error().text, "there is no drill named 'fire'; there are reload, stop"));
}

TEST(the_coverage, counts_a_transition_once_and_names_those_that_are_missing) {
  run_result result;
  result.history.events = {{.kind = kind::load, .node = 1, .text = "overloaded"}};
  coverage reached;
  EXPECT_EQ(reached.add({}, result), 1U);
  EXPECT_EQ(reached.add({}, result), 0U);
  const auto machines = reached.machines();
  const auto load = std::ranges::find(machines, "load", &coverage::machine_report::name);
  EXPECT_EQ(load->reached, 1U);
  EXPECT_EQ(load->missing, std::vector<std::string>{"overloaded -> at ease"});
}

}  // namespace
}  // namespace troupe::chaos
