// The link to the store under random calls, replies, outages and orders, compared with a table of
// calls and a breaker of its own.

#include <random>

#include "tests/actors/apps/discovery/cache/store_link_fixture.hpp"

namespace troupe::test {
namespace {

using resilience::circuit_breaker;

/// The parameter is the seed. All times are whole milliseconds, which is the precision of the
/// link's timers.
class store_link_history : public store_link_test, public ::testing::WithParamInterface<unsigned> {
 protected:
  struct open_call {
    std::uint64_t bytes = 0;
    time_point begun;
    circuit_breaker::permit permit;
    reply_ptr<store_value> response;  // null unless the call is a get
    bool timed_out = false;
  };

  void SetUp() override { start(limits_); }

  std::uint64_t below(std::uint64_t limit) { return rng_() % limit; }
  void count(const std::string& outcome) { ++counts_["{outcome=" + outcome + "}"]; }
  [[nodiscard]] std::uint64_t bytes() const {
    std::uint64_t sum = 0;
    for (const auto& [number, call] : calls_) sum += call.bytes;
    return sum;
  }

  void begin_call() {
    const auto choice = below(5);
    open_call call{.bytes = sizeof(store_get), .begun = now(), .permit = {}, .response = {}};
    if (choice < 2) {
      call.response = get();
    } else {
      call.bytes = below(110);
      put(call.bytes);
    }
    if (call.bytes > 100) return count("too_large");
    const bool has_room = calls_.size() < limits_.calls && bytes() + call.bytes <= limits_.bytes;
    const auto permit =
        is_connected_ && has_room ? breaker_.try_acquire(now()).granted : std::nullopt;
    if (call.response) {
      EXPECT_EQ(call.response->code(), permit ? errc::none : errc::unavailable);
    }
    if (!permit) return count("refused");
    call.permit = *permit;
    calls_[++last_call_] = call;
  }

  void end_call(const open_call& call, const std::string& outcome, errc code) {
    if (call.timed_out) return;
    count(outcome);
    const bool has_failed = outcome == "lost" || outcome == "timeout";
    std::ignore =
        breaker_.record(call.permit, has_failed ? call_outcome::failed : call_outcome::succeeded,
                        now() - call.begun, now());
    if (!call.response) return;
    EXPECT_EQ(call.response->answer_count, 1);
    EXPECT_EQ(call.response->code(), code);
  }

  void reply() {
    const auto number =
        !calls_.empty() && below(3) != 0 ? calls_.begin()->first : last_call_ - below(4);
    const auto entry = calls_.extract(number);
    const bool is_get = !entry.empty() && entry.mapped().response;
    const auto choice = below(6);
    store_reply message{.call = number,
                        .type = choice == 0   ? kind::lost
                                : choice == 1 ? kind::rejected
                                : is_get      ? kind::value
                                              : kind::done,
                        .ttl = 1ms * static_cast<int>(below(3))};
    if (is_get && choice > 3) message.bytes = std::make_shared<const std::string>(below(2), 'x');
    notify(message);
    if (entry.empty()) return;
    const auto& call = entry.mapped();
    if (choice < 2) return end_call(call, choice == 0 ? "lost" : "failed", errc::unavailable);
    end_call(call, !is_get ? "written" : message.bytes ? "hit" : "miss", errc::none);
    if (!is_get || call.timed_out) return;
    EXPECT_EQ(call.response->value.value().bytes, message.bytes);
    EXPECT_EQ(call.response->value.value().ttl, message.ttl);
  }

  void set_connected(bool is_connected) {
    is_connected_ = is_connected;
    if (is_connected) return notify({.type = kind::up});
    disconnect(std::to_string(below(2)));
    for (const auto& [number, call] : std::exchange(calls_, {}))
      end_call(call, "lost", errc::unavailable);
  }

  // The link looks for a stuck connection at least every 100 ms.
  void advance_one_millisecond() {
    advance(1ms);
    for (auto& [number, call] : calls_) {
      if (now() - call.begun < limits_.timeout) continue;
      end_call(call, "timeout", errc::deadline_exceeded);
      call.timed_out = true;
    }
    const auto oldest = calls_.empty() ? duration{0} : now() - calls_.begin()->second.begun;
    EXPECT_LE(oldest, limits_.stuck_after + 100ms);
    if (std::exchange(io_->drops, 0) == 0) return;
    EXPECT_GE(oldest, limits_.stuck_after);
    set_connected(false);
  }

  void expect_status(const breaker_status& actual) {
    const auto expected = breaker_.status(now());
    EXPECT_EQ(actual.view.state, expected.view.state);
    EXPECT_EQ(actual.view.generation, expected.view.generation);
    EXPECT_EQ(actual.view.retry_at, expected.view.retry_at);
    EXPECT_EQ(actual.calls, expected.calls);
    EXPECT_EQ(actual.failure_rate, expected.failure_rate);
    EXPECT_EQ(actual.slow_rate, expected.slow_rate);
    EXPECT_EQ(actual.connected, is_connected_);
  }

  void give_order() {
    constexpr std::array orders{breaker_order::force_open, breaker_order::force_closed,
                                breaker_order::reset, breaker_order::reset, breaker_order::reset};
    const auto order = orders[below(orders.size())];
    std::ignore = breaker_.apply(order, now());
    expect_status(request_now<breaker_status>(link_, order)->value.value());
  }

  void compare() {
    resource_counts held{{"calls", calls_.size()}, {"bytes of calls", bytes()}};
    for (const auto& [number, call] : calls_) {
      if (call.response && !call.timed_out) ++held["requests"];
    }
    std::erase_if(held, [](const auto& entry) { return entry.second == 0; });
    EXPECT_EQ(held_counts(link_), held);
    EXPECT_EQ(io_->calls.size(), last_call_);
  }

  const cache::store_pipeline::options limits_{.timeout = 5ms,
                                               .calls = 4,
                                               .bytes = 150,
                                               .stuck_after = 30ms,
                                               .breaker = {.window = {.calls = 8},
                                                           .minimum_calls = 4,
                                                           .slow_call = 3ms,
                                                           .open_time = 6ms,
                                                           .probes = 2}};
  circuit_breaker breaker_{limits_.breaker};
  std::mt19937_64 rng_{GetParam()};
  std::map<std::uint64_t, open_call> calls_;  // without a reply, by their number
  std::uint64_t last_call_ = 0;
  metric_values counts_;
  bool is_connected_ = false;
};

TEST_P(store_link_history, responses_counts_and_the_breaker_agree_with_a_table_of_calls) {
  for (int step = 0; step < 5000 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    const auto choice = below(100);
    if (choice < 35) {
      begin_call();
    } else if (choice < 60) {
      reply();
    } else if (choice < 82) {
      for (auto left = below(25) == 0 ? 140 : 1 + below(2); left > 0; --left)
        advance_one_millisecond();
    } else if (choice < 90) {
      if (!is_connected_ || below(5) == 0) set_connected(!is_connected_ && below(4) != 0);
    } else if (choice < 92) {
      give_order();
    } else {
      expect_status(status());
      EXPECT_EQ(counted_calls(), counts_);
      EXPECT_EQ(gauge("troupe_store_connected"), is_connected_ ? 1 : 0);
    }
    compare();
  }
}

INSTANTIATE_TEST_SUITE_P(seeds, store_link_history, ::testing::Values(1U, 2U, 3U));

}  // namespace
}  // namespace troupe::test
