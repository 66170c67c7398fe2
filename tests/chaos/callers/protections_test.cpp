// What services with default options give their callers under overload and with a broken worker.

#include <gtest/gtest.h>
#include <troupe/simulation.hpp>
#include <troupe/task.hpp>

#include "tests/support/without_general_rules.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// A request is its cost in milliseconds.
using costly_service = service<double, double>;

duration as_cost(double milliseconds) { return std::chrono::round<duration>(milliseconds * 1ms); }

constexpr auto spend = [](const double& milliseconds, call_context& context) {
  context.simulated_cost(as_cost(milliseconds));
  return milliseconds;
};

class a_protected_service : public testing::TestWithParam<std::string> {
 protected:
  static constexpr double cost = 100;
  static constexpr double capacity = 40;

  costly_service add() {
    group& node = world_.node("a");
    const service_options chosen{.workers = 4, .blocking = GetParam() == "blocking"};
    if (GetParam() != "coroutine") return node.add_function("costly", spend, chosen);
    const auto handle = [](const double& request, call_context& context) -> task<double> {
      co_return spend(request, context);
    };
    return node.add_function("costly", handle, chosen);
  }

  /// Counts the responses from `counted_from` on.
  void load(double rate, duration counted_from, std::function<double(rng&)> request = {}) {
    const auto count = [this, from = now() + counted_from](const double& /*request*/,
                                                           const result<double>& response) {
      const errc code = response ? errc::none : response.error().code;
      if (code == errc::overloaded && response.error().retry_after <= 0s)
        world_.violate("a call that is shed has a retry_after");
      if (now() >= from && now() < end_) ++codes_[code];
    };
    if (!request) request = [](rng& /*random*/) { return cost; };
    world_.load(work_, {.rate = rate, .request = std::move(request), .on_response = count});
  }

  simulation_report run(duration time) {
    end_ = now() + time;
    simulation_report report = world_.run(time);
    EXPECT_TRUE(report.passed()) << report;
    return report;
  }

  void expect_goodput_at(double factor, const std::function<double(rng&)>& request = {}) {
    load(factor * capacity, 4s, request);
    const simulation_report report = run(10s);
    EXPECT_GE(codes_[errc::none], 0.85 * capacity * 6) << report;
    EXPECT_LE(codes_[errc::deadline_exceeded], codes_[errc::none] / 20) << report;
    EXPECT_FALSE(report.errors.contains("unavailable")) << "the breaker has opened";
  }

  void expect_to_outlast(const std::string& sickness) {
    world_.inject("sick_worker", sickness);
    load(0.6 * capacity, 5s);
    bool was_named = false;
    const auto read_health = [&](const result<http_response>& page) {
      was_named |= page && page->body.contains("ejected");
    };
    for (duration time = 500ms; time < 20s; time += 500ms)
      world_.at(time, [&] { world_.request("a", {.path = "/health"}, read_health); });
    expect_ejection_at(20s, false);
    const simulation_report report = run(30s);
    EXPECT_TRUE(was_named);
    EXPECT_EQ(report.restarts, 1U);
    const int successes = codes_.extract(errc::none).mapped();
    int failures = 0;
    for (const auto& [code, count] : codes_) failures += count;
    EXPECT_LE(failures, successes / 100) << report;
  }

  void expect_to_outlast_in_bursts(const std::string& from) {
    world_.inject("sick_worker", "target: '*/costly/workers/worker-1', from: " + from);
    const auto count = [this](const result<double>& response) {
      ++codes_[response ? errc::none : response.error().code];
    };
    for (int burst = 1; burst <= 10; ++burst) {
      world_.at(burst * 10ms, [this, count] {
        for (int call = 0; call < 60; ++call) work_.call(0, 1s, count);
      });
    }
    run(1s);
    EXPECT_GT(codes_[errc::internal], 0);
    EXPECT_EQ(codes_[errc::unavailable], 0) << "the breaker has opened";
  }

  [[nodiscard]] time_point now() const { return work_.client()->now(); }

  void expect_ejection_at(duration time, bool is_expected) {
    world_.at(time, [this, is_expected] {
      world_.request("a", {.path = "/health"}, [is_expected](const result<http_response>& page) {
        ASSERT_TRUE(page);
        EXPECT_EQ(page->body.find("ejected") != std::string::npos, is_expected) << page->body;
      });
    });
  }

  simulation world_{without_general_rules({.records_traces = false})};
  costly_service work_ = add();
  time_point end_;
  std::map<errc, int> codes_;
};

