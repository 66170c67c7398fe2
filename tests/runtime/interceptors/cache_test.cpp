// The cache and the fallbacks of a service, in virtual time.

#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

struct basket {
  std::string item;
  int request_number = 0;
};

std::string cache_key(const basket& request) {
  if (request.item.empty()) throw std::runtime_error("empty basket");
  return request.item;
}

struct unrecognisable {};

class cached_service : public virtual_node {
 protected:
  int_service add_cached(service_cache rules = {.time_to_live = 10s}) {
    return add_holding("a", {.cache = rules});
  }
  /// Sends a request that must reach a worker, and lets that respond.
  std::string compute(const int_service& target, int request, result<int> response) {
    const std::size_t index = held_.size();
    const auto outcome = send(target, request);
    respond(index, std::move(response));
    return *outcome;
  }
  double count_of(const std::string& family, const std::string& source) {
    return metric("troupe_service_" + family + R"(_total{service="services/a",source=")" + source +
                  "\"}");
  }

  error down_{errc::unavailable, "down"};
};

TEST_F(cached_service, a_response_answers_equal_requests_for_its_time_to_live) {
  const auto target = add_cached();
  compute(target, 1, 10);
  advance(10s - 1ns);
  EXPECT_EQ(*send(target, 1), "10");
  EXPECT_EQ(*send(target, 2), "open");
  advance(1ns);
  EXPECT_EQ(compute(target, 1, 11), "11");
  EXPECT_EQ(count_of("cache_responses", "memory"), 1);
  EXPECT_EQ(count_of("cache_responses", "worker"), 2);
}

TEST_F(cached_service, the_least_recently_used_entry_makes_room) {
  const auto target = add_cached({.time_to_live = 10s, .max_entries = 2});
  compute(target, 1, 10);
  compute(target, 2, 20);
  send(target, 1);
  compute(target, 3, 30);
  EXPECT_EQ(*send(target, 1), "10");
  EXPECT_EQ(*send(target, 2), "open");
  EXPECT_EQ(metric(R"(troupe_service_cache_entries{service="services/a"})"), 2);
}

TEST_F(cached_service, responses_make_room_once_their_bytes_exceed_the_bound) {
  int runs = 0;
  const auto letters = services_.add_function(
      "a",
      [&runs](const int& size) { return ++runs, std::string(static_cast<std::size_t>(size), 'x'); },
      {.cache = {.time_to_live = 10s, .max_bytes = 100}});
  const auto is_kept = [&](int size) {
    const int before = runs;
    EXPECT_TRUE(letters.call(size, 1s));
    settle();
    return runs == before;
  };
  EXPECT_FALSE(is_kept(60) || is_kept(40));
  EXPECT_TRUE(is_kept(60) && is_kept(40));
  EXPECT_FALSE(is_kept(101) || is_kept(101)) << "it is larger than the cache";
  EXPECT_FALSE(is_kept(1));
  EXPECT_TRUE(is_kept(40));
  EXPECT_FALSE(is_kept(60));
}

/// Its handler takes the context, so its responses may depend on the caller.
class cache_of_callers : public cached_service {
 protected:
  void add_personal(const service_options& options) {
    target_ = services_.add_function(
        "a",
        [this](const int&, call_context&, const troupe::reply<int>& respond) {
          held_.push_back(respond);
        },
        options);
    settle();
  }
  int_service as(const std::string& caller, const std::string& routing_key = {}) const {
    return target_.with_attributes({.caller = caller, .routing_key = routing_key});
  }

  int_service target_;
};

TEST_F(cache_of_callers, a_response_serves_only_its_caller_and_routing_key) {
  add_personal({.cache = {.time_to_live = 10s}});
  compute(as("ann", "k"), 1, 10);
  EXPECT_EQ(*send(as("ann", "k"), 1), "10");
  for (const int_service& other : {as("ben", "k"), as("ann", "l"), as("ann"), as("annk"), target_})
    EXPECT_EQ(*send(other, 1), "open");
}

TEST_F(cache_of_callers, a_call_waits_only_for_an_equal_one_of_its_own_caller) {
  add_personal({.cache = {.time_to_live = 10s}});
  const auto first = send(as("ann"), 1);
  const auto second = send(as("ann"), 1);
  const auto other = send(as("ben"), 1);
  ASSERT_EQ(held_.size(), 2U);
  respond(0, 10);
  respond(1, 20);
  EXPECT_EQ((texts{*first, *second, *other}), (texts{"10", "10", "20"}));
}

