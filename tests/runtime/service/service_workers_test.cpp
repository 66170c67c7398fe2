// How the workers of a service respond, expire and crash, in virtual time.

#include <troupe/actors.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using numbers = std::vector<int>;

const std::string expired = "deadline_exceeded: no answer before the deadline";

class service_workers : public virtual_node {
 protected:
  std::uint64_t held_by_worker(const std::string& path) {
    return held_counts(actor_at(path))["requests"];
  }
};

TEST_F(service_workers, each_incarnation_has_its_context_and_its_own_random_numbers) {
  host_->process_entropy = 0x5a5a;
  std::vector<worker_context> contexts;
  const auto random = services_.add_workers("a", [&](worker_context& context) {
    contexts.push_back(context);
    context.log.info("created");
    return [](const int&, call_context& call) { return call.random().below(1'000'000'000); };
  });
  const std::string path = "services/a/workers/worker-1";
  const auto seed = supervision::seed_for(1, path) ^ 0x5a5a;
  for (std::uint64_t incarnation = 1; incarnation <= 2; ++incarnation) {
    if (incarnation > 1) kill("a/workers/worker-1");
    ASSERT_EQ(contexts.size(), incarnation);
    EXPECT_EQ(contexts.back().path, path);
    EXPECT_EQ(contexts.back().incarnation, incarnation);
    EXPECT_EQ(contexts.back().seed, seed);
    EXPECT_EQ(*random.call(1, 1s), rng(seed + incarnation).below(1'000'000'000));
  }
  EXPECT_EQ(log_->lines(), texts(2, "info created"));
  EXPECT_FALSE(contexts.back().stop.stop_requested());
  services_.remove("a");
  EXPECT_TRUE(contexts.back().stop.stop_requested());
}

TEST_F(service_workers, a_handler_reaches_clock_log_cost_and_stop_token_of_its_node) {
  std::stop_token stop;
  std::string ids;
  const auto remaining = services_.add_function("a", [&](const int&, call_context& context) {
    context.simulated_cost(3ms);
    ids.append(" request=").append(std::to_string(context.id().value));
    ids.append(" trace=").append(to_string(context.trace()));
    context.log().info("handled");
    stop = context.stop();
    return context.remaining();
  });
  EXPECT_EQ(*remaining.call(1, 7s), 7s);
  EXPECT_EQ(host_->total_cost, 3ms);
  EXPECT_EQ(log_->lines(), texts{"info handled" + ids});
  services_.remove("a");
  EXPECT_TRUE(stop.stop_requested());
}

TEST_F(service_workers, a_request_is_not_begun_at_its_deadline) {
  const auto direct = add_bare("a");
  EXPECT_EQ(*send(direct, 1, 0ns),
            "deadline_exceeded: the deadline had passed when the worker was free");
  EXPECT_EQ(*send(direct, 2, 1ns), "open");
  EXPECT_EQ(handled_, numbers{2});
}

TEST_F(service_workers, each_held_request_expires_at_its_own_deadline) {
  const auto direct = add_bare("a");
  const auto second = send(direct, 2, 2s);
  const auto first = send(direct, 1, 1s);
  const auto third = send(direct, 3, 3s);
  for (const auto& outcome : {first, second, third}) {
    advance(1s - 1ns);
    EXPECT_EQ(*outcome, "open");
    advance(1ns);
    EXPECT_EQ(*outcome, expired);
  }
  EXPECT_EQ(held_by_worker("a"), 0U);
  respond(0, 2);
  EXPECT_EQ(*second, expired);
  EXPECT_EQ(starts_of("a"), 1U);
  EXPECT_TRUE(scheduler().clock().schedule().empty());
}

TEST_F(service_workers, a_worker_looks_for_expired_requests_after_a_millisecond_at_the_earliest) {
  const auto outcome = send(add_bare("a"), 1, 1us);
  advance(1ms - 1ns);
  EXPECT_EQ(*outcome, "open");
  advance(1ns);
  EXPECT_EQ(*outcome, expired);
}

TEST_F(service_workers, only_the_first_response_to_a_request_counts) {
  const auto holding = add_holding("a");
  const auto first = send(holding, 1);
  const auto second = send(holding, 2);
  held_[0](10);
  respond(0, 11);
  EXPECT_EQ(*first, "10");
  EXPECT_EQ(*second, "open");
  held_.clear();
  settle();
  EXPECT_EQ(*second, "unavailable: the worker dropped the request without a response");
  EXPECT_EQ(handled_, (numbers{1, 2}));
}

TEST_F(service_workers, an_error_without_a_code_becomes_an_internal_error) {
  const std::string internal = "internal: the worker responded with an error without a code";
  const auto at_once =
      services_.add_function("at_once", [](const int&) -> result<int> { return error{}; });
  EXPECT_EQ(*send(at_once, 1), internal);
  const auto later = send(add_holding("later"), 1);
  respond(0, error{});
  EXPECT_EQ(*later, internal);
}

TEST_F(service_workers, the_error_of_a_worker_keeps_its_time_to_retry) {
  const error busy{errc::rate_limited, "slow down", 3s};
  const auto limited =
      services_.add_function("a", [busy](const int&) -> result<int> { return busy; });
  EXPECT_EQ(limited.call(1, 1s).error(), busy);
}

TEST_F(service_workers, a_begun_request_is_sent_again_after_another_one_crashed_the_worker) {
  const auto holding = add_holding("a", {.idempotent = true});
  const auto innocent = send(holding, 1);
  const auto guilty = send(holding, -1);
  advance(1s);
  EXPECT_EQ(*guilty, "poisoned: negative");
  EXPECT_EQ(std::ranges::count(handled_, -1), 2);
  respond(0, 10);
  EXPECT_EQ(*innocent, "open") << "this response is that of an ended incarnation";
  respond(held_.size() - 1, 11);
  EXPECT_EQ(*innocent, "11");
}

TEST_F(service_workers, with_one_attempt_no_begun_request_runs_twice) {
  const auto holding = add_holding("a", {.retries = {.attempts = 1}});
  const auto first = send(holding, 1);
  const auto second = send(holding, 2);
  const auto guilty = send(holding, -1);
  advance(1s);
  EXPECT_EQ(*guilty, "poisoned: negative");
  EXPECT_EQ(*first, "unavailable: the worker ended before it responded");
  EXPECT_EQ(*second, *first);
  EXPECT_EQ(handled_, (numbers{1, 2, -1}));
}

TEST_F(service_workers, a_poisoned_request_is_logged_with_its_id_after_the_configured_attempts) {
  const auto holding = add_holding("a", {.retries = {.attempts = 3}});
  holding.call(-1, now() + 1s, {request_id{42}, {}}, [](const result<int>&) {});
  advance(1s);
  EXPECT_EQ(handled_, numbers(3, -1));
  EXPECT_EQ(log_->lines(), texts{"warn request_poisoned worker=services/a/workers/worker-1 "
                                 "reason=negative deaths=3 request=42"});
}

TEST_F(service_workers, further_attempts_stay_within_the_reserve) {
  const auto holding =
      add_holding("a", {.idempotent = true, .retries = {.ratio = 0, .reserve = 1}});
  EXPECT_EQ(describe(holding.call(-1, 1s)), "poisoned: negative");
  EXPECT_EQ(describe(holding.call(-2, 1s)),
            "crashed: negative; as many jobs are tried again as may");
  EXPECT_EQ(handled_, (numbers{-1, -1, -2}));
}

TEST_F(service_workers, further_attempts_stay_within_the_ratio) {
  const auto holding =
      add_holding("a", {.idempotent = true, .retries = {.ratio = 0.5, .reserve = 0}});
  for (const int value : {-1, -2, -3, -4}) EXPECT_FALSE(holding.call(value, 1s));
  EXPECT_EQ(handled_, (numbers{-1, -2, -2, -3, -4, -4}));
}

TEST_F(service_workers, a_callback_that_throws_after_the_response_blames_no_other_request) {
  const auto inner = add_holding("inner");
  const auto outer = services_.add_function(
      "outer",
      [&](const int& value, call_context& context, const troupe::reply<int>& done) {
        inner.call(value, context,
                   [done](const result<int>&) { throw std::runtime_error("late"); });
        if (value == 1) done(1);
      },
      {.retries = {.attempts = 1}});
  EXPECT_EQ(*send(outer, 1), "1");
  const auto innocent = send(outer, 2);
  respond(0, 0);
  EXPECT_EQ(*innocent, "unavailable: the worker ended before it responded");
  EXPECT_EQ(starts_of("outer/workers/worker-1"), 2U);
  respond(1, 0);
  EXPECT_EQ(starts_of("outer/workers/worker-1"), 2U) << "callbacks end with their incarnation";
}

struct recognizing {
  static std::uint64_t work_id(const int& value) { return static_cast<std::uint64_t>(value); }
  int operator()(const int& value) const {
    if (value >= 13) throw std::runtime_error("unlucky");
    return value;
  }
};

const std::string quarantined = "poisoned: the same input killed its workers before";

TEST_F(service_workers, poisonous_work_is_rejected_for_five_minutes) {
  const auto picky = services_.add<recognizing>("a", {.retries = {.attempts = 1}});
  for (int count = 0; count < 2; ++count) EXPECT_EQ(*send(picky, 13), "poisoned: unlucky");
  advance(5min - 1ns);
  EXPECT_EQ(*send(picky, 13), quarantined);
  EXPECT_EQ(requests_total("a", "failed"), 3);
  EXPECT_EQ(*send(picky, 14), "poisoned: unlucky");
  advance(1ns);
  EXPECT_EQ(*send(picky, 13), "poisoned: unlucky");
}

TEST_F(service_workers, work_without_an_id_is_never_quarantined) {
  const auto holding = add_holding("a", {.retries = {.attempts = 1}});
  for (int count = 0; count < 4; ++count) EXPECT_EQ(*send(holding, -1), "poisoned: negative");
}

TEST_F(service_workers, requests_that_the_router_rejects_use_up_no_probe_of_the_breaker) {
  const auto picky = services_.add<recognizing>(
      "a", {.breaker = {.minimum_calls = 2, .probes = 1}, .retries = {.attempts = 1}});
  for (int count = 0; count < 2; ++count) send(picky, 13);
  EXPECT_TRUE(send(picky, 7)->starts_with("unavailable: the circuit breaker"));
  advance(1s);
  for (int count = 0; count < 3; ++count) EXPECT_EQ(*send(picky, 13), quarantined);
  EXPECT_EQ(*send(picky, 7), "7");
  EXPECT_EQ(*send(picky, 8), "8");
}

TEST_F(service_workers, the_breaker_stays_open_over_a_restart_of_the_router) {
  const auto holding = add_holding("a", {.breaker = {.minimum_calls = 1, .open_time = 1min}});
  send(holding, 1);
  respond(0, error{errc::internal, "broken"});
  kill("a/router");
  EXPECT_TRUE(send(holding, 2)->starts_with("unavailable: the circuit breaker"));
}

TEST_F(service_workers, only_services_with_a_hedge_ratio_send_a_slow_request_twice) {
  const auto attempts_with = [this](const std::string& name, double hedge_ratio) {
    const auto holding = add_holding(name, {.workers = 2,
                                            .blocking = true,
                                            .idempotent = true,
                                            .retries = {.hedge_ratio = hedge_ratio}});
    for (int count = 0; count < 40; ++count) {
      send(holding, 0);
      respond(held_.size() - 1, 0);
    }
    handled_.clear();
    send(holding, 1);
    advance(10ms);
    return handled_.size();
  };
  EXPECT_EQ(attempts_with("hedged", 0.1), 2U);
  EXPECT_EQ(attempts_with("rarely", 0.01), 1U);
  EXPECT_EQ(attempts_with("never", 0), 1U);
}

using broken_lanes = virtual_node;

TEST_F(broken_lanes, give_their_keys_to_the_others_with_their_state) {
  struct adder {
    int sum = 0;
    int operator()(const int& value) { return sum += value; }
  };
  const auto keys = services_.add_keyed<adder>("a", {.service = {.workers = 2}});
  settle();
  const int_service key = keys.for_key("k").as_service();
  EXPECT_EQ(*send(key, 1), "1");
  int sum = 1;
  for (const char* lane : {"a/workers/worker-1", "a/workers/worker-2"}) {
    caf::anon_send_exit(actor_at(lane), caf::exit_reason::kill);
    EXPECT_EQ(*send(key, 1), std::to_string(++sum));
    advance(1s);
    EXPECT_EQ(starts_of(lane), 2U);
  }
}

}  // namespace
}  // namespace troupe::test
