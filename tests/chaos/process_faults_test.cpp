#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

TEST(a_fault_of_a_process, ends_an_isolated_worker_at_its_limit_and_tries_the_request_again) {
  for (const auto& [fault, delay] :
       {std::pair("segfault", 0ms), std::pair("hang", 700ms), std::pair("leak", 250ms)}) {
    simulation world;
    const auto now = [](const int&, call_context& context) {
      return static_cast<std::int64_t>(context.now().time_since_epoch() / 1ms);
    };
    const auto clock = world.node("a").add_function("clock", now);
    const auto isolated = world.node("a").add_function(
        "isolated", now,
        {.idempotent = true,
         .isolated = true,
         .isolation = {.max_memory_bytes = 256U << 20U, .max_run_time = 700ms}});
    std::vector<std::int64_t> times;
    const auto note = [&times](const result<std::int64_t>& time) { times.push_back(*time); };
    world.inject(fault, "target: '*/isolated/workers/*'");
    world.inject("segfault", "name: elsewhere, target: '*/clock/*'");
    world.at(1s, [&] {
      clock.call(1, 5s, note);
      isolated.call(1, 5s, note);
    });
    const auto report = world.run(3s);
    ASSERT_EQ(times.size(), 2U) << fault;
    EXPECT_EQ(std::abs(times[1] - times[0]), delay.count()) << fault;
    EXPECT_EQ(report.restarts, 1U) << fault;
    EXPECT_EQ(report.faults.at(fault), 1U);
    EXPECT_EQ(report.faults.at("elsewhere"), 0U);
  }
}

/// The workers of "model" throw while `is_broken_`, in their handler and in their constructor.
class workers_that_cannot_start : public testing::Test {
 protected:
  void add_and_crash(std::uint32_t workers) {
    const auto check = [this] {
      if (is_broken_) throw std::runtime_error("no weights");
    };
    const auto make = [check](worker_context&) {
      check();
      return [check](const int& value) {
        check();
        return value;
      };
    };
    const auto model = node_.add_workers(
        "model", make, {.workers = workers, .retries = {.attempts = 1}, .isolated = true});
    is_broken_ = true;
    EXPECT_FALSE(model.call(1, 1s));
    pass(1s);
  }
  void pass(duration time) { EXPECT_TRUE(timer_.call(time.count(), 1min)); }
  int readiness() { return world_.request("a", {.path = "/health/ready"})->status; }
  bool health_says(const std::string& part) {
    return world_.request("a", {.path = "/health"})->body.find(part) != std::string::npos;
  }

  bool is_broken_ = false;
  simulation world_;
  group& node_ = world_.node("a");
  service<std::int64_t, bool> timer_ =
      world_.node("b").add_function("timer", [](const std::int64_t& time, call_context& context) {
        context.simulated_cost(duration{time});
        return true;
      });
};

TEST_F(workers_that_cannot_start, make_a_node_unready_until_one_starts) {
  add_and_crash(1);
  EXPECT_EQ(readiness(), 503);
  EXPECT_TRUE(health_says(
      "services/model is down: services/model/workers/worker-1 cannot start: no weights"));
  is_broken_ = false;
  pass(20s);
  EXPECT_EQ(readiness(), 200);
  EXPECT_FALSE(health_says("cannot start"));
}

TEST_F(workers_that_cannot_start, only_degrade_a_node_that_has_another_worker) {
  add_and_crash(2);
  EXPECT_EQ(readiness(), 200);
  EXPECT_TRUE(health_says("cannot start"));
  EXPECT_FALSE(health_says("services/model is down"));
}

TEST_F(workers_that_cannot_start, only_degrade_a_node_that_has_another_service) {
  node_.add_function("other", [](const int& value) { return value; });
  add_and_crash(1);
  EXPECT_EQ(readiness(), 200);
  node_.remove("other");
  pass(1s);
  EXPECT_EQ(readiness(), 503);
  node_.remove("model");
  pass(1s);
  EXPECT_EQ(readiness(), 200);
}

}  // namespace
}  // namespace troupe::test