TEST_P(a_protected_service, keeps_its_goodput_at_one_and_a_half_times_its_capacity) {
  expect_goodput_at(1.5);
}

TEST_P(a_protected_service, keeps_its_goodput_at_three_times_its_capacity) { expect_goodput_at(3); }

TEST_P(a_protected_service, keeps_its_goodput_at_ten_times_its_capacity) { expect_goodput_at(10); }

TEST_P(a_protected_service, keeps_its_goodput_with_cheap_calls_among_expensive_ones) {
  expect_goodput_at(3, [](rng& random) { return random.chance(0.5) ? 1 : 2 * cost - 1; });
}

TEST_P(a_protected_service, sheds_nothing_at_seventy_percent_of_its_capacity) {
  load(0.7 * capacity, 0s);
  EXPECT_TRUE(run(30s).errors.empty());
}

TEST_P(a_protected_service, serves_a_burst_that_just_fits_its_deadline) {
  int successes = 0;
  for (int count = 0; count < 200; ++count)
    work_.call(cost, 5001ms,
               [&](const result<double>& response) { successes += response ? 1 : 0; });
  run(6s);
  EXPECT_EQ(successes, 200);
}

TEST_P(a_protected_service, lets_no_call_wait_behind_a_long_one) {
  work_.call(3000, 100ms, [](const result<double>& /*response*/) {});
  load(0.5 * capacity, 0s);
  EXPECT_TRUE(run(4s).errors.empty());
}

TEST_P(a_protected_service, takes_back_the_calls_that_a_fast_worker_got_behind_a_long_one) {
  int successes = 0;
  const auto burst = [&](int calls) {
    for (int count = 0; count < calls; ++count)
      work_.call(0, 20ms, [&](const result<double>& response) { successes += response ? 1 : 0; });
  };
  for (int round = 0; round < 10; ++round) world_.at(round * 10ms, [&] { burst(20); });
  world_.at(1s, [&] {
    work_.call(500, 1s, [](const result<double>& response) { EXPECT_TRUE(response); });
    burst(20);
  });
  world_.at(2s, [&] { burst(20); });
  run(3s);
  EXPECT_EQ(successes, 240);
}

TEST_P(a_protected_service, keeps_the_worker_of_a_caller_with_long_calls_in_a_loop) {
  duration longest_wait{0};
  const std::function<void(double)> loop = [&, end = now() + 5s](double request) {
    work_.call(request, 1s, [&, end, request, sent = now()](const result<double>& /*response*/) {
      longest_wait = std::max(longest_wait, now() - sent - as_cost(request));
      if (now() < end) loop(request);
    });
  };
  for (const double request : {20.1, 20.3, 20.7, 300.0}) loop(request);
  expect_ejection_at(4900ms, false);
  run(6s);
  EXPECT_LE(longest_wait, 21ms);
}

TEST_P(a_protected_service, outlasts_a_worker_that_fails) {
  expect_to_outlast("target: '*/costly/workers/worker-1'");
}

TEST_P(a_protected_service, outlasts_a_worker_that_fails_bursts_from_the_start) {
  expect_to_outlast_in_bursts("0s");
}

TEST_P(a_protected_service, outlasts_a_fast_worker_that_begins_to_fail_bursts) {
  expect_to_outlast_in_bursts("45ms");
}

TEST_P(a_protected_service, outlasts_a_worker_that_is_slow) {
  expect_to_outlast("target: '*/costly/workers/worker-3', delay: 1s");
}

/// Returns how many workers were made for a service of four, whose first one fails each call.
int count_workers() {
  int workers = 0;
  simulation world(without_general_rules({.records_traces = false}));
  const auto make = [&](worker_context& /*context*/) {
    return [is_broken = ++workers == 1](const double& request,
                                        call_context& context) -> result<double> {
      if (is_broken) return error{errc::internal, "broken"};
      return spend(request, context);
    };
  };
  const costly_service work = world.node("a").add_workers("costly", make, {.workers = 4});
  world.load(work, {.rate = 24, .request = [](rng& /*random*/) { return 100.0; }});
  static_cast<void>(world.run(15s));
  return workers;
}

TEST(an_ejected_worker, is_restarted) { EXPECT_EQ(count_workers(), 5); }

INSTANTIATE_TEST_SUITE_P(with, a_protected_service,
                         testing::Values("shared", "blocking", "coroutine"),
                         [](const auto& kind) { return kind.param; });

}  // namespace
}  // namespace troupe
