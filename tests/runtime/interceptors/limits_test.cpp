// The rate limit, the admission and the bulkhead of a service, in virtual time.

#include "messages/failure_rules.hpp"
#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using limited_service = virtual_node;

TEST_F(limited_service, each_caller_has_its_own_rate_and_learns_when_to_come_back) {
  const auto target = add_holding("a", {.rate_limit = {.per_caller = 2}});
  const auto greedy = target.with_attributes({.caller = "greedy"});
  send(greedy, 1);
  send(greedy, 2);
  const error rejection = greedy.call(3, 1s).error();
  EXPECT_EQ(rejection.code, errc::rate_limited);
  EXPECT_EQ(rejection.cause, failure_cause::limit);
  EXPECT_EQ(rejection.retry_after, 500ms);
  send(target.with_attributes({.caller = "modest"}), 4);
  advance(500ms - 1ns);
  send(greedy, 5);
  advance(1ns);
  send(greedy, 6);
  EXPECT_EQ(handled_, (std::vector{1, 2, 4, 6}));
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(limited_service, the_total_rate_holds_for_callers_that_change_their_names) {
  const auto target = add_holding("a", {.rate_limit = {.total = 1, .total_burst = 2}});
  EXPECT_EQ(*send(target.with_attributes({.caller = "1"}), 1), "open");
  EXPECT_EQ(*send(target.with_attributes({.caller = "2"}), 1), "open");
  EXPECT_EQ(*send(target.with_attributes({.caller = "3"}), 1),
            "rate_limited: services/a gets more calls than it may (rate_limit.total)");
}

TEST_F(limited_service, a_bulkhead_lets_waiting_calls_in_as_others_end_and_rejects_the_rest) {
  const auto target = add_holding("a", {.bulkhead = {.concurrent = 1, .waiting = 2}});
  send(target, 1);
  const auto hasty = send(target, 2, 5ms);
  send(target, 3);
  EXPECT_EQ(*send(target, 4), "overloaded: services/a has as many open calls as it may (bulkhead)");
  advance(5ms);
  EXPECT_TRUE(hasty->starts_with("deadline_exceeded"));
  EXPECT_EQ(*send(target, 5), "open");
  EXPECT_EQ(handled_, std::vector{1});
  respond(0, 1);
  EXPECT_EQ(handled_, (std::vector{1, 3}));
  kill("a/router");
  send(target, 6);
  EXPECT_EQ(handled_.back(), 6) << "the calls of the router that ended have freed their slots";
}

TEST_F(limited_service, admission_serves_urgent_calls_first_and_sheds_background_calls_first) {
  const auto target = add_holding(
      "a", {.admission = {.enabled = true, .min_running = 1, .max_running = 1, .waiting = 2}});
  send(target, 1);
  const auto background = send(target.with_attributes({.priority = call_priority::background}), 2);
  const auto normal = send(target, 3);
  send(target.with_attributes({.priority = call_priority::urgent}), 4);
  EXPECT_EQ(*background,
            "overloaded: services/a has more calls than it can serve in time (admission)");
  respond(0, 1);
  EXPECT_EQ(handled_, (std::vector{1, 4}));
  advance(99ms);
  EXPECT_EQ(*normal, "open");
  advance(4ms);
  EXPECT_TRUE(normal->starts_with("overloaded")) << *normal;
}

TEST_F(limited_service, admission_ranks_a_caller_above_its_share_last_within_its_priority) {
  const auto target =
      add_holding("a", {.admission = {.enabled = true, .min_running = 1, .max_running = 1}});
  const auto greedy = target.with_attributes({.caller = "greedy"});
  send(greedy, 1);
  send(target.with_attributes({.priority = call_priority::background}), 5);
  send(greedy, 3);
  send(greedy, 4);
  send(target.with_attributes({.caller = "modest"}), 2);
  for (std::size_t index = 0; index < 4; ++index) respond(index, 1);
  EXPECT_EQ(handled_, (std::vector{1, 2, 3, 4, 5}));
}

// The worker serves one call each millisecond, and gets ten.
TEST_F(limited_service, at_tenfold_overload_admission_keeps_the_goodput_and_wastes_no_work) {
  const auto target = add_holding("a", {.admission = {.enabled = true, .max_running = 20}});
  std::size_t good = 0;
  std::size_t served = 0;
  for (int millisecond = 0; millisecond < 1000; ++millisecond) {
    for (int count = 0; count < 10; ++count) {
      target.call(1, 200ms, [&good](const result<int>& response) { good += response ? 1U : 0U; });
    }
    advance(1ms);
    if (served < held_.size()) respond(served++, 1);
  }
  EXPECT_GE(good, 990U);
  EXPECT_EQ(good, served);
  EXPECT_GT(metric(R"(troupe_service_admission_limit{service="services/a"})"), 4);
  services_.remove("a");
}

TEST_F(limited_service, each_policy_is_one_key_of_the_configuration) {
  host_->node_parts.settings.services = {
      {"a", "rate_limit.per_caller", "1"}, {"b", "bulkhead.concurrent", "1"},
      {"c", "cache.time_to_live", "1m"},   {"d", "fallback.service", "c"},
      {"e", "admission.enabled", "true"},  {"f", "cache.time_to_live", "1m"},
      {"f", "cache.tier", "hybrid"},       {"g", "cache.tier", "disk"}};
  const auto second_call = [this](const int_service& target) {
    send(target, 1);
    return *send(target, 1);
  };
  EXPECT_TRUE(second_call(add_holding("a")).starts_with("rate_limited"));
  EXPECT_TRUE(second_call(add_holding("b")).starts_with("overloaded"));
  second_call(add_holding("c"));
  EXPECT_EQ(handled_.size(), 3U);
  respond(2, 7);
  const auto covered = send(add_holding("d"), 1);
  respond(3, error{errc::unavailable, "down"});
  EXPECT_EQ(*covered, "7");
  add_holding("e");
  EXPECT_EQ(metric(R"(troupe_service_admission_limit{service="services/e"})"), 4);
  EXPECT_TRUE(
      contains(thrown_by<std::invalid_argument>([&] { add_holding("f"); }), "cache.tier: Redis"));
  EXPECT_TRUE(
      contains(thrown_by<std::invalid_argument>([&] { add_holding("g"); }), "memory, redis"));
}

TEST_F(limited_service, options_that_cannot_hold_are_named) {
  const std::vector<std::pair<std::string, service_options>> cases{
      {"rate_limit:", {.rate_limit = {.max_callers = 0}}},
      {"rate_limit:", {.rate_limit = {.total = 1'000'000'001}}},
      {"admission: min_running", {.admission = {.min_running = 5, .max_running = 4}}},
      {"admission: target", {.admission = {.target = 101ms}}},
      {"bulkhead.waiting", {.bulkhead = {.waiting = 10'001}}},
      {"cache:", {.cache = {.time_to_live = duration::max()}}},
      {"cache:", {.cache = {.max_entries = 0}}},
      {"fallback:", {.fallback = {.reserve = -1ns}}}};
  for (const auto& each : cases) {
    EXPECT_TRUE(contains(thrown_by<std::invalid_argument>([&] { add_holding("a", each.second); }),
                         each.first));
  }
}

struct limited_countdown {
  void operator()(const int& depth, call_context& context,
                  const troupe::reply<int>& respond) const {
    if (depth == 0) return respond(7);
    self->call(depth - 1, context,
               [respond](result<int> response) { respond(std::move(response)); });
  }
  const service<int, int>* self;
};

TEST_F(limited_service, nested_calls_need_no_second_slot_of_the_admission_or_the_bulkhead) {
  int_service target;
  target =
      services_.add_workers("a", [&](worker_context&) { return limited_countdown{&target}; },
                            {.admission = {.enabled = true, .min_running = 1, .max_running = 1},
                             .bulkhead = {.concurrent = 1}});
  for (int count = 0; count < 2; ++count) EXPECT_EQ(*send(target, 3), "7");
}

}  // namespace
}  // namespace troupe::test
