#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <random>
#include <vector>

#include "bench/support/traffic.hpp"
#include "tests/runtime/discovery/cache/real_redis.hpp"
#include "tests/runtime/discovery/node_requests.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr auto patience = 20s;

/// Returns a node that uses this Redis and whose stages all have a result.
std::unique_ptr<detail::discovery_core> node_at(std::uint16_t port, const std::string& tier,
                                                const std::function<void(options&)>& change = {}) {
  auto settings = detail::quiet();
  settings.cache.tier = tier;
  settings.cache.redis_port = port;
  settings.cache.redis_timeout = 50ms;  // long enough for a machine under load
  settings.cache.near_bytes = 0;
  if (change) change(settings);
  auto parts = detail::parts_with(stage_id::classifier,
                                  [](const worker::stage_input&, findings& found, bool&) {
                                    found.protocol = std::make_shared<classification>();
                                    return error{};
                                  });
  parts.connect_store = detail::connect_store(settings.cache);
  return std::make_unique<detail::discovery_core>(settings, std::move(parts));
}

double metric(detail::discovery_core& node, const std::string& line) {
  const auto text = node.metrics_text();
  const auto position = text.find("\n" + line + " ");
  return position == std::string::npos ? 0 : std::stod(text.substr(position + line.size() + 2));
}

void wait_for(const std::function<bool()>& condition) {
  const auto deadline = clock::now() + patience;
  std::promise<void> never;
  const auto tick = never.get_future();
  while (!condition() && clock::now() < deadline) tick.wait_for(5ms);
  EXPECT_TRUE(condition());
}

void wait_for_link(detail::discovery_core& node) {
  wait_for([&] { return metric(node, "troupe_store_connected") == 1; });
}

class redis_node_test : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    if (!real_redis::is_installed())
      GTEST_SKIP() << "redis-server is absent (Debian package redis-server)";
  }
};

TEST_P(redis_node_test, a_result_of_one_node_is_a_cache_hit_on_another) {
  const real_redis redis;
  const auto patient = [](options& settings) { settings.cache.redis_timeout = 5s; };
  const auto first = node_at(redis.port(), GetParam(), patient);
  const auto second = node_at(redis.port(), GetParam(), patient);
  wait_for_link(*first);
  wait_for_link(*second);
  const auto input = bench::dns_like(20, 7);
  const auto computed = detail::discover(*first, detail::request_for(input));
  ASSERT_FALSE(detail::result_in(computed).partial);
  wait_for([&] { return metric(*first, "troupe_store_calls_total{outcome=\"written\"}") >= 1; });
  const auto repeated = detail::discover(*second, detail::request_for(input));
  EXPECT_TRUE(detail::result_in(repeated).from_cache);
  EXPECT_EQ(*detail::result_in(repeated).found.grammar, *detail::result_in(computed).found.grammar);
  EXPECT_EQ(*detail::result_in(repeated).found.stats, *detail::result_in(computed).found.stats);
  EXPECT_LT(detail::result_in(repeated).age, patience);
}

TEST_P(redis_node_test, while_redis_stalls_memory_serves_and_no_request_fails) {
  const real_redis redis;
  const auto runtime = node_at(redis.port(), GetParam());
  wait_for_link(*runtime);
  const auto input = bench::dns_like(20, 7);
  ASSERT_TRUE(detail::discover(*runtime, detail::request_for(input)));
  redis.stall();
  for (int i = 0; i < 30; ++i) {
    const auto response = detail::discover(*runtime, detail::request_for(input, 10s));
    ASSERT_TRUE(response);
    EXPECT_TRUE(detail::result_in(response).from_cache);
    const auto fresh = detail::discover(
        *runtime,
        detail::request_for(bench::dns_like(5, 100 + static_cast<std::uint64_t>(i)), 10s));
    ASSERT_TRUE(fresh);
  }
  redis.resume();
  const auto written = metric(*runtime, "troupe_store_calls_total{outcome=\"written\"}");
  std::uint64_t seed = 1'000;
  // Wait until the node writes to Redis again.
  wait_for([&] {
    EXPECT_TRUE(detail::discover(*runtime, detail::request_for(bench::dns_like(5, ++seed), 10s)));
    return metric(*runtime, "troupe_store_calls_total{outcome=\"written\"}") > written;
  });
}

