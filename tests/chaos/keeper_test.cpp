#include <gtest/gtest.h>

#include <troupe/keeper.hpp>
#include <troupe/simulation.hpp>

namespace troupe {
namespace {

using namespace std::chrono_literals;

struct sum_keeper {
  void tick() { sum += 100; }
  int operator()(const int& number) {
    if (number < 0) throw std::runtime_error("a negative number");
    return sum += number;
  }
  int sum = 0;
};

struct summing final : node_module {
  explicit summing(const module_context& context) : node(context) {
    sums.send(1, [this](const result<int>& sum) { early = sum.error().code; });
  }
  void add_services(group& services) override {
    sums.start(node, services, "sums", {.period = 10s, .first_after = 1s},
               [](worker_context&) { return sum_keeper(); });
  }

  module_context node;
  keeper<int, int> sums;
  errc early = errc::none;
};

struct a_keeper : ::testing::Test {
  a_keeper() { world.node("n1", {define_module<summing>("summing")}); }
  summing& module() { return world.find_module<summing>("n1"); }
  void send_at(duration time, int number) {
    world.at(time, [this, number] {
      module().sums.send(number,
                         [this](const result<int>& sum) { sums.push_back(sum ? *sum : -1); });
    });
  }

  simulation world;
  std::vector<int> sums;
};

TEST_F(a_keeper, handles_messages_between_its_ticks_and_none_before_its_start) {
  for (const duration time : {900ms, 1100ms, 10'900ms, 11'100ms}) send_at(time, 1);
  EXPECT_TRUE(world.run(12s).passed());
  EXPECT_EQ(sums, (std::vector{1, 102, 103, 204}));
  EXPECT_EQ(module().early, errc::unavailable);
}

TEST_F(a_keeper, is_replaced_after_an_exception_which_is_counted) {
  send_at(2s, 1);
  send_at(3s, -1);
  send_at(3500ms, 1);
  send_at(4500ms, 1);
  std::string metrics;
  world.require("it has metrics", [&] {
    metrics = world.request("n1", {.path = "/metrics"})->body;
    return true;
  });
  EXPECT_EQ(world.run(5s).restarts, 1U);
  EXPECT_EQ(sums, (std::vector{101, -1, 1, 102}));
  EXPECT_NE(metrics.find(R"(troupe_task_failures_total{task="services/sums"} 1)"), metrics.npos);
}

TEST(keepers, ignore_the_keys_of_a_service_with_their_name) {
  simulation_options shared;
  shared.settings.services.push_back(
      {.service = "sums", .key = "workers", .value = "4", .origin = "a file"});
  simulation world(shared);
  EXPECT_NO_THROW(world.node("n1", {define_module<summing>("summing")}));
}

}  // namespace
}  // namespace troupe
