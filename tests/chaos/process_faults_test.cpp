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
        {.isolated = true, .isolation = {.max_memory_bytes = 256U << 20U, .max_run_time = 700ms}});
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

}  // namespace
}  // namespace troupe::test
