// The limits of a service and what its callers get, in virtual time.

#include <troupe/blocking_pool.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using numbers = std::vector<int>;

const auto identity = [](const int& value) { return value; };
const std::string full = "overloaded: as many requests wait for a worker as may (waiting_limit)";
const std::string stopping = "stopping: the node is stopping";

class service_limits : public virtual_node {};

TEST_F(service_limits, a_service_takes_what_its_workers_hold_and_what_may_wait) {
  const auto narrow = add_holding("a", {.workers = 2, .concurrent = 3, .waiting_limit = 4});
  for (int value = 0; value < 10; ++value) EXPECT_EQ(*send(narrow, value), "open");
  EXPECT_EQ(handled_, (numbers{0, 1, 2, 3, 4, 5}));
  EXPECT_EQ(open_in_node(), 10U);
  const auto rejected = narrow.call(10, 1s);
  EXPECT_EQ(describe(rejected), full);
  EXPECT_EQ(rejected.error().retry_after, 100ms);
  EXPECT_EQ(requests_total("a", "failed"), 1);
  EXPECT_EQ(open_in_node(), 10U);
  respond(0, 0);
  EXPECT_EQ(handled_.back(), 6);
  EXPECT_EQ(*send(narrow, 11), "open");
  EXPECT_EQ(*send(narrow, 12), full);
}

TEST_F(service_limits, a_blocking_worker_gets_one_request_at_a_time) {
  const auto narrow = add_holding("a", {.workers = 2, .blocking = true, .waiting_limit = 1});
  for (int value = 0; value < 3; ++value) EXPECT_EQ(*send(narrow, value), "open");
  EXPECT_EQ(handled_, (numbers{0, 1}));
  EXPECT_EQ(*send(narrow, 3), full);
}

TEST_F(service_limits, while_the_workers_restart_only_the_waiting_limit_counts) {
  const auto narrow = add_holding("a", {.waiting_limit = 2, .restarts = {.pause = 1s}});
  kill("a/workers/worker-1");
  EXPECT_EQ(*send(narrow, 1), "open");
  EXPECT_EQ(*send(narrow, 2), "open");
  const auto rejected = narrow.call(3, 1s);
  EXPECT_EQ(describe(rejected),
            "overloaded: as many jobs wait for a worker as may (waiting_limit)");
  EXPECT_EQ(rejected.error().retry_after, 100ms);
  EXPECT_EQ(requests_total("a", "failed"), 1);
  advance(1200ms);
  EXPECT_EQ(handled_, (numbers{1, 2}));
}

