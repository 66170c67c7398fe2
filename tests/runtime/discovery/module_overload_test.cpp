// How the discovery module limits the rate of requests, and when it reports overload.

#include "tests/runtime/discovery/observed_module.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

const std::string ingress = "gateway/entrance";

using rate_limits = observed_module;

TEST_F(rate_limits, only_the_total_limit_counts_against_the_node) {
  settings.rate_limit = {.per_client = 1, .client_burst = 1, .total = 2, .total_burst = 2};
  start();
  const auto discover_as = [&](std::uint64_t client) {
    auto request = request_with(client);
    request.client = {client};
    return discover(request);
  };
  discover_as(1);
  EXPECT_EQ(summary(discover_as(1)), "rate_limited: this client asks more often than it may");
  discover_as(2);
  advance(200ms);  // The ingress becomes idle.
  const auto rejected = discover_as(3);
  EXPECT_EQ(summary(rejected), "overloaded: all clients together ask more often than they may");
  EXPECT_EQ(rejected->at(0).error().retry_after, 300ms);
  EXPECT_EQ(counted(),
            (outcome_counts{
                {"whole", 2}, {"rate_limited", 1}, {"failed", 1}, {"in time", 2}, {"missed", 1}}));
}

TEST_F(rate_limits, a_restart_of_the_ingress_gives_no_new_burst) {
  settings.rate_limit = {.per_client = 1, .client_burst = 1};
  start();
  discover(1);
  kill(ingress);
  EXPECT_TRUE(summary(discover(1)).starts_with("rate_limited"));
}

TEST_F(rate_limits, reloaded_limits_survive_a_restart_and_a_reload_of_other_keys) {
  start();
  discover(1);
  settings.rate_limit = {.per_client = 1, .client_burst = 1};
  module->reload(settings);
  EXPECT_EQ(summary(discover(1)), "cached");
  kill(ingress);
  settings.discovery.deadline = 7s;
  module->reload(settings);
  EXPECT_TRUE(summary(discover(1)).starts_with("rate_limited"));
  EXPECT_EQ(module->local_backend().settings()->discovery.deadline, 7s);
}

TEST_F(rate_limits, limits_that_a_reload_has_lifted_do_not_return_with_a_restart) {
  settings.rate_limit = {.per_client = 1, .client_burst = 1};
  start();
  module->reload({});
  kill(ingress);
  EXPECT_EQ(summary(discover(1)), "whole");
  EXPECT_EQ(summary(discover(2)), "whole");
  discover(2);
  EXPECT_EQ(metric("troupe_front_answers_total"), 1);
}

/// A node is overloaded if it rejects a tenth of at least 20 requests.
class overload : public observed_module {
 protected:
  overload() {
    parts.load_changed = [this](bool overloaded) { changes.push_back(overloaded); };
  }
  void serve(int requests) {
    for (int count = 0; count < requests; ++count) discover(1);
  }
  void reject_at_server(int requests) {
    for (int count = 0; count < requests; ++count) module->local_backend().count_rejection();
  }
  void reject_at_router(int requests) {
    router.holds = true;
    for (int count = 0; count < requests; ++count) {
      discover(2);
      fail(errc::overloaded);
    }
  }

  std::vector<bool> changes;
};

TEST_F(overload, two_rejections_of_twenty_requests_make_the_node_unready_for_five_seconds) {
  start();
  serve(18);
  reject_at_router(2);
  advance(100ms);
  EXPECT_EQ(readiness(), "overloaded: the node is overloaded");
  EXPECT_EQ(problems(),
            text_lines{"load: degraded, a tenth of the requests and more had to be refused"});
  advance(5s - 1ns);
  EXPECT_EQ(changes, std::vector{true});
  advance(1ns);
  EXPECT_EQ(changes, (std::vector{true, false}));
  EXPECT_EQ(readiness(), "ready");
}

TEST_F(overload, two_rejections_of_twenty_one_requests_are_none) {
  start();
  reject_at_router(2);
  advance(100ms);
  router.holds = false;
  serve(19);
  advance(1s);
  EXPECT_EQ(changes, std::vector{false});
}

TEST_F(overload, rejections_of_the_http_server_count_and_wake_an_idle_ingress) {
  start();
  advance(1s);
  reject_at_server(19);
  EXPECT_EQ(counted(), (outcome_counts{{"failed", 19}, {"missed", 19}}));
  EXPECT_EQ(readiness(), "ready");
  reject_at_server(1);
  advance(100ms);
  EXPECT_EQ(changes, (std::vector{false, true}));
}

TEST_F(overload, rejections_by_the_total_rate_limit_count) {
  settings.rate_limit = {.total = 1, .total_burst = 18};
  start();
  serve(20);
  advance(100ms);
  EXPECT_EQ(changes, std::vector{true});
}

TEST_F(overload, rejections_of_one_client_do_not_count) {
  settings.rate_limit = {.per_client = 1, .client_burst = 18};
  start();
  serve(40);
  advance(100ms);
  EXPECT_EQ(changes, std::vector{false});
}

TEST_F(overload, a_review_that_an_expiring_request_has_postponed_is_made_without_further_requests) {
  start_with_stalled_router();
  advance(100ms);
  discover(request_with(1, 10ms));
  reject_at_server(20);
  advance(99ms);
  EXPECT_EQ(changes, std::vector{false});
  advance(51ms);
  EXPECT_EQ(changes, (std::vector{false, true}));
}

TEST_F(overload, a_restart_of_the_ingress_does_not_end_it) {
  start();
  reject_at_server(20);
  advance(100ms);
  kill(ingress);
  advance(100ms);
  EXPECT_EQ(changes, (std::vector{true, true}));
}

}  // namespace
}  // namespace troupe::detail