TEST_P(redis_node_test, without_redis_the_node_starts_and_memory_serves) {
  const auto runtime = node_at(free_port(), GetParam());
  const auto input = bench::dns_like(20, 7);
  ASSERT_TRUE(detail::discover(*runtime, detail::request_for(input)));
  EXPECT_TRUE(detail::result_in(detail::discover(*runtime, detail::request_for(input))).from_cache);
  EXPECT_EQ(metric(*runtime, "troupe_store_connected"), 0);
}

INSTANTIATE_TEST_SUITE_P(tiers, redis_node_test, ::testing::Values("hybrid", "redis"));

/// Sends requests for a fixed set of inputs, several at the same time, and counts their outcomes.
class load_generator {
 public:
  load_generator(detail::discovery_core& node, std::vector<traffic_group_ptr> inputs)
      : node_(node), inputs_(std::move(inputs)) {}

  struct counts {
    std::uint64_t sent = 0;
    std::uint64_t hits = 0;
    std::uint64_t failed = 0;
  };

  /// Sends `count` requests, with `concurrency` of them in flight.
  counts run(std::uint64_t count, std::size_t concurrency) {
    counts out;
    std::deque<std::future<discovery_outcome>> open;
    const auto collect = [&] {
      const auto outcome = open.front().get();
      open.pop_front();
      if (!outcome) {
        ++out.failed;
        ADD_FAILURE() << outcome.error().text;
      } else if (detail::result_in(outcome).from_cache) {
        ++out.hits;
      }
    };
    for (; out.sent < count; ++out.sent) {
      if (open.size() >= concurrency) collect();
      auto promise = std::make_shared<std::promise<discovery_outcome>>();
      open.push_back(promise->get_future());
      node_.discover(
          detail::request_for(inputs_[random_() % inputs_.size()], 10s),
          [promise](discovery_outcome outcome) { promise->set_value(std::move(outcome)); });
    }
    while (!open.empty()) collect();
    return out;
  }

 private:
  detail::discovery_core& node_;
  std::vector<traffic_group_ptr> inputs_;
  // The inputs are chosen at random: if they came in a cycle, a cache that is too small would never
  // hit.
  std::mt19937_64 random_{7};
};

void log_counts(const char* phase, const load_generator::counts& counts) {
  GTEST_LOG_(INFO) << phase << ": " << counts.sent << " requests, " << counts.failed
                   << " failed, hit ratio "
                   << static_cast<double>(counts.hits) / static_cast<double>(counts.sent);
}

TEST_P(redis_node_test, redis_killed_and_restarted_under_load_fails_no_request) {
  real_redis redis;
  // Memory holds a quarter of the answers, so the hit ratio shows what Redis adds.
  const auto small = [](options& settings) {
    settings.cache.bytes = 256U << 10U;
    settings.admission.target = 5s;  // a slow machine must not reject requests
    settings.admission.interval = 5s;
    settings.cache.redis_timeout = 1s;
  };
  const auto runtime = node_at(redis.port(), GetParam(), small);
  wait_for_link(*runtime);
  std::vector<traffic_group_ptr> inputs;
  for (std::uint64_t n = 0; n < 60; ++n) inputs.push_back(bench::dns_like(10, n + 1));
  load_generator load(*runtime, inputs);
  load.run(120, 8);  // fills the cache
  const auto before = load.run(600, 8);
  auto outage_run = std::async(std::launch::async, [&] { return load.run(600, 8); });
  redis.end();
  const auto during = outage_run.get();
  auto recovery_run = std::async(std::launch::async, [&] { return load.run(300, 8); });
  redis.start();
  auto recovering = recovery_run.get();
  wait_for_link(*runtime);
  // The circuit breaker of the store may still be open.
  const auto written = metric(*runtime, "troupe_store_calls_total{outcome=\"written\"}");
  std::uint64_t seed = 1'000;
  wait_for([&] {
    EXPECT_TRUE(detail::discover(*runtime, detail::request_for(bench::dns_like(10, ++seed), 10s)));
    return metric(*runtime, "troupe_store_calls_total{outcome=\"written\"}") > written;
  });
  load.run(180, 8);
  const auto after = load.run(600, 8);
  log_counts("before", before);
  log_counts("during", during);
  log_counts("as it comes back", recovering);
  log_counts("after", after);
  EXPECT_EQ(before.failed + during.failed + recovering.failed + after.failed, 0U);
  EXPECT_GT(after.hits, during.hits);
}

}  // namespace
}  // namespace troupe::test
