#include "runtime/apps/discovery/request_dispatcher.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

/// There are no actors: a request that is sent to the ingress is lost.
class request_dispatcher_test : public ::testing::Test {
 protected:
  request_dispatcher_test() {
    request.input = std::make_shared<traffic_group>();
    request.budget = 1min;
  }

  discovery_outcome discover() {
    std::vector<discovery_outcome> outcomes;
    requests.discover(request,
                      [&](discovery_outcome outcome) { outcomes.push_back(std::move(outcome)); });
    EXPECT_EQ(outcomes.size(), 1U);
    return outcomes.at(0);
  }

  errc error_of_request() { return discover().error().code; }

  void put_answer_into_cache() {
    const auto now = std::chrono::steady_clock::now();
    const coordinator_job job{.request = request,
                              .input = hash_of(*request.input),
                              .accepted = now,
                              .deadline = now + request.budget};
    discovery_result answer;
    answer.input = job.input;
    cache->keep(job, std::make_shared<const discovery_result>(answer));
  }

  discovery_request request;
  node_lifecycle lifecycle;
  std::shared_ptr<node_directory> directory = std::make_shared<node_directory>(1, 1);
  std::shared_ptr<process_cache> cache =
      std::make_shared<process_cache>(cache::result_cache::options{}, 1, directory->invalidations(),
                                      [] { return std::chrono::steady_clock::now(); });
  std::shared_ptr<telemetry::metrics> metrics = std::make_shared<telemetry::metrics>();
  request_dispatcher requests{{.lifecycle = lifecycle,
                               .directory = directory,
                               .cache = cache,
                               .outcomes = outcome_metrics(metrics),
                               .log = {},
                               .boot = 3}};
};

TEST_F(request_dispatcher_test, rejects_requests_unless_the_node_is_ready) {
  EXPECT_EQ(error_of_request(), errc::unavailable);
  ASSERT_TRUE(lifecycle.finish_start());
  put_answer_into_cache();
  EXPECT_TRUE(discover().has_value());
  lifecycle.begin_stop();
  EXPECT_EQ(error_of_request(), errc::stopping);
}

TEST_F(request_dispatcher_test, counts_the_failures_that_no_ingress_has_seen) {
  EXPECT_EQ(error_of_request(), errc::unavailable) << "the node is starting";
  ASSERT_TRUE(lifecycle.finish_start());
  EXPECT_EQ(error_of_request(), errc::unavailable) << "the ingress does not run";
  request.budget = {};
  EXPECT_EQ(error_of_request(), errc::deadline_exceeded);
  request.input = nullptr;
  EXPECT_EQ(error_of_request(), errc::bad_input) << "this is the fault of the caller";
  EXPECT_NE(metrics->text().find("{outcome=\"failed\"} 3\n"), std::string::npos) << metrics->text();
}

TEST_F(request_dispatcher_test, rejects_requests_without_traffic_or_time) {
  ASSERT_TRUE(lifecycle.finish_start());
  request.budget = duration{0};
  EXPECT_EQ(error_of_request(), errc::deadline_exceeded);
  request.input = nullptr;
  EXPECT_EQ(error_of_request(), errc::bad_input);
}

TEST_F(request_dispatcher_test, a_request_that_the_actors_lose_gets_an_error) {
  ASSERT_TRUE(lifecycle.finish_start());
  EXPECT_EQ(error_of_request(), errc::unavailable);
  EXPECT_EQ(requests.open_requests(), 0U);
}

TEST_F(request_dispatcher_test, a_callback_that_gets_a_cached_answer_may_stop_the_node) {
  ASSERT_TRUE(lifecycle.finish_start());
  put_answer_into_cache();
  bool was_ready = false;
  requests.discover(request, [&](const discovery_outcome& outcome) {
    EXPECT_TRUE((*outcome)->from_cache);
    was_ready = lifecycle.begin_stop();
  });
  EXPECT_TRUE(was_ready);
}

TEST_F(request_dispatcher_test, exceptions_of_callbacks_do_not_reach_the_caller) {
  EXPECT_NO_THROW(requests.discover(
      request, [](const discovery_outcome&) { throw std::runtime_error("callback"); }));
}

TEST_F(request_dispatcher_test, generates_only_missing_ids) {
  ASSERT_TRUE(lifecycle.finish_start());
  put_answer_into_cache();
  const auto first = *discover();
  EXPECT_TRUE(first->id);
  EXPECT_NE(first->trace, trace_id{});
  request.id = first->id;
  request.trace = first->trace;
  const auto second = *discover();
  EXPECT_EQ(second->id, first->id);
  EXPECT_EQ(second->trace, first->trace);
}

TEST_F(request_dispatcher_test, does_not_ask_the_cache_while_it_is_bypassed) {
  ASSERT_TRUE(lifecycle.finish_start());
  put_answer_into_cache();
  requests.bypass_cache(true);
  EXPECT_EQ(error_of_request(), errc::unavailable);
  requests.bypass_cache(false);
  EXPECT_TRUE(discover().has_value());
}

}  // namespace
}  // namespace troupe::detail
