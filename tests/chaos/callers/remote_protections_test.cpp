// What services with default options give their callers if the workers are on several nodes.

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/cluster_simulation.hpp>

#include "tests/support/without_general_rules.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using work_message = google::protobuf::StringValue;
using counts = std::map<std::string, int>;

class several_nodes : public testing::Test {
 protected:
  static simulation_options with_small_messages() {
    simulation_options chosen{.records_traces = false};
    chosen.settings.cluster.message_limit_bytes = 1U << 20U;
    return chosen;
  }

  /// Starts "n1", "n2" and so on with these numbers of workers. All calls come from "n1".
  void start(const std::vector<std::uint32_t>& workers, service_options chosen = {}) {
    for (std::size_t index = 0; index < workers.size(); ++index) {
      const std::string name = std::string("n").append(std::to_string(index + 1));
      const auto handle = [this, name](const work_message& /*request*/,
                                       call_context& context) -> result<work_message> {
        ++runs_;
        if (name == refusing_) return error{errc::too_large, "refused"};
        if (broken_.contains(name)) return error{errc::internal, "broken"};
        context.simulated_cost(name == slow_ ? 20 * cost_ : cost_);
        work_message response;
        response.set_value(name);
        return response;
      };
      chosen.workers = workers[index];
      cluster_.add_node(name, [chosen, handle](group& node, cluster_handle& /*cluster*/) {
        if (chosen.workers > 0U) node.add_function("work", handle, chosen);
      });
    }
    work_ = cluster_.service<work_message, work_message>("n1", "work");
    wait(500ms);
  }

  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view& /*view*/) { return false; }, time);
  }

  /// Returns how often each node has responded, and each error has come.
  counts burst(int calls, const work_message& request = {}) {
    counts outcomes;
    int open = calls;
    for (int count = 0; count < calls; ++count) {
      work_.call(request, 1s, [&](const result<work_message>& response) {
        ++outcomes[response ? response->value() : std::string(to_string(response.error().code))];
        --open;
      });
    }
    EXPECT_TRUE(cluster_.handle("n1").wait_until(
        [&](const cluster_view& /*view*/) { return open == 0; }, 1min));
    return outcomes;
  }

  /// Counts the responses from `counted_from` on. A call has ten times its cost.
  void run(double rate, duration counted_from, duration time) {
    const auto count = [=, this, begin = work_.client()->now()](
                           const work_message& /*request*/, const result<work_message>& response) {
      const duration elapsed = work_.client()->now() - begin;
      if (elapsed >= counted_from && elapsed < time) ++(response ? successes_ : failures_);
    };
    world_.load(work_, {.rate = rate,
                        .deadline = 10 * cost_,
                        .request = [](rng& /*random*/) { return work_message(); },
                        .on_response = count});
    const simulation_report report = world_.run(time);
    EXPECT_TRUE(report.passed()) << report;
    RecordProperty("successes", successes_);
    RecordProperty("failures", failures_);
  }

  /// Calls one after the other. Returns how many have failed.
  int failures_of(int calls) {
    int failures = 0;
    for (int count = 0; count < calls; ++count) failures += work_.call({}, 1s) ? 0 : 1;
    return failures;
  }

  /// The nodes that `/health` of "n1" names as ejected.
  std::string ejected() {
    wait(200ms);
    const result<http_response> page = world_.request("n1", {.path = "/health"});
    if (!page) return page.error().text;
    std::string names;
    for (const std::string name : {"n1", "n2", "n3", "n4", "n5"}) {
      if (page->body.find(name + " is ejected from 'work'") != std::string::npos) names += name;
    }
    return names;
  }

  duration cost_ = 100ms;
  std::set<std::string> broken_;
  std::string slow_;
  std::string refusing_;
  int runs_ = 0;
  int successes_ = 0;
  int failures_ = 0;
  simulation world_{without_general_rules(with_small_messages())};
  cluster_simulation cluster_{world_, 0, {}};
  service<work_message, work_message> work_;
};

TEST_F(several_nodes, share_a_burst_that_one_cannot_serve_in_time) {
  start({1, 1});
  const counts outcomes = burst(14);
  EXPECT_EQ(outcomes.at("n1") + outcomes.at("n2"), 14);
}

TEST_F(several_nodes, spill_only_once_all_workers_are_busy_and_only_what_the_other_has_room_for) {
  start({8, 1});
  EXPECT_EQ(burst(8), (counts{{"n1", 8}}));
  EXPECT_EQ(burst(10), (counts{{"n1", 9}, {"n2", 1}}));
}

TEST_F(several_nodes, keep_the_calls_of_a_quick_service_local) {
  cost_ = 0ms;
  start({1, 1});
  for (int count = 0; count < 32; ++count) burst(1);
  EXPECT_EQ(burst(60), (counts{{"n1", 60}}));
}

TEST_F(several_nodes, spill_no_call_that_names_a_version) {
  start({1, 1}, {.version = "2.0"});
  work_ = work_.with_attributes({.version = "2.0"});
  EXPECT_EQ(burst(4), (counts{{"n1", 4}}));
}

TEST_F(several_nodes, spill_no_call_past_a_rate_limit) {
  start({1, 1}, {.rate_limit = {.total = 1, .total_burst = 3}});
  EXPECT_EQ(burst(4), (counts{{"n1", 3}, {"rate_limited", 1}}));
}

TEST_F(several_nodes, leave_a_key_with_its_busy_member) {
  start({1, 1});
  work_ = cluster_.service<work_message, work_message>("n1", "work", "tea");
  EXPECT_EQ(burst(6).size(), 1U);
}

