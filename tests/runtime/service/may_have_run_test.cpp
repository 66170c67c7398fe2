#include <troupe/support/text.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class a_failed_call : public virtual_node {
 protected:
  struct forwarding_gate : interceptor {
    interception before(intercepted_call& call) override {
      call.handle().resume(interception::reject({errc::unavailable, "the other side is lost"}));
      return interception::hold();
    }
  };
  struct replacing_gate : interceptor {
    interception after(const intercepted_call&, const call_response&) override {
      return interception::reject(nested_rejection());
    }
  };

  static error nested_rejection() { return int_service().call(1, 1s).error(); }

  /// The text is the code, and "not run" or "unknown".
  std::shared_ptr<std::string> verdict(const int_service& target, int value = 1) {
    auto outcome = std::make_shared<std::string>("open");
    target.call(value, 1s, [outcome](const result<int>& response) {
      const error problem = response ? error{} : response.error();
      *outcome = concat({to_string(problem.code), problem.may_have_run ? " unknown" : " not run"});
    });
    settle();
    return outcome;
  }
};

TEST_F(a_failed_call, has_not_run_if_its_client_rejects_it) {
  const int_service target = add_holding("a");
  const int_service invalid = target.with_attributes({.idempotency_key = std::string(257, 'k')});
  EXPECT_EQ(*verdict(invalid), "too_large not run");
  EXPECT_FALSE(invalid.call(1, 1s).error().may_have_run);
  EXPECT_FALSE(nested_rejection().may_have_run);
  services_.remove("a");
  EXPECT_EQ(*verdict(target), "unavailable not run");
}

TEST_F(a_failed_call, has_not_run_if_a_limit_or_the_breaker_rejects_it) {
  const int_service limited = add_holding("a", {.rate_limit = {.total = 1, .total_burst = 1}});
  const int_service full = add_holding("b", {.concurrent = 1, .waiting_limit = 1});
  for (const int_service& target : {limited, full, full}) ASSERT_EQ(*verdict(target), "open");
  EXPECT_EQ(*verdict(limited), "rate_limited not run");
  EXPECT_EQ(*verdict(full), "overloaded not run");
  const int_service failing =
      services_.add_function("c", [](const int&) -> result<int> { return nested_rejection(); });
  for (int count = 0; count < 20; ++count) ASSERT_EQ(*verdict(failing), "unavailable unknown");
  EXPECT_EQ(*verdict(failing), "unavailable not run");
}

TEST_F(a_failed_call, that_expires_or_loses_its_router_may_have_run_only_if_a_worker_had_it) {
  for (const std::string code : {"deadline_exceeded", "unavailable"}) {
    const int_service target =
        add_holding(code, {.concurrent = 1, .bulkhead = {.concurrent = 2, .waiting = 9}});
    const auto running = verdict(target, 1);
    const auto queued = verdict(target, 2);
    const auto held = verdict(target, 3);
    code == "unavailable" ? kill(code + "/router") : advance(2s);
    EXPECT_TRUE(running->ends_with(" unknown")) << *running;
    EXPECT_TRUE(queued->ends_with(" not run")) << *queued;
    EXPECT_TRUE(held->ends_with(" not run")) << *held;
  }
  advance(1min);
  EXPECT_EQ(handled_, (std::vector{1, 1}));
}

TEST_F(a_failed_call, that_is_cancelled_may_have_run_also_while_it_waits_for_a_second_attempt) {
  std::stop_source cancel;
  const int_service target = add_holding("a", {.idempotent = true, .restarts = {.pause = 5s}})
                                 .with_attributes({.cancel = cancel.get_token()});
  const auto crashed = verdict(target, -1);
  const auto queued = verdict(target);
  cancel.request_stop();
  settle();
  EXPECT_EQ(*crashed, "cancelled unknown");
  EXPECT_EQ(*queued, "cancelled not run");
  advance(1min);
  EXPECT_EQ(handled_, std::vector{-1});
}

TEST_F(a_failed_call, may_have_run_if_its_error_is_that_of_another_call) {
  const auto plain = [](const int&) -> result<int> { return nested_rejection(); };
  const auto coroutine = [](const int& value) -> task<int> {
    const int_service missing;
    co_return co_await missing.call(value);
  };
  const auto batch = [](const request_batch<int>& values) {
    return std::vector<result<int>>(values.size(), nested_rejection());
  };
  const auto echo = [](const int& value) { return value; };
  const std::vector<int_service> targets{
      add_bare_function(services_, "bare", plain), services_.add_function("coroutine", coroutine),
      services_.add_function("batch", batch, {.batch = {.max_size = 2}}),
      services_.add_function("after", echo,
                             {.interceptors = {interceptor_of<replacing_gate>("gate")}}),
      services_.add_function("held", echo,
                             {.interceptors = {interceptor_of<forwarding_gate>("gate")}})};
  for (const int_service& target : targets) {
    const auto outcome = verdict(target);
    advance(100ms);
    EXPECT_EQ(*outcome, "unavailable unknown") << &target - targets.data();
  }
}

TEST_F(a_failed_call, with_a_fallback_may_have_run_if_either_service_had_it) {
  add_holding("spare", {.bulkhead = {.concurrent = 1}});
  const int_service target =
      add_holding("a", {.bulkhead = {.concurrent = 1}, .fallback = {.service = "spare"}});
  const auto first = verdict(target);
  const auto second = verdict(target);
  EXPECT_EQ(*verdict(target), "overloaded not run");
  respond(0, nested_rejection());
  respond(1, nested_rejection());
  EXPECT_EQ(*first, "unavailable unknown");
  EXPECT_EQ(*second, "overloaded unknown");
}

}  // namespace
}  // namespace troupe::test
