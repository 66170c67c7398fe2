// The parts of a service that work without a node.

#include <gtest/gtest.h>

#include <cmath>
#include <thread>

#include "runtime/service/service_branch.hpp"
#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

TEST(service_options_check, accepts_the_edges_of_each_range) {
  const std::vector<service_options> allowed{
      {.workers = 10'000, .concurrent = 1, .waiting_limit = 0, .deadline = 1ns},
      {.workers = 1},
      {.objective = {.latency = 1ns, .target = 0.0001}},
      {.objective = {.target = 0.9999}},
      {.breaker = {.failure_threshold = 0, .slow_threshold = 1}},
      {.breaker = {.failure_threshold = 1, .slow_threshold = 0}},
      {.breaker = {.calls = 1, .minimum_calls = 1, .open_time = 1ns, .probes = 1}},
      {.retries = {.attempts = 1, .ratio = 0, .reserve = 0, .hedge_ratio = 1}},
      {.retries = {.ratio = 1}},
      {.restarts = {.max_restarts = 0, .period = 1ns, .pause = 0ns}}};
  for (std::size_t index = 0; index < allowed.size(); ++index) {
    EXPECT_EQ(check(allowed[index]).text, "") << index;
  }
}

TEST(service_options_check, names_the_option_that_is_beyond_its_range) {
  const std::map<std::string, std::vector<service_options>> rejected{
      {"workers: 1 to 10000", {{.workers = 0}, {.workers = 10'001}}},
      {"concurrent: at least 1", {{.concurrent = 0}}},
      {"deadline: more than 0", {{.deadline = 0ns}, {.deadline = -1ns}}},
      {"objective.latency: not negative", {{.objective = {.latency = -1ns}}}},
      {"objective.target: between 0 and 1",
       {{.objective = {.target = 0}},
        {.objective = {.target = 1}},
        {.objective = {.target = NAN}}}},
      {"breaker.failure_threshold and breaker.slow_threshold: 0 to 1",
       {{.breaker = {.failure_threshold = -0.01}},
        {.breaker = {.failure_threshold = 1.01}},
        {.breaker = {.slow_threshold = NAN}}}},
      {"breaker: calls, probes and open_time are above 0, minimum_calls is at most calls",
       {{.breaker = {.calls = 0, .minimum_calls = 0}},
        {.breaker = {.calls = 5, .minimum_calls = 6}},
        {.breaker = {.probes = 0}},
        {.breaker = {.open_time = 0ns}},
        {.breaker = {.slow_call = -1ns}}}},
      {"retries: attempts is at least 1, ratio and hedge_ratio are 0 to 1",
       {{.retries = {.attempts = 0}},
        {.retries = {.ratio = 1.01}},
        {.retries = {.hedge_ratio = -0.01}}}},
      {"restarts: period is above 0, pause is not negative",
       {{.restarts = {.period = 0ns}}, {.restarts = {.pause = -1ns}}}}};
  for (const auto& [text, cases] : rejected) {
    for (const auto& options : cases) EXPECT_EQ(check(options), (error{errc::bad_config, text}));
  }
}

class service_gate : public test::virtual_node {
 protected:
  void create(const service_options& options) {
    if (gate_ != nullptr) services_.remove("a");
    target_ = add_holding("a", {.breaker = options.breaker});
    services_.implementation()->visit_breakers([this](const auto&, auto& gate) { gate_ = &gate; });
    counts_.emplace("a", options.objective.latency, metrics_);
  }
  /// Returns the index of the request in `held_`, or the rejection.
  result<std::size_t> enter(duration max_time = 2h) {
    const auto outcome = std::make_shared<result<std::size_t>>(held_.size());
    target_.call(1, max_time, [outcome](const result<int>& response) {
      if (!response) *outcome = response.error();
    });
    settle();
    return *outcome;
  }
  void leave(std::size_t index, errc outcome, duration elapsed = 1ms) {
    advance(elapsed);
    respond(index, outcome == errc::none ? result<int>(1) : error{outcome, ""});
  }
  void call(errc outcome, duration elapsed = 1ms) {
    leave(*enter(), outcome, elapsed);
    counts_->count(outcome, elapsed);
  }
  breaker_status status() {
    gate_->refresh();
    settle();
    return gate_->status();
  }
  breaker_state state() { return status().view.state; }

  /// The totals of good, late and failed requests, and the number of measured times.
  using totals = std::array<double, 4>;
  totals read_totals() {
    const auto page = metrics_.text();
    const auto value = [&](const std::string& series) {
      return std::stod(page.substr(page.find(series) + series.size()));
    };
    const auto requests = [&](const std::string& outcome) {
      return value("troupe_service_requests_total{outcome=\"" + outcome + "\",service=\"a\"} ");
    };
    return {requests("good"), requests("late"), requests("failed"),
            value("troupe_service_seconds_count{service=\"a\"} ")};
  }

  int_service target_;
  telemetry::metrics metrics_;
  breaker_gate* gate_ = nullptr;
  std::optional<service_metrics> counts_;
};

TEST_F(service_gate, errors_that_the_caller_caused_count_nowhere) {
  create({});
  for (const auto code :
       {errc::bad_input, errc::too_large, errc::cancelled, errc::rate_limited, errc::stopping}) {
    call(code);
  }
  EXPECT_EQ(read_totals(), (totals{0, 0, 0, 0}));
  EXPECT_EQ(status().calls, 0U);
}

TEST_F(service_gate, errors_of_the_service_count_for_the_metrics_and_for_the_breaker) {
  create({});
  for (const auto code : {errc::crashed, errc::poisoned, errc::deadline_exceeded, errc::unavailable,
                          errc::internal}) {
    call(code);
  }
  EXPECT_EQ(read_totals(), (totals{0, 0, 5, 5}));
  EXPECT_EQ(status().calls, 5U);
  EXPECT_EQ(status().failure_rate, 1);
}

TEST_F(service_gate, overload_counts_as_failed_but_not_for_the_breaker) {
  create({});
  call(errc::overloaded);
  counts_->count_rejection();
  EXPECT_EQ(read_totals(), (totals{0, 0, 2, 1}));
  EXPECT_EQ(status().calls, 0U);
}

TEST_F(service_gate, sends_that_succeed_do_not_hide_that_all_calls_are_rejected) {
  create({});
  const call_origin of_send{.source = call_origin::kind::send};
  const auto reject_five = [&](const call_origin& origin) {
    for (int rejected = 0; rejected < 5; ++rejected) {
      counts_->count_rejection(errc::none, origin);
      for (int sent = 0; sent < 50; ++sent) counts_->count(errc::none, 1us, of_send);
    }
  };
  reject_five(of_send);
  EXPECT_FALSE(counts_->failing_majority());
  reject_five({});
  EXPECT_EQ(counts_->failing_majority().value_or(recent_failures::summary()).failures, 5U);
}

TEST_F(service_gate, a_response_is_late_only_above_a_promised_latency) {
  create({});
  call(errc::none, 1h);
  EXPECT_EQ(read_totals(), (totals{1, 0, 0, 1}));
  create({.objective = {.latency = 1ns}});
  call(errc::none, 1ns);
  EXPECT_EQ(read_totals(), (totals{2, 0, 0, 2}));
  call(errc::none, 2ns);
  call(errc::internal, 2ns);
  EXPECT_EQ(read_totals(), (totals{2, 1, 1, 4}));
}

TEST_F(service_gate, the_breaker_opens_at_the_threshold_within_its_window) {
  create({.breaker = {.failure_threshold = 0.75, .calls = 4, .minimum_calls = 4}});
  for (int count = 0; count < 10; ++count) call(errc::none);
  call(errc::internal);
  call(errc::internal);
  EXPECT_EQ(state(), breaker_state::closed);
  call(errc::internal);
  EXPECT_EQ(log_->lines(), texts{"warn breaker_changed dependency=services/a from=closed to=open "
                                 "failure_rate=0.750000 slow_rate=0.000000"});
}

TEST_F(service_gate, slow_responses_open_the_breaker_at_their_own_threshold) {
  create({.breaker = {.slow_call = 1ns, .slow_threshold = 0.25, .calls = 4, .minimum_calls = 4}});
  for (int count = 0; count < 4; ++count) call(errc::none, 1ns);
  EXPECT_EQ(state(), breaker_state::closed);
  call(errc::none, 2ns);
  EXPECT_EQ(log_->lines(), texts{"warn breaker_changed dependency=services/a from=closed to=open "
                                 "failure_rate=0.000000 slow_rate=0.250000"});
}

TEST_F(service_gate, without_slow_call_no_response_is_slow) {
  create({.breaker = {.minimum_calls = 1}});
  call(errc::none, 1h);
  EXPECT_EQ(state(), breaker_state::closed);
  EXPECT_EQ(status().slow_rate, 0);
  EXPECT_GT(status().slow_threshold, 1);
}

TEST_F(service_gate, an_open_breaker_rejects_until_its_open_time_has_passed) {
  create({.breaker = {.minimum_calls = 1, .open_time = 7s}});
  call(errc::internal);
  advance(7s - 1ns);
  EXPECT_EQ(enter().error(),
            (error{errc::unavailable,
                   "the circuit breaker of the service 'services/a' is open, because many "
                   "of its latest requests failed or were slow",
                   1ns}));
  advance(1ns);
  EXPECT_TRUE(enter());
  EXPECT_TRUE(contains(log_->lines().back(), "from=open to=half_open"));
}

TEST_F(service_gate, the_configured_probes_close_the_breaker_and_an_ignored_one_is_granted_again) {
  create({.breaker = {.minimum_calls = 1, .probes = 2}});
  call(errc::internal);
  advance(1s);
  const auto first = *enter();
  const auto second = *enter();
  EXPECT_FALSE(enter());
  leave(second, errc::overloaded);
  call(errc::none);
  EXPECT_EQ(state(), breaker_state::half_open);
  leave(first, errc::none);
  EXPECT_TRUE(contains(log_->lines().back(), "from=half_open to=closed"));
}

TEST_F(service_gate, a_request_whose_deadline_has_passed_is_no_probe) {
  create({.breaker = {.minimum_calls = 1, .probes = 1}});
  call(errc::internal);
  advance(2s);
  EXPECT_FALSE(enter(-1ns));
  EXPECT_TRUE(enter());
}

struct crashes_on_13 {
  static std::uint64_t work_id(const int& value) { return static_cast<std::uint64_t>(value); }
  int operator()(const int& value) const {
    if (value == 13) throw std::runtime_error("unlucky");
    return value;
  }
};

TEST_F(service_gate, a_request_whose_work_is_quarantined_is_no_probe) {
  const int_service picky = services_.add<crashes_on_13>(
      "picky", {.breaker = {.minimum_calls = 2, .open_time = 10s, .probes = 1}});
  settle();
  const auto outcome_of = [&](int value) {
    const auto outcome = send(picky, value);
    advance(1s);
    return *outcome;
  };
  EXPECT_TRUE(contains(outcome_of(13), "poisoned"));
  EXPECT_TRUE(contains(outcome_of(13), "poisoned"));
  EXPECT_TRUE(contains(outcome_of(7), "circuit breaker"));
  advance(10s);
  EXPECT_EQ(outcome_of(13), "poisoned: the same input killed its workers before");
  EXPECT_EQ(outcome_of(7), "7");
}

TEST_F(service_gate, an_error_that_a_worker_sends_later_keeps_its_retry_after) {
  create({});
  duration retry_after{0};
  target_.call(1, 1min,
               [&](const result<int>& response) { retry_after = response.error().retry_after; });
  settle();
  respond(0, error{errc::overloaded, "later", 5s});
  EXPECT_EQ(retry_after, 5s);
}

TEST_F(service_gate, keeps_its_state_and_the_open_calls_when_its_actor_is_killed) {
  create({.breaker = {.minimum_calls = 2}});
  call(errc::internal);
  const std::size_t open = *enter();
  pause_after_kill("a/policies/breaker");
  leave(open, errc::internal);
  EXPECT_FALSE(enter());
  EXPECT_EQ(starts_of("a/router"), 1U);
}

TEST_F(service_gate, lets_calls_pass_while_its_actor_does_not_respond) {
  unresponsive_ = {"services/a/policies/breaker"};
  create({.breaker = {.minimum_calls = 1}});
  call(errc::internal);
  ASSERT_TRUE(enter());
  advance(1s);
  EXPECT_EQ(held_.size(), 2U);
}

TEST_F(service_gate, orders_are_applied_and_logged) {
  create({});
  gate_->apply(breaker_order::force_open);
  EXPECT_FALSE(enter());
  gate_->apply(breaker_order::reset);
  EXPECT_TRUE(enter());
  const auto lines = log_->lines();
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_TRUE(contains(lines[0], "from=closed to=forced_open"));
  EXPECT_TRUE(contains(lines[1], "from=forced_open to=closed"));
}

TEST(open_request_counts, a_wait_fails_while_requests_are_open) {
  open_request_count count;
  EXPECT_TRUE(count.wait_for_none({}));
  count.add();
  count.add();
  count.remove();
  EXPECT_EQ(count.value(), 1U);
  EXPECT_FALSE(count.wait_for_none({}));
  count.remove();
  EXPECT_TRUE(count.wait_for_none({}));
}

// The rounds make it all but certain that the last response comes while the other thread waits.
TEST(open_request_counts, the_last_response_wakes_whoever_waits) {
  for (int round = 0; round < 20; ++round) {
    open_request_count count;
    count.add();
    const std::jthread responder([&] {
      std::this_thread::yield();
      count.remove();
    });
    const auto until = std::chrono::steady_clock::now() + 30s;
    ASSERT_TRUE(count.wait_for_none(until));
    ASSERT_TRUE(std::chrono::steady_clock::now() < until) << "only the time limit ended the wait";
  }
}

}  // namespace
}  // namespace troupe::detail
