// Entities that talk so quickly that they reside on one loop, and bursts that share a header. No simulation shows either.

#include <troupe/actors.hpp>
#include <troupe/validate.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <latch>
#include <memory>
#include <numeric>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::test::residents {
namespace {

using namespace std::chrono_literals;

constexpr int hops = 20'000;

/// Passes a token to its partner, and notes the numbers that it gets.
struct player {
  struct token {
    int hops_left = 0;
    const std::function<void(int hops_left, call_context&)>* action = nullptr;
  };
  struct number {
    int value = 0;
    std::shared_ptr<void> cargo = {};
  };
  struct awaited_number {
    int value = 0;
  };
  struct read {};
  using requests = one_of<token, number, awaited_number, read>;

  void operator()(const token& message, call_context& context) const {
    if (message.hops_left > 0) {
      const bool is_first = this_key(context).name() == "first";
      this_service<player>(context)
          .for_key(is_first ? "second" : "first")
          .send(token{.hops_left = message.hops_left - 1, .action = message.action});
    }
    (*message.action)(message.hops_left, context);
  }
  result<success> operator()(const number& message) {
    if (message.value == refused) return error{errc::bad_input, "refused"};
    if (message.value == fatal) throw std::runtime_error("broken");
    numbers.push_back(message.value);
    return success{};
  }
  task<success> operator()(const awaited_number& message) {
    numbers.push_back(message.value);
    co_return success{};
  }
  std::vector<int> operator()(read /*request*/) const { return numbers; }

  static constexpr int refused = -1;
  static constexpr int fatal = -2;
  std::vector<int> numbers;
};

std::vector<int> numbers_below(int end) {
  std::vector<int> all(static_cast<std::size_t>(end));
  std::ranges::iota(all, 0);
  return all;
}

class resident_entities : public testing::TestWithParam<unsigned> {
 protected:
  static options settings() {
    options out;
    out.log.level = "off";
    out.node.scheduler_threads = GetParam();
    out.node.drain_time = 5min;
    return out;
  }

  void add_players(service_options service = {}) {
    service.breaker.enabled = false;
    players_ = host_.add_keyed<player>("players", {.service = std::move(service)});
    listener_ = players_.for_key("listener");
  }
  /// Returns after the last hop. "first" has those with an even number left.
  void play(std::function<void(int, call_context&)> action) {
    if (!listener_) add_players();
    action_ = [this, own = std::move(action)](int left, call_context& context) {
      own(left, context);
      if (left == 0) has_ended_.count_down();
    };
    players_.for_key("first").send(player::token{.hops_left = hops, .action = &action_});
    has_ended_.wait();
  }
  void tell(int value, std::shared_ptr<void> cargo = {}) const {
    EXPECT_FALSE(listener_->send(player::number{.value = value, .cargo = std::move(cargo)}));
  }
  [[nodiscard]] std::vector<int> heard() const { return *listener_->call(player::read{}, 1min); }

  std::function<void(int, call_context&)> action_;
  std::latch has_ended_{1};
  node host_{settings()};
  keyed_service<player> players_;
  std::optional<actor_ref<player>> listener_;
};

TEST_P(resident_entities, keep_the_order_of_a_sender_while_another_thread_sends_and_calls) {
  add_players();
  const std::jthread outside([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      tell(player::refused);
      EXPECT_TRUE(listener_->call(player::number{.value = player::refused}, 1min).error());
    }
  });
  play([&](int left, call_context&) {
    if (left % 2 == 0) tell((hops - left) / 2);
  });
  EXPECT_EQ(heard(), numbers_below((hops / 2) + 1));
}

TEST_P(resident_entities, keep_the_order_of_bursts_that_are_longer_than_the_queue_of_the_loop) {
  int next = 0;
  play([&](int left, call_context&) {
    if (left % 2 != 0) return;
    for (int count = left % 5000 == 0 ? 2000 : 1; count > 0; --count) tell(next++);
  });
  EXPECT_EQ(heard(), numbers_below(next));
}

TEST_P(resident_entities, run_a_burst_in_which_only_some_handlers_are_coroutines) {
  play([&](int left, call_context&) {
    for (int value = 0; left == 0 && value < 5000; ++value) {
      listener_->send(value % 11 == 10 ? player::requests(player::awaited_number{value})
                                       : player::requests(player::number{.value = value}));
    }
  });
  EXPECT_EQ(heard(), numbers_below(5000));
}

TEST_P(resident_entities, go_on_with_a_burst_after_a_refusal_and_destroy_each_content) {
  const auto cargo = std::make_shared<int>();
  play([&](int left, call_context&) {
    for (int value = 0; left == 0 && value < 3000; ++value) {
      if (value % 100 == 37) tell(player::refused, cargo);
      tell(value, cargo);
    }
  });
  EXPECT_EQ(heard(), numbers_below(3000));
  host_.stop();
  EXPECT_EQ(cargo.use_count(), 1);
}

TEST_P(resident_entities, give_the_rest_of_a_burst_to_a_new_object_after_an_exception) {
  play([&](int left, call_context&) {
    if (left != 0) return;
    for (int count = 0; count < 1500; ++count) tell(7);
    tell(player::fatal);
    for (int value = 0; value < 1500; ++value) tell(value);
  });
  EXPECT_EQ(heard(), numbers_below(1500));
}

TEST_P(resident_entities, see_no_send_that_their_validator_rejects) {
  const auto value_of = [](const player::requests& request) {
    const auto* const message = std::get_if<player::number>(&request.value);
    return message != nullptr ? message->value : 0;
  };
  add_players({.interceptors = {validate::rules<player::requests>()
                                    .request(value_of, validate::number_bounds("value", 0, hops))
                                    .rejecting()}});
  play([&](int left, call_context&) {
    if (left % 2 != 0) return;
    if (left % 500 == 0) tell(hops + 1);
    tell((hops - left) / 2);
  });
  EXPECT_EQ(heard(), numbers_below((hops / 2) + 1));
}

TEST_P(resident_entities, keep_a_timer_through_handlers_that_do_not_look_at_it) {
  std::latch has_rung(1);
  const std::function<void(int, call_context&)> ring = [&](int, call_context&) {
    has_rung.count_down();
  };
  play([&](int left, call_context& context) {
    if (left == hops / 2) this_key(context).set_timer("kept", 50ms, player::token{.action = &ring});
    if (left == hops / 4) this_key(context).set_timer("other", 1h, player::token{.action = &ring});
  });
  has_rung.wait();
  EXPECT_EQ(heard(), std::vector<int>());
  host_.stop();
}

INSTANTIATE_TEST_SUITE_P(threads, resident_entities, testing::Values(1U, 4U));

class residents_with_siblings : public resident_entities {};

TEST_P(residents_with_siblings, leave_a_loop_whose_handler_holds_its_thread_with_their_messages) {
  std::vector<int> seen;
  play([&](int left, call_context&) {
    if (left % 2 == 0) tell((hops - left) / 2);
    if (left != 0) return;
    std::jthread([&] { seen = heard(); }).join();
  });
  EXPECT_EQ(seen, numbers_below((hops / 2) + 1));
}

INSTANTIATE_TEST_SUITE_P(threads, residents_with_siblings, testing::Values(2U, 4U));

}  // namespace
}  // namespace troupe::test::residents
