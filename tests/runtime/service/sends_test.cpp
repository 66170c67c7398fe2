// Sends, own handles and several messages, for services without keys.

#include <troupe/actor_ref.hpp>

#include <numeric>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::sends {
namespace {

using namespace std::chrono_literals;

class a_send : public virtual_node {
 protected:
  /// It rejects -1, and throws at -2.
  service<int, success> add_receiver(const service_options& options = {}, duration time = 1ms) {
    const auto receive = [this, time](const int& value, call_context& context) -> task<success> {
      if (value == -1) co_return error{errc::bad_input, "not this one"};
      if (value == -2) throw std::runtime_error("broken");
      co_await context.sleep(time);
      received_.push_back(value);
      co_return success{};
    };
    auto added = services_.add_function("receiver", receive, options);
    settle();
    return added;
  }
  void pass(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) {
    }
  }
  double lost(const std::string& code) {
    return metric(R"(troupe_lost_messages_total{reason=")" + code +
                  R"(",receiver="services/receiver"})");
  }
  static std::vector<int> first_numbers(std::size_t count) {
    std::vector<int> numbers(count);
    std::iota(numbers.begin(), numbers.end(), 0);
    return numbers;
  }

  std::vector<int> received_;
};

TEST_F(a_send, keeps_its_order_and_outlasts_the_deadline_of_calls) {
  const auto receiver = add_receiver({.concurrent = 1}, 100ms);
  for (const int value : first_numbers(100)) EXPECT_FALSE(receiver.send(value));
  pass(11s);
  EXPECT_EQ(received_, first_numbers(100));
}

TEST_F(a_send, that_fails_is_counted_and_costs_none_of_the_thousand_behind_it) {
  const auto receiver = add_receiver();
  receiver.send(-1);
  receiver.send(-2);
  for (const int value : first_numbers(1000)) receiver.send(value);
  pass(5s);
  EXPECT_EQ(received_, first_numbers(1000));
  EXPECT_EQ(lost("bad_input"), 1);
  EXPECT_EQ(lost("poisoned"), 1);
}

TEST_F(a_send, beyond_the_bound_is_rejected_at_once_and_counted) {
  const auto receiver = add_receiver({.concurrent = 1, .waiting_limit = 9});
  for (const int value : first_numbers(10)) EXPECT_FALSE(receiver.send(value));
  EXPECT_EQ(receiver.send(10).code, errc::overloaded);
  pass(1s);
  EXPECT_EQ(received_, first_numbers(10));
  EXPECT_EQ(lost("overloaded"), 1);
}

TEST_F(a_send, to_a_removed_service_is_counted) {
  const auto receiver = add_receiver();
  services_.remove("receiver");
  EXPECT_EQ(receiver.send(1).code, errc::unavailable);
  EXPECT_EQ(lost("unavailable"), 1);
}

TEST_F(a_send, can_block_until_there_is_room) {
  const auto receiver = add_receiver({.concurrent = 1, .waiting_limit = 4}, 10ms);
  for (const int value : first_numbers(50)) EXPECT_FALSE(receiver.send_when_ready(value, 1s));
  EXPECT_EQ(receiver.send_when_ready(50, 0s).code, errc::deadline_exceeded);
  pass(1s);
  EXPECT_EQ(received_, first_numbers(50));
  EXPECT_EQ(lost("overloaded"), -1);
}

TEST_F(a_send, can_be_awaited_until_there_is_room) {
  const auto receiver = add_receiver({.concurrent = 1, .waiting_limit = 4});
  const auto sender = services_.add_function("sender", [receiver](const int& count) -> task<int> {
    for (int value = 0; value < count; ++value) {
      const result<success> sent = co_await receiver.send_when_ready(value);
      if (!sent) co_return sent.error();
    }
    co_return count;
  });
  EXPECT_EQ(*sender.call(50, 1s), 50);
  pass(1s);
  EXPECT_EQ(received_, first_numbers(50));
}

TEST_F(a_send, that_is_awaited_in_a_loop_lets_other_requests_run) {
  const auto receiver = services_.add_function("receiver", [](const int&) {});
  const auto sender =
      services_.add_function("sender", [this, receiver](const int& count) -> task<void> {
        for (int value = 0; value < count; ++value)
          std::ignore = co_await receiver.send_when_ready(value);
        received_.push_back(count);
      });
  sender.send(2000);
  sender.send(0);
  settle();
  EXPECT_EQ(received_, (std::vector{0, 2000}));
}

TEST_F(a_send, is_not_passed_by_a_call_of_its_sender_while_callers_take_turns) {
  const auto receiver = add_receiver({.concurrent = 1}, 10ms);
  const auto sender = services_.add_function(
      "sender", [receiver](const int& count, call_context& context) -> task<success> {
        for (int value = 0; value < count; ++value) receiver.send(value);
        co_await context.sleep(1s);
        co_return co_await receiver.call(count);
      });
  EXPECT_TRUE(sender.call(300, 5s));
  EXPECT_EQ(received_, first_numbers(301));
}

struct tally {
  struct count_down {
    int left;
  };
  struct read {};
  struct spell {};
  struct twice {};
  using requests = one_of<count_down, read, spell, twice>;

  void operator()(const count_down& request, call_context& context) {
    ++steps;
    if (request.left > 1) this_actor<tally>(context).send(count_down{request.left - 1});
  }
  int operator()(read /*request*/) const noexcept { return steps; }
  void operator()(const spell& /*request*/, const troupe::reply<std::string>& respond) const {
    respond(std::to_string(steps));
  }
  task<int> operator()(const twice& /*request*/, call_context& context) const {
    const result<int> own = co_await this_actor<tally>(context).call(read{});
    co_return steps + *own;
  }

  int steps = 0;
};

TEST_F(a_send, reaches_the_own_actor_whose_messages_each_have_a_type_of_response) {
  const actor_ref<tally> actor = services_.add<tally>("tally");
  actor.send(tally::count_down{7});
  settle();
  EXPECT_EQ(*actor.call(tally::read{}, 1s), 7);
  EXPECT_EQ(*actor.call(tally::spell{}, 1s), "7");
  EXPECT_EQ(*actor.call(tally::twice{}, 1s), 14);
}

TEST_F(a_send, needs_the_right_class_for_the_own_handle) {
  const auto other = services_.add_function("other", [](const int&, call_context& context) {
    this_actor<tally>(context).send(tally::read{});
  });
  EXPECT_NE(other.call(1, 1s).error().text.find("the class of the running"), std::string::npos);
}

TEST(a_named_message, has_the_encoding_of_any_and_is_invalid_when_cut) {
  using detail::named_message;
  const std::string content(300, 'x');
  std::string bytes = named_message::prefix_of("a.B");
  named_message::append_size(content.size(), bytes);
  bytes += content;
  EXPECT_EQ(bytes, "\x0a\x17type.googleapis.com/a.B\x12\xac\x02" + content);
  const named_message parsed = named_message::parse(bytes).value();
  EXPECT_EQ(parsed.type, "a.B");
  EXPECT_EQ(parsed.bytes, content);
  constexpr std::size_t end_of_type = 25;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_EQ(named_message::parse(bytes.substr(0, size)).has_value(), size == end_of_type) << size;
}

}  // namespace
}  // namespace troupe::test::sends