TEST_F(cache_of_callers, a_stale_response_replaces_only_the_error_of_its_own_caller) {
  add_personal({.fallback = {.stale = 1min}});
  compute(as("ann"), 1, 10);
  EXPECT_EQ(compute(as("ben"), 1, down_), "unavailable: down");
  EXPECT_EQ(compute(as("ann"), 1, down_), "10");
}

TEST_F(cache_of_callers, an_invalidation_reaches_the_responses_and_the_work_of_all_callers) {
  add_personal({.cache = {.time_to_live = 10s}});
  compute(as("ann"), 1, 10);
  compute(as("ann"), 2, 20);
  compute(as("ben"), 1, 11);
  send(as("cy"), 1);
  EXPECT_EQ(target_.invalidate(1), error{});
  respond(3, 12);
  EXPECT_EQ(metric(R"(troupe_service_cache_entries{service="services/a"})"), 1);
  for (const char* caller : {"ann", "ben", "cy"}) EXPECT_EQ(*send(as(caller), 1), "open");
  EXPECT_EQ(*send(as("ann"), 2), "20");
}

TEST_F(cache_of_callers, a_shared_cache_serves_all_callers) {
  add_personal({.cache = {.time_to_live = 10s, .shared = true}});
  compute(as("ann", "k"), 1, 10);
  EXPECT_EQ(*send(as("ben"), 1), "10");
}

TEST_F(cache_of_callers, so_does_that_of_a_handler_that_cannot_learn_who_calls) {
  target_ = add_cached();
  compute(as("ann", "k"), 1, 10);
  EXPECT_EQ(*send(as("ben"), 1), "10");
}

TEST_F(cache_of_callers, a_coroutine_without_a_context_learns_of_its_caller_from_what_it_awaits) {
  const auto letters = services_.add_function("letters", [](const int&, call_context& context) {
    return static_cast<int>(context.attributes().caller.size());
  });
  target_ = services_.add_function(
      "a", [letters](const int& request) -> task<int> { co_return co_await letters.call(request); },
      {.cache = {.time_to_live = 10s}});
  settle();
  EXPECT_EQ(*send(as("ann"), 1), "3");
  EXPECT_EQ(*send(as("cy"), 1), "2");
}

TEST_F(cache_of_callers, the_response_of_an_interceptor_behind_the_cache_is_not_shared) {
  struct letter_counter : interceptor {
    interception before(intercepted_call& call) override {
      return interception::respond(static_cast<int>(call.attributes().caller.size()));
    }
  };
  target_ = add_holding("a", {.cache = {.time_to_live = 10s},
                              .interceptors = {interceptor_of<letter_counter>(
                                  "letters", interceptor_position::cache + 1)}});
  EXPECT_EQ(*send(as("ann"), 1), "3");
  EXPECT_EQ(*send(as("cy"), 1), "2");
}

TEST_F(cached_service, equal_calls_wait_for_the_first_and_the_next_leads_if_that_fails) {
  const auto target = add_cached();
  const auto first = send(target, 1);
  const auto hasty = send(target, 1, 1ms);
  const auto second = send(target, 1);
  const auto third = send(target, 1);
  advance(1ms);
  EXPECT_EQ(handled_.size(), 1U);
  respond(0, down_);
  EXPECT_EQ(*second, "open");
  respond(1, 10);
  EXPECT_EQ((texts{*first, *second, *third}), (texts{"unavailable: down", "10", "10"}));
  EXPECT_TRUE(hasty->starts_with("deadline_exceeded"));
  EXPECT_EQ(handled_.size(), 2U);
  EXPECT_EQ(count_of("cache_responses", "equal_call"), 1);
}

TEST_F(cached_service, an_invalidation_removes_one_response_or_all) {
  const auto target = add_cached();
  compute(target, 1, 10);
  compute(target, 2, 20);
  EXPECT_EQ(target.invalidate(1), error{});
  EXPECT_EQ(compute(target, 1, 11), "11");
  EXPECT_EQ(*send(target, 2), "20");
  EXPECT_EQ(target.invalidate_all(), error{});
  EXPECT_EQ(*send(target, 1), "open");
  EXPECT_EQ(*send(target, 2), "open");
  EXPECT_EQ(add_holding("b").invalidate_all().code, errc::bad_input);
}

TEST_F(cached_service, work_that_began_before_an_invalidation_answers_only_its_own_call) {
  const auto target = add_cached();
  for (const int request : {1, 2}) {
    const std::size_t first = held_.size();
    const auto early = send(target, request);
    const auto follower = send(target, request);
    EXPECT_EQ(request == 1 ? target.invalidate(1) : target.invalidate_all(), error{});
    const auto late = send(target, request);
    respond(first + 1, 11);
    respond(first, 10);
    EXPECT_EQ((texts{*early, *follower, *late, *send(target, request)}),
              (texts{"10", "11", "11", "11"}));
  }
}

