// Workers route their own calls, and quick ones keep them. No caller can tell.

#include <numeric>

#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class call_path : public virtual_node {
 protected:
  static constexpr int warm_up_calls = 200;
  static constexpr int throwing = -1;
  static constexpr int failing = -2;
  static constexpr int slow = -3;

  int_service add_quick(const service_options& options = {}) {
    const auto handle = [this](const int& value) -> result<int> {
      handled_.push_back(value);
      if (value == throwing) throw std::runtime_error("thrown");
      if (value == failing) return error{errc::internal, "failed"};
      if (value == slow) scheduler().clock().current_time += 2s;
      return value;
    };
    auto added = services_.add_function("a", handle, options);
    for (int count = 0; count < warm_up_calls; ++count) send(added, 0);
    handled_.clear();
    return added;
  }

  /// Its requests say how many milliseconds they sleep.
  int_service add_sleeping(const service_options& options, bool has_heir = false) {
    const auto handle = [this](const int& value, call_context& context) -> task<int> {
      handled_.push_back(value);
      if (value == throwing) throw std::runtime_error("thrown");
      co_await context.sleep(value * 1ms);
      co_return value;
    };
    const auto make = [handle, has_heir](worker_context& context) {
      if (has_heir) ++*context.heir.get<int>(0);
      return handle;
    };
    return services_.add_workers("a", make, options);
  }

  void wait(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) continue;
  }
  double jobs(const std::string& outcome) {
    return metric("troupe_router_jobs_total{outcome=\"" + outcome + "\",router=\"services/a\"}");
  }
};

TEST_F(call_path, a_burst_of_calls_costs_one_message) {
  const auto target = add_quick({.workers = 3});
  for (int value = 0; value < 8; ++value) target.call(value, 1min, [](const result<int>&) {});
  EXPECT_EQ(scheduler().run(), 1U);
  EXPECT_EQ(handled_.size(), 8U);
}

TEST_F(call_path, calls_and_callbacks_keep_their_order_and_all_are_counted) {
  const auto target = add_quick();
  const std::stop_source never;
  const int_service cancellable = target.with_attributes({.cancel = never.get_token()});
  rng random(1);
  std::vector<int> sent(5000);
  std::iota(sent.begin(), sent.end(), 0);
  std::vector<int> responses;
  for (const int value : sent) {
    (random.chance(0.05) ? cancellable : target).call(value, 1min, [&](result<int> response) {
      responses.push_back(*response);
    });
    if (random.chance(0.03)) scheduler().try_run_once();
  }
  settle();
  EXPECT_EQ(handled_, sent);
  EXPECT_EQ(responses, sent);
  EXPECT_EQ(jobs("answered"), warm_up_calls + 5000);
  EXPECT_EQ(requests_total("a", "good"), warm_up_calls + 5000);
}

TEST_F(call_path, the_crash_of_a_quick_worker_counts_as_an_attempt) {
  EXPECT_EQ(*send(add_quick({.retries = {.attempts = 1}}), throwing), "poisoned: thrown");
  EXPECT_EQ(handled_, std::vector{throwing});
  EXPECT_EQ(jobs("poisoned"), 1);
}

TEST_F(call_path, a_late_result_of_a_quick_worker_is_no_success) {
  EXPECT_TRUE(contains(*send(add_quick(), slow, 1s), "deadline_exceeded"));
  EXPECT_EQ(jobs("expired"), 1);
}

TEST_F(call_path, errors_of_a_quick_worker_open_the_breaker_at_its_threshold) {
  const auto target = add_quick();
  for (int count = 0; count < 50; ++count) ASSERT_EQ(*send(target, failing), "internal: failed");
  EXPECT_TRUE(contains(*send(target, 0), "circuit breaker"));
}

TEST_F(call_path, a_running_call_counts_as_in_flight) {
  const std::string gauge = "troupe_router_in_flight{router=\"services/a\"}";
  const auto target =
      services_.add_function("a", [&](const int&) { return static_cast<int>(metric(gauge)); });
  for (int count = 0; count < 40; ++count) ASSERT_EQ(*send(target, 0), "1");
  EXPECT_EQ(metric(gauge), 0);
}

TEST_F(call_path, no_call_overtakes_the_report_that_opens_the_breaker) {
  const auto target = add_quick();
  std::function<void(result<int>)> call_again = [&](const result<int>& response) {
    if (response.error().code == errc::internal) target.call(failing, 1s, call_again);
  };
  target.call(failing, 1s, call_again);
  settle();
  EXPECT_EQ(handled_.size(), 50U);
}

TEST_F(call_path, a_cache_that_is_killed_keeps_its_responses_and_frees_the_calls_that_wait) {
  const auto target = add_holding("a", {.cache = {.time_to_live = 1h}});
  send(target, 1);
  respond(0, 10);
  send(target, 2);
  const auto follower = send(target, 2);
  ASSERT_EQ(handled_, (std::vector{1, 2}));
  pause_after_kill("a/policies/cache");
  respond(2, 20);
  EXPECT_EQ((texts{*follower, *send(target, 1)}), (texts{"20", "10"}));
  EXPECT_EQ(starts_of("a/router"), 1U);
}

TEST_F(call_path, each_call_has_one_response_whatever_is_killed_at_any_step) {
  const auto target = add_quick({.workers = 2});
  const texts victims{"a/router", "a/policies/breaker", "a/workers/worker-1", "a/workers/worker-2"};
  rng random(1);
  std::vector<int> responses(20'000);
  for (int& count : responses) {
    target.call(random.chance(0.003) ? throwing : 0, 1s, [&](const result<int>&) { ++count; });
    while (random.chance(0.3)) host_->advance(now() + 1s);
    if (!random.chance(0.002)) continue;
    if (const auto victim = actor_at(victims.at(random.below(victims.size()))))
      caf::anon_send_exit(victim, caf::exit_reason::kill);
  }
  wait(2s);
  EXPECT_EQ(std::ranges::count(responses, 1), 20'000);
  EXPECT_GT(jobs("answered"), 10'000);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(call_path, after_an_exception_the_other_coroutines_finish_and_new_calls_get_a_new_worker) {
  const auto target = add_sleeping({.retries = {.attempts = 1}});
  const auto open = send(target, 50);
  EXPECT_EQ(*send(target, throwing), "poisoned: thrown");
  const auto next = send(target, 1);
  wait(49ms);
  EXPECT_EQ(handled_, (std::vector{50, throwing, 1}));
  EXPECT_EQ((texts{*open, *next}), (texts{"open", "1"}));
  wait(5ms);
  EXPECT_EQ((texts{*open, *next}), (texts{"50", "1"}));
  EXPECT_EQ(starts_of("a/workers/worker-1"), 2U);
}

TEST_F(call_path, after_an_exception_the_coroutines_of_a_worker_with_an_heir_have_the_hang_time) {
  const auto target = add_sleeping({.retries = {.attempts = 1}, .hang_time = 2s}, true);
  const auto open = send(target, 30'000);
  send(target, throwing);
  wait(1999ms);
  EXPECT_EQ(*open, "open");
  wait(1ms);
  EXPECT_EQ(*open, "unavailable: the worker ended before it responded");
}

}  // namespace
}  // namespace troupe::test