TEST_F(several_nodes, outlast_one_that_fails) {
  start({0, 1, 1, 1, 1});
  broken_ = {"n3"};
  run(0.6 * 40, 5s, 25s);
  EXPECT_LE(failures_, successes_ / 100);
}

TEST_F(several_nodes, outlast_one_that_is_slow) {
  start({0, 1, 1, 1, 1});
  slow_ = "n3";
  run(0.6 * 40, 5s, 30s);
  EXPECT_LE(failures_, successes_ / 100);
}

TEST_F(several_nodes, stop_spilling_to_one_that_fails) {
  start({3, 1});
  broken_ = {"n2"};
  run(0.6 * 40, 5s, 25s);
  EXPECT_LE(failures_, successes_ / 100);
}

TEST_F(several_nodes, take_the_calls_of_one_whose_own_workers_fail_until_its_probe_succeeds) {
  cost_ = 1ms;
  start({1, 1}, {.breaker = {.enabled = false}, .retries = {.attempts = 1}});
  broken_ = {"n1"};
  EXPECT_EQ(failures_of(10), 3);
  for (const duration rest : {100ms, 800ms}) {
    wait(rest);
    EXPECT_EQ(failures_of(5), 1);
  }
  EXPECT_EQ(ejected(), "n1");
  broken_.clear();
  EXPECT_EQ(burst(1), (counts{{"n2", 1}}));
  wait(6400ms);
  EXPECT_EQ(burst(1), (counts{{"n1", 1}}));
  EXPECT_EQ(ejected(), "");
}

TEST_F(several_nodes, lose_only_two_calls_to_a_failing_one_if_calls_may_be_repeated) {
  start({1, 1}, {.idempotent = true});
  broken_ = {"n1"};
  EXPECT_EQ(failures_of(60), 2);
}

TEST_F(several_nodes, repeat_few_calls_and_recover_at_once_if_all_their_workers_fail) {
  start({1, 1}, {.breaker = {.enabled = false}, .idempotent = true});
  broken_ = {"n1", "n2"};
  EXPECT_EQ(failures_of(40), 40);
  EXPECT_LE(runs_, 42);
  broken_.clear();
  EXPECT_EQ(failures_of(10), 0);
}

TEST_F(several_nodes, probe_an_ejected_one_with_backoff_until_it_has_recovered) {
  cost_ = 1ms;
  start({0, 1, 1}, {.retries = {.attempts = 1}});
  broken_ = {"n3"};
  EXPECT_LE(failures_of(200), 8);
  EXPECT_EQ(ejected(), "n3");
  EXPECT_EQ(failures_of(10), 0);
  wait(5s);
  EXPECT_EQ(failures_of(10), 1);
  wait(9s);
  EXPECT_EQ(failures_of(10), 0);
  broken_.clear();
  wait(1500ms);
  EXPECT_EQ(failures_of(1), 0);
  EXPECT_EQ(ejected(), "");
  EXPECT_EQ(burst(4), (counts{{"n2", 2}, {"n3", 2}}));
}

TEST_F(several_nodes, eject_nobody_for_a_failure_that_all_share) {
  cost_ = 1ms;
  start({0, 1, 1});
  EXPECT_EQ(failures_of(20), 0);
  broken_ = {"n2", "n3"};
  EXPECT_EQ(failures_of(80), 80);
  EXPECT_EQ(ejected(), "");
}

TEST_F(several_nodes, eject_at_most_half) {
  cost_ = 1ms;
  start({0, 1, 1, 1});
  broken_ = {"n2", "n3"};
  failures_of(200);
  const std::string names = ejected();
  EXPECT_TRUE(names == "n2" || names == "n3") << names;
}

TEST_F(several_nodes, leave_a_key_with_its_ejected_member) {
  cost_ = 1ms;
  start({0, 1, 1});
  const service<work_message, work_message> tea =
      cluster_.service<work_message, work_message>("n1", "work", "tea");
  const std::string owner = tea.call({}, 1s)->value();
  broken_ = {owner};
  failures_of(200);
  broken_.clear();
  ASSERT_EQ(ejected(), owner);
  EXPECT_EQ(tea.call({}, 1s)->value(), owner);
}

/// The parameter has the workers of each node.
class four_workers : public several_nodes,
                     public testing::WithParamInterface<std::vector<std::uint32_t>> {
 protected:
  static constexpr double capacity = 40;

  void SetUp() override { start(GetParam()); }
  void expect_goodput_at(double factor) {
    run(factor * capacity, 4s, 7s);
    EXPECT_GE(successes_, 0.85 * capacity * 3);
  }
};

TEST_P(four_workers, keep_their_goodput_at_one_and_a_half_times_their_capacity) {
  expect_goodput_at(1.5);
}

TEST_P(four_workers, keep_their_goodput_at_three_times_their_capacity) { expect_goodput_at(3); }

TEST_P(four_workers, keep_their_goodput_at_ten_times_their_capacity) { expect_goodput_at(10); }

TEST_P(four_workers, keep_their_goodput_with_calls_far_shorter_than_a_heartbeat_interval) {
  cost_ = 5ms;
  run(1.5 * 800, 1s, 1500ms);
  EXPECT_GE(successes_, 0.85 * 800 / 2);
}

TEST_P(four_workers, shed_nothing_at_seventy_percent_of_their_capacity) {
  run(0.7 * capacity, 0s, 15s);
  EXPECT_EQ(failures_, 0);
}

INSTANTIATE_TEST_SUITE_P(that_are, four_workers,
                         testing::Values(std::vector{0U, 1U, 1U, 1U, 1U}, std::vector{1U, 3U}),
                         [](const auto& layout) {
                           return layout.param[0] == 0 ? "remote" : "partly_local";
                         });

}  // namespace
}  // namespace troupe