TEST_F(cached_service, the_cache_outlives_its_router_and_its_flights_do_not) {
  const auto target = add_cached();
  compute(target, 1, 10);
  send(target, 2);
  send(target, 2);
  kill("a/router");
  EXPECT_EQ(*send(target, 1), "10");
  EXPECT_EQ(compute(target, 2, 20), "20");
}

TEST_F(cached_service, a_type_of_the_program_needs_a_function_cache_key) {
  const service_options options{.cache = {.time_to_live = 1s}};
  const auto target = services_.add_function(
      "a", [](const basket& request) { return request.request_number; }, options);
  EXPECT_EQ(describe(target.call({"tea", 1}, 1s)), "1");
  EXPECT_EQ(describe(target.call({"tea", 2}, 1s)), "1");
  EXPECT_EQ(describe(target.call({}, 1s)),
            "crashed: the interceptor 'cache' of services/a threw: empty basket");
  EXPECT_EQ(target.invalidate({}),
            (error{errc::crashed, "cache_key threw: [only for operators] empty basket"}));
  const auto add = [&] {
    services_.add_function("b", [](const unrecognisable&) { return 1; }, options);
  };
  EXPECT_TRUE(contains(thrown_by<std::invalid_argument>(add), "define `std::string cache_key("));
}

TEST_F(cached_service, a_stale_response_replaces_an_error_of_the_service_for_a_limited_time) {
  const auto target = add_holding("a", {.cache = {.time_to_live = 1s}, .fallback = {.stale = 9s}});
  compute(target, 1, 10);
  advance(10s - 1ns);
  EXPECT_EQ(compute(target, 1, down_), "10");
  EXPECT_EQ(compute(target, 1, error{errc::bad_input, "no"}), "bad_input: no");
  advance(1ns);
  EXPECT_EQ(compute(target, 1, down_), "unavailable: down");
  EXPECT_EQ(count_of("fallbacks", "stale"), 1);
  EXPECT_EQ(count_of("fallbacks", "none"), 1);
}

TEST_F(cached_service, without_a_time_to_live_each_call_is_executed_and_kept_for_a_fallback) {
  const auto target = add_holding("a", {.fallback = {.stale = 1min}});
  compute(target, 1, 10);
  const auto first = send(target, 1);
  const auto second = send(target, 1);
  respond(1, 11);
  respond(2, down_);
  EXPECT_EQ((texts{*first, *second}), (texts{"11", "11"}));
  EXPECT_EQ(target.invalidate(1), error{});
  EXPECT_EQ(compute(target, 1, down_), "unavailable: down");
}

TEST_F(cached_service, another_service_responds_in_time_if_the_first_hangs_crashes_or_is_gone) {
  services_.add_function("spare", [](const int& request) -> result<int> {
    if (request == 0) return error{errc::bad_input, "zero"};
    return 100;
  });
  const auto target = add_holding("a", {.fallback = {.service = "spare"}});
  const auto slow = send(target, 1, 50ms);
  const auto hasty = send(target, 1, 4ms);
  advance(2ms);
  EXPECT_EQ(*hasty, "100");
  advance(38ms - 1ns);
  EXPECT_EQ(*slow, "open");
  advance(1ms);
  EXPECT_EQ(*slow, "100");
  EXPECT_EQ(compute(target, 0, down_), "unavailable: down; its fallback failed, too: zero");
  EXPECT_EQ(describe(target.call(-1, 1s)), "100");
  services_.remove("a");
  EXPECT_EQ(describe(target.call(1, 1s)), "100");
  EXPECT_EQ(*send(target, 1), "100");
  EXPECT_EQ(count_of("fallbacks", "service"), 5);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(cached_service, a_fallback_must_exist_and_have_the_same_types) {
  services_.add_function("other", [](const int&) { return 1.5; });
  const auto problem_with = [this](const std::string& name) {
    return thrown_by<std::invalid_argument>(
        [&] { add_holding("a", {.fallback = {.service = name}}); });
  };
  EXPECT_TRUE(contains(problem_with("a"), "there is no service 'a' in services; add it first"));
  EXPECT_TRUE(contains(problem_with("other"), "'other' has other types"));
}

TEST_F(cached_service, a_fallback_reports_a_cache_key_that_throws) {
  const auto target =
      services_.add_function("a", [](const basket&) { return 1; }, {.fallback = {.stale = 1s}});
  EXPECT_EQ(describe(target.call({}, 1s)),
            "crashed: the interceptor 'cache' of services/a threw: empty basket; cache_key threw");
}

}  // namespace
}  // namespace troupe::test
