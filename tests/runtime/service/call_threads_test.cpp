// The counters are plain, so that the thread sanitizer notices if two threads route at once.

#include <troupe/node.hpp>

#include <gtest/gtest.h>

#include <latch>
#include <thread>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

struct counting_interceptor : interceptor {
  explicit counting_interceptor(int* total) : calls(total) {}
  interception before(intercepted_call& /*call*/) override {
    ++*calls;
    return interception::pass();
  }
  int* calls;
};

/// Four threads start chains of calls, in which each callback sends the next.
class call_threads : public testing::TestWithParam<std::uint32_t> {
 protected:
  static constexpr int chains = 4;
  static constexpr int chain_length = 2000;

  void play(const service_options& chosen) {
    options settings;
    settings.log.level = "off";
    settings.node.scheduler_threads = GetParam();
    node running(settings);
    const auto handle = [](const int& value) {
      if (value % 500 == 0) throw std::runtime_error("thrown");
      return value;
    };
    target_ = running.add_function("a", handle, chosen);
    std::array<std::jthread, chains> callers;
    for (auto& caller : callers) caller = std::jthread([this] { send(1); });
    ended_.wait();
    EXPECT_EQ(right_, chains * (chain_length - chain_length / 500));
  }

 private:
  void send(int value) {
    target_.call(value, 1min, [this, value](const result<int>& response) {
      if (response && *response == value) ++right_;
      value == chain_length ? ended_.count_down() : send(value + 1);
    });
  }

  service<int, int> target_;
  std::latch ended_{chains};
  int right_ = 0;
};

TEST_P(call_threads, callbacks_run_one_at_a_time_while_workers_crash) { play({.workers = 4}); }

TEST_P(call_threads, the_callbacks_of_blocking_workers_run_one_at_a_time) {
  play({.workers = 4, .blocking = true});
}

TEST_P(call_threads, interceptors_run_one_at_a_time) {
  int calls = 0;
  play(
      {.workers = 4, .interceptors = {interceptor_of<counting_interceptor>("count", 400, &calls)}});
  EXPECT_EQ(calls, chains * chain_length);
}

TEST(a_worker_that_stands_still, gives_back_its_other_calls_and_none_runs_twice) {
  constexpr int burst = 20;
  std::latch others_ended(burst);
  std::latch held_ended(1);
  std::atomic<int> runs = 0;
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = 4;
  node running(settings);
  const auto handle = [&](const int& value) {
    if (value < 0) others_ended.wait();
    return runs += std::abs(value);
  };
  const auto target = running.add_function("a", handle, {.workers = 2});
  for (int count = 0; count < 200; ++count) ASSERT_TRUE(target.call(0, 1min));
  target.call(0, 1min, [&](const result<int>& /*response*/) {
    target.call(-1, 1min, [&](const result<int>& /*held*/) { held_ended.count_down(); });
    for (int count = 0; count < burst; ++count) {
      target.call(1, 20s, [&](const result<int>& other) {
        EXPECT_TRUE(other);
        others_ended.count_down();
      });
    }
  });
  held_ended.wait();
  running.stop();
  EXPECT_EQ(runs, burst + 1);
}

INSTANTIATE_TEST_SUITE_P(on, call_threads, testing::Values(1U, 4U));

}  // namespace
}  // namespace troupe::test
