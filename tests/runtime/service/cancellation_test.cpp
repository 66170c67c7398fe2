#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class a_cancellation : public virtual_node {
 protected:
  int_service cancellable(const int_service& target) {
    return target.with_attributes({.cancel = source_.get_token()});
  }
  void cancel() {
    source_.request_stop();
    settle();
  }

  std::stop_source source_;
  const std::string cancelled_ = "cancelled: the call was cancelled";
};

TEST_F(a_cancellation, ends_running_queued_held_and_later_calls_and_no_others) {
  const auto target =
      add_holding("a", {.concurrent = 1, .bulkhead = {.concurrent = 3, .waiting = 9}});
  const auto running = send(cancellable(target), 1);
  const auto queued = send(cancellable(target), 2);
  const auto other = send(target, 3);
  const auto held = send(cancellable(target), 4);
  cancel();
  for (const auto& outcome : {running, queued, held, send(cancellable(target), 5)})
    EXPECT_EQ(*outcome, cancelled_);
  EXPECT_EQ(handled_, (std::vector{1, 3}));
  respond(0, 10);
  respond(1, 30);
  EXPECT_EQ(*running + ", " + *other, cancelled_ + ", 30");
  EXPECT_EQ(open_in_node(), 0U);
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(a_cancellation, after_the_response_leaves_the_next_call_alone) {
  const auto target = add_holding("a");
  const auto first = send(cancellable(target), 1);
  respond(0, 10);
  const auto second = send(target, 2);
  cancel();
  EXPECT_EQ(*first + " " + *second, "10 open");
}

TEST_F(a_cancellation, reaches_a_bare_worker) {
  const auto response = send(cancellable(add_bare("a")), 1);
  cancel();
  EXPECT_EQ(*response, cancelled_);
}

TEST_F(a_cancellation, reaches_nested_calls_also_if_they_have_a_token_of_their_own) {
  const auto inner = add_holding("inner");
  std::vector<std::stop_source> own(2);
  std::vector<call_context> contexts;
  const auto outer = services_.add_function(
      "outer", [&](const int& index, call_context& context, const troupe::reply<int>& respond) {
        contexts.push_back(context);
        inner.with_attributes({.cancel = own.at(static_cast<std::size_t>(index)).get_token()})
            .call(index, context, respond);
      });
  const auto first = send(cancellable(outer), 0);
  const auto second = send(cancellable(outer), 1);
  own[0].request_stop();
  settle();
  EXPECT_EQ(*first + ", " + *second, cancelled_ + ", open");
  EXPECT_FALSE(contexts[1].expired());
  cancel();
  EXPECT_TRUE(contexts[1].cancelled() && contexts[1].expired());
  EXPECT_EQ(open_in_node(), 0U);
}

class a_timer : public virtual_node {
 protected:
  struct ticking {
    ticking(worker_context& context, texts& log) : events(log) {
      period = context.timers.every(1s, [this](call_context&) { events.emplace_back("tick"); });
    }
    int operator()(const int& seconds, call_context& context) {
      if (seconds == 0) period.cancel();
      if (seconds < 0) context.timers().after(1s, [](call_context&) { throw std::exception(); });
      if (seconds <= 0) return 0;
      context.timers().after(std::chrono::seconds(seconds), [this](call_context& own) {
        events.push_back("alarm with " + std::to_string(own.remaining() / 1s) + " s");
      });
      return 1;
    }
    texts& events;
    worker_timer period;
  };

  texts events_;
  int_service target_ = services_.add_workers(
      "a", [this](worker_context& context) { return ticking(context, events_); }, {.deadline = 3s});
};

TEST_F(a_timer, runs_at_its_time_with_a_context_until_it_is_cancelled) {
  advance(500ms);
  send(target_, 2);
  advance(2s - 1ns);
  EXPECT_EQ(events_, (texts{"tick", "tick"}));
  send(target_, 0);
  advance(1ns);
  EXPECT_EQ(events_.back(), "alarm with 3 s");
  advance(1h);
  EXPECT_EQ(events_.size(), 3U);
}

TEST_F(a_timer, ends_with_its_worker_and_its_exception_is_a_crash) {
  send(target_, 0);
  send(target_, 2);
  send(target_, -1);
  advance(2500ms);
  EXPECT_EQ(starts_of("a/workers/worker-1"), 2U);
  EXPECT_EQ(events_, texts{"tick"});
}

}  // namespace
}  // namespace troupe::test
