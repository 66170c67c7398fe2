#include "runtime/apps/discovery/process_cache.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <string>
#include <tuple>

#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "tests/runtime/discovery/node_requests.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

/// A request whose answer is complete although there is no classifier model.
discovery_request without_classifier(const traffic_group_ptr& input) {
  auto out = request_for(input);
  out.only_stages = {stage_id::parser, stage_id::validator};
  return out;
}

bool has_metric_line(detail::discovery_core& runtime, const std::string& line) {
  return runtime.metrics_text().find("\n" + line + "\n") != std::string::npos;
}

class front_cache_test : public ::testing::Test {
 protected:
  static options limited(std::uint32_t per_client, std::uint32_t total) {
    auto settings = quiet();
    settings.rate_limit.per_client = settings.rate_limit.client_burst = per_client;
    settings.rate_limit.total = settings.rate_limit.total_burst = total;
    return settings;
  }

  discovery_request request = without_classifier(bench::dns_like(20, 7));
};

TEST_F(front_cache_test, answers_a_repeated_request_before_discover_returns) {
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  const auto first = runtime.discover(request).wait();
  ASSERT_FALSE(result_in(first).partial);
  request.id = {77};
  const auto again = runtime.discover(request);
  ASSERT_TRUE(again.ready());
  EXPECT_EQ(result_in(again.wait()).id, request_id{77});
  EXPECT_TRUE(result_in(again.wait()).from_cache);
  EXPECT_EQ(result_in(again.wait()).found.grammar, result_in(first).found.grammar);
  EXPECT_TRUE(has_metric_line(runtime, "troupe_front_answers_total 1"));
}

TEST_F(front_cache_test, is_not_used_for_requests_that_disable_the_cache) {
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  auto fresh = request;
  fresh.use_cache = false;
  std::ignore = runtime.discover(fresh).wait();
  EXPECT_FALSE(result_in(runtime.discover(request).wait()).from_cache);
  const auto again = runtime.discover(fresh).wait();
  EXPECT_FALSE(result_in(again).from_cache);
  EXPECT_TRUE(has_metric_line(runtime, "troupe_front_answers_total 0"));
}

TEST_F(front_cache_test, drops_its_answers_when_the_cache_is_invalidated) {
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  std::ignore = runtime.discover(request).wait();
  runtime.discovery().cache().invalidate(std::nullopt);
  const auto after = runtime.discover(request).wait();
  EXPECT_FALSE(result_in(after).from_cache);
}

TEST_F(front_cache_test, callbacks_that_send_the_next_request_do_not_overflow_the_stack) {
  constexpr int links = 100'000;
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  std::ignore = runtime.discover(request).wait();
  std::promise<void> done;
  int remaining = links;
  std::function<void(discovery_outcome)> ask_again = [&](const discovery_outcome&) {
    if (--remaining == 0) return done.set_value();
    runtime.discover(request, ask_again);
  };
  runtime.discover(request, ask_again);
  done.get_future().wait();
  EXPECT_EQ(remaining, 0);
}

TEST_F(front_cache_test, does_not_bypass_rate_limits) {
  constexpr std::uint32_t limit = 2;
  for (const auto& settings : {limited(limit, 0), limited(0, limit)}) {
    detail::discovery_core runtime(settings, configured_node_parts(quiet()));
    std::uint32_t rejected = 0;
    for (std::uint32_t i = 0; i < 10 * limit; ++i) {
      const auto outcome = runtime.discover(request).wait();
      rejected += outcome ? 0U : 1U;
    }
    EXPECT_GT(rejected, 0U);
    EXPECT_TRUE(has_metric_line(runtime, "troupe_front_answers_total 0"));
  }
}

TEST_F(front_cache_test, is_not_used_after_the_node_was_stopped) {
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  std::ignore = runtime.discover(request).wait();
  runtime.stop();
  const auto outcome = runtime.discover(request).wait();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::stopping);
}

TEST_F(front_cache_test, a_callback_on_the_calling_thread_can_stop_the_node) {
  detail::discovery_core runtime(quiet(), configured_node_parts(quiet()));
  std::ignore = runtime.discover(request).wait();
  bool called = false;
  runtime.discover(request, [&](const discovery_outcome&) {
    runtime.stop();
    called = true;
  });
  EXPECT_TRUE(called);
}

}  // namespace
}  // namespace troupe::detail
