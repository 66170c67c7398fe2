#include <troupe/cache/store_pipeline.hpp>

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "tests/actors/apps/discovery/cache/random_operations.hpp"

namespace troupe::cache {
namespace {

class store_pipeline_model : public random_operations {
 protected:
  using rejection = store_pipeline::rejection;
  using call_list = std::vector<std::uint64_t>;

  struct open_call {
    std::uint64_t bytes = 0;
    time_point begun;
    bool timed_out = false;
  };

  [[nodiscard]] std::uint64_t bytes() const {
    std::uint64_t sum = 0;
    for (const auto& [number, call] : calls_) sum += call.bytes;
    return sum;
  }
  [[nodiscard]] time_point next_due() const {
    for (const auto& [number, call] : calls_) {
      if (!call.timed_out) return call.begun + 5ns;
    }
    return time_point::max();
  }
  void record(const open_call& call, bool succeeded) {
    ++recorded_.calls;
    if (!succeeded) ++recorded_.failed;
    if (now_ - call.begun > 2ns) ++recorded_.slow;
  }
  // Fails the calls that still wait and began at `latest` or earlier.
  call_list fail_calls(time_point latest) {
    call_list out;
    for (auto& [number, call] : calls_) {
      if (call.timed_out || call.begun > latest) continue;
      call.timed_out = true;
      record(call, false);
      out.push_back(number);
    }
    return out;
  }

  void begin() {
    const auto size = below(5);
    const bool is_full = calls_.size() == 4 || bytes() + size > 10;
    const auto expected = !is_connected_ ? rejection::not_connected
                          : is_full      ? rejection::full
                                         : rejection::none;
    if (expected == rejection::none) calls_[++last_call_] = {size, now_};
    const auto begun = subject_.begin(size, now_);
    EXPECT_EQ(begun.reason, expected);
    EXPECT_EQ(begun.call, expected == rejection::none ? last_call_ : 0);
  }
  void end() {
    const auto number = last_call_ - below(5);
    const bool succeeded = below(2) == 0;
    const auto call = calls_.extract(number);
    const bool is_waiting = !call.empty() && !call.mapped().timed_out;
    if (!call.empty()) stuck_reported_ = false;
    if (is_waiting) record(call.mapped(), succeeded);
    EXPECT_EQ(subject_.end(number, succeeded, now_), is_waiting);
  }
  void detect_stuck() {
    const bool is_stuck = !calls_.empty() && now_ - calls_.begin()->second.begun >= 9ns;
    EXPECT_EQ(subject_.detect_stuck(now_), is_stuck && !stuck_reported_);
    stuck_reported_ = is_stuck;
  }
  void connect_or_disconnect() {
    is_connected_ = below(3) != 0;
    if (is_connected_) return subject_.connected();
    EXPECT_EQ(subject_.disconnected(now_), fail_calls(now_));
    calls_.clear();
    stuck_reported_ = false;
  }

  // The breaker remembers all calls of the test and never has enough of them to open.
  store_pipeline subject_{
      {.timeout = 5ns,
       .calls = 4,
       .bytes = 10,
       .stuck_after = 9ns,
       .breaker = {.window = {.calls = 4000}, .minimum_calls = 4000, .slow_call = 2ns}}};
  std::map<std::uint64_t, open_call> calls_;
  resilience::call_window::tally recorded_;
  std::uint64_t last_call_ = 0;
  bool is_connected_ = false;
  bool stuck_reported_ = false;
};

TEST_P(store_pipeline_model, bounds_timeouts_and_the_breaker_agree_with_a_table_of_calls) {
  for (int step = 0; step < 4000 && !HasFailure(); ++step) {
    now_ += time_below(3);
    switch (below(8)) {
      case 0:
      case 1: end(); break;
      case 2: EXPECT_EQ(subject_.overdue(now_), fail_calls(now_ - 5ns)); break;
      case 3: detect_stuck(); break;
      case 4: connect_or_disconnect(); break;
      default: begin();
    }
    EXPECT_EQ(subject_.in_flight(), calls_.size()) << "step " << step;
    EXPECT_EQ(subject_.bytes(), bytes());
    EXPECT_EQ(subject_.next_due().value_or(time_point::max()), next_due());
    const auto status = subject_.status(now_);
    EXPECT_EQ(status.connected, is_connected_);
    EXPECT_EQ(status.calls, recorded_.calls);
    EXPECT_EQ(status.failure_rate, recorded_.failure_rate());
    EXPECT_EQ(status.slow_rate, recorded_.slow_rate());
  }
}

INSTANTIATE_TEST_SUITE_P(seeds, store_pipeline_model, ::testing::Values(1U, 2U, 3U));

}  // namespace
}  // namespace troupe::cache