TEST_F(service_limits, a_callback_finds_its_slot_free_while_the_node_still_waits_for_it) {
  const auto narrow = add_holding("a", {.concurrent = 1, .waiting_limit = 0});
  std::uint64_t open_in_callback = 0;
  narrow.call(1, 1s, [&](const result<int>&) {
    open_in_callback = open_in_node();
    narrow.call(2, 1s, [](const result<int>&) {});
  });
  settle();
  respond(0, 1);
  EXPECT_EQ(open_in_callback, 1U);
  EXPECT_EQ(handled_, (numbers{1, 2}));
  respond(1, 2);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(service_limits, a_request_whose_work_id_throws_takes_no_slot) {
  struct picky {
    static std::uint64_t work_id(const int& value) {
      if (value == 13) throw std::runtime_error("unlucky");
      return 1;
    }
    int operator()(const int& value) const { return value; }
  };
  const auto narrow = services_.add<picky>("a", {.concurrent = 1, .waiting_limit = 0});
  settle();
  EXPECT_EQ(*send(narrow, 13), "crashed: work_id threw: unlucky");
  EXPECT_EQ(open_in_node(), 0U);
  EXPECT_EQ(*send(narrow, 7), "7");
}

TEST_F(service_limits, every_kind_of_end_gives_the_slot_back) {
  const auto narrow = add_holding("a", {.concurrent = 1, .waiting_limit = 0});
  const std::vector<std::function<void()>> ends{
      [&] { held_.back()(1); }, [&] { held_.back()(error{errc::internal, "broken"}); },
      [&] { held_.clear(); }, [&] { advance(1s); }, [&] { kill("a/router"); }};
  for (const auto& end : ends) {
    const auto outcome = send(narrow, 1, 1s);
    ASSERT_EQ(*outcome, "open");
    end();
    settle();
    EXPECT_NE(*outcome, "open");
    EXPECT_EQ(open_in_node(), 0U) << *outcome;
  }
  EXPECT_EQ(*send(narrow, 1), "open");
}

class service_callers : public virtual_node {};

TEST_F(service_callers, a_callback_that_throws_is_logged_and_harms_nobody) {
  const auto echo = services_.add_function("a", identity);
  const auto fail = [](const result<int>&) { throw std::runtime_error("oops"); };
  echo.call(1, 1s, fail);
  settle();
  EXPECT_EQ(starts_of("a/router"), 1U);
  EXPECT_EQ(open_in_node(), 0U);
  services_.remove("a");
  echo.call(1, 1s, fail);
  EXPECT_EQ(log_->lines(), texts(2, "error callback_threw reason=oops"));
  EXPECT_NE(*send(echo, 1), "open");
}

TEST_F(service_callers, rejections_that_callbacks_cause_are_delivered_in_turn_and_not_nested) {
  const auto removed = services_.add_function("a", identity);
  services_.remove("a");
  texts events;
  std::function<void(const std::string&)> call = [&](const std::string& name) {
    removed.call(1, 1s, [&, name](const result<int>&) {
      events.push_back("begin " + name);
      if (name == "first") {
        call("second");
        call("third");
      }
      events.push_back("end " + name);
    });
  };
  call("first");
  EXPECT_EQ(events, (texts{"begin first", "end first", "begin second", "end second", "begin third",
                           "end third"}));
}

TEST_F(service_callers, the_callback_of_a_rejection_may_wait_for_another_service) {
  const auto fallback = services_.add_function("fallback", identity);
  const auto removed = services_.add_function("a", identity);
  services_.remove("a");
  texts events;
  removed.call(1, 1s, [&](const result<int>&) {
    events.push_back(describe(fallback.call(7, 1s)));
    removed.call(1, 1s, [&](const result<int>&) { events.emplace_back("second rejection"); });
    events.emplace_back("end");
  });
  EXPECT_EQ(events, (texts{"7", "end", "second rejection"}));
}

TEST_F(service_callers, a_call_of_a_removed_service_names_it_and_counts_as_failed) {
  const auto removed = services_.add_function("a", identity);
  services_.remove("a");
  const std::string gone = "unavailable: the service 'services/a' does not run";
  EXPECT_EQ(describe(removed.call(1, 1s)), gone);
  EXPECT_EQ(*send(removed, 1), gone);
  EXPECT_EQ(requests_total("a", "failed"), 2);
}

TEST_F(service_callers, a_blocking_call_gives_up_half_a_second_after_its_deadline) {
  unresponsive_ = {"services/a/router"};
  const auto stuck = services_.add_function("a", identity);
  const auto begin = now();
  EXPECT_EQ(describe(stuck.call(1, 1s)),
            "deadline_exceeded: no response before the deadline: the node is stuck");
  EXPECT_EQ(now() - begin, 1500ms);
}

TEST_F(service_callers, a_thread_that_must_not_block_sends_no_blocking_call) {
  const auto holding = add_holding("a");
  host_->blocking_error = {errc::bad_input, "shared thread"};
  EXPECT_EQ(describe(holding.call(1, 1s)), "bad_input: shared thread");
  EXPECT_EQ(*send(holding, 2), "open");
  EXPECT_EQ(handled_, numbers{2});
}

TEST_F(service_callers, a_draining_node_takes_only_calls_that_belong_to_an_accepted_request) {
  const auto echo = services_.add_function("a", identity);
  const auto send_nested = [&] {
    std::string outcome;
    echo.call(7, now() + 1s, {request_id{5}, {}},
              [&](const result<int>& response) { outcome = describe(response); });
    settle();
    return outcome;
  };
  host_->lifecycle.begin_stop();
  EXPECT_EQ(*send(echo, 7), stopping);
  EXPECT_EQ(send_nested(), "7");
  host_->lifecycle.close();
  EXPECT_EQ(send_nested(), stopping);
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(service_callers, a_blocking_pool_takes_work_while_the_node_drains) {
  const blocking_pool pool(services_, "pool", 1);
  host_->lifecycle.begin_stop();
  std::string outcome;
  pool.run<int>(
      1s, [] { return 7; }, [&](const result<int>& response) { outcome = describe(response); });
  settle();
  EXPECT_EQ(outcome, "7");
}

TEST_F(service_callers, a_rejection_in_front_of_the_service_counts_while_the_node_is_ready) {
  const auto routed = add_holding("a");
  add_bare("direct").client()->count_rejection();
  routed.client()->count_rejection();
  EXPECT_EQ(requests_total("a", "failed"), 1);
  host_->lifecycle.begin_stop();
  routed.client()->count_rejection();
  EXPECT_EQ(requests_total("a", "failed"), 1);
}

TEST_F(service_callers, responses_are_counted_as_good_late_or_failed_from_their_arrival) {
  const auto timed = add_holding("a", {.concurrent = 1, .objective = {.latency = 250ms}});
  for (int value = 0; value < 3; ++value) send(timed, value);
  advance(250ms);
  respond(0, 0);
  advance(250ms);
  respond(1, 1);
  respond(2, error{errc::internal, "broken"});
  for (const auto* outcome : {"good", "late", "failed"}) {
    EXPECT_EQ(requests_total("a", outcome), 1) << outcome;
  }
  EXPECT_EQ(metric("troupe_service_seconds_sum{service=\"services/a\"}"), 1.25);
}

TEST_F(service_callers, less_than_half_of_the_promised_latency_is_the_callers_risk) {
  const auto holding =
      add_holding("a", {.objective = {.latency = 20ms}, .breaker = {.minimum_calls = 1}});
  const auto hasty = send(holding, 1, 10ms - 1ns);
  advance(1s);
  EXPECT_TRUE(hasty->starts_with("deadline_exceeded")) << *hasty;
  EXPECT_EQ(requests_total("a", "failed"), 0);
  EXPECT_EQ(*send(holding, 2, 10ms), "open");
  advance(100ms);
  EXPECT_EQ(requests_total("a", "failed"), 1);
  EXPECT_TRUE(send(holding, 3)->starts_with("unavailable: the circuit breaker"));
}

}  // namespace
}  // namespace troupe::test
