#include <troupe/blocking_pool.hpp>
#include <troupe/foreign_tasks.hpp>
#include <troupe/task.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Counts the frames in which it lives.
struct frame_mark {
  explicit frame_mark(int& counter) : count(counter) { ++count; }
  frame_mark(const frame_mark&) = delete;
  frame_mark& operator=(const frame_mark&) = delete;
  ~frame_mark() { --count; }
  int& count;
};

class a_coroutine : public virtual_node {
 protected:
  template <class Handler>
  int_service add(Handler handler, const service_options& options = {}) {
    auto added = services_.add_function("outer", std::move(handler), options);
    settle();
    return added;
  }
  task<int> marked_call(int value) {
    const frame_mark mark(frames_);
    co_return co_await inner_.call(value);
  }

  int_service inner_ = add_holding("inner", {.breaker = {.enabled = false}});
  int frames_ = 0;
};

TEST_F(a_coroutine, lets_its_worker_serve_other_requests_while_it_waits) {
  const auto outer = add([this, sum = 0](const int& value) mutable -> task<int> {
    const result<int> part = co_await marked_call(value);
    if (!part) co_return part.error();
    co_return sum += *part + value;
  });
  const auto first = send(outer, 1);
  const auto second = send(outer, 2);
  const auto third = send(outer, 3);
  respond(1, 20);
  EXPECT_EQ(*first + " " + *second, "open 22");
  respond(0, 10);
  respond(2, error{errc::bad_input, "no"});
  EXPECT_EQ(*first + " " + *third, "33 bad_input: no");
  EXPECT_EQ(frames_, 0);
}

TEST_F(a_coroutine, passes_on_its_deadline_ids_and_attributes) {
  std::vector<call_context> seen;
  const auto record = services_.add_function(
      "record", [&](const int& /*value*/, call_context& context) { seen.push_back(context); });
  const auto outer = add([&](const int& value, call_context& context) -> task<int> {
    seen.push_back(context);
    static_cast<void>(co_await record.call(value));
    static_cast<void>(co_await record.call(value).within(1s));
    static_cast<void>(co_await record.call(value).within(std::chrono::hours::max()));
    co_return 1;
  });
  EXPECT_EQ(*send(outer.with_attributes({.routing_key = "alice"}), 1, 5s), "1");
  ASSERT_EQ(seen.size(), 4U);
  EXPECT_EQ(seen[1].deadline(), now() + 5s);
  EXPECT_EQ(seen[2].deadline(), now() + 1s);
  EXPECT_EQ(seen[3].deadline(), now() + 5s);
  EXPECT_EQ(seen[2].id(), seen[0].id());
  EXPECT_EQ(seen[2].trace(), seen[0].trace());
  EXPECT_EQ(seen[2].attributes(), (call_attributes{"services/outer", "alice"}));
}

TEST_F(a_coroutine, sleeps_for_its_time_and_ends_where_the_deadline_finds_it) {
  int rounds = 0;
  const auto outer = add([&](const int& count, call_context& context) -> task<int> {
    const frame_mark mark(frames_);
    for (int round = 0; round < count; ++round, ++rounds) co_await context.sleep(1s);
    co_return count;
  });
  const auto brief = send(outer, 2);
  advance(2s - 1ns);
  EXPECT_EQ(*brief, "open");
  advance(1ns);
  EXPECT_EQ(*brief, "2");
  const auto endless = send(outer, 1000, 3500ms);
  advance(10s);
  EXPECT_TRUE(endless->starts_with("deadline_exceeded")) << *endless;
  EXPECT_EQ(rounds, 5);
  EXPECT_EQ(frames_, 0);
}

TEST_F(a_coroutine, awaits_a_callback_until_it_is_called_dropped_cancelled_or_late) {
  std::vector<troupe::reply<int>> callbacks;
  const auto start = [&](const troupe::reply<int>& done) { callbacks.push_back(done); };
  const auto outer = add([&](const int& /*value*/) -> task<int> {
    const frame_mark mark(frames_);
    co_return co_await from_callback<int>(start).within(1s);
  });
  std::stop_source source;
  const auto called = send(outer, 0);
  const auto late = send(outer, 0);
  const auto cancelled = send(outer.with_attributes({.cancel = source.get_token()}), 0);
  const auto dropped = send(outer, 0);
  callbacks.at(0)(7);
  callbacks.at(0)(8);
  callbacks.pop_back();
  source.request_stop();
  advance(1s - 1ns);
  EXPECT_EQ(*called + " " + *late, "7 open");
  EXPECT_EQ(*dropped, "unavailable: the callback was dropped without a call");
  EXPECT_EQ(*cancelled, "cancelled: the call was cancelled");
  EXPECT_EQ(frames_, 1);
  advance(1ns);
  for (const auto& done : callbacks) done(9);
  settle();
  EXPECT_EQ(*late, "deadline_exceeded: no callback before the deadline");
  EXPECT_EQ(frames_, 0);
}

struct foreign_number {
  [[nodiscard]] bool await_ready() const { return text == "0"; }
  void await_suspend(std::coroutine_handle<> handle) const { waiting->push_back(handle); }
  [[nodiscard]] int await_resume() const { return std::stoi(text); }

  std::string text;
  std::vector<std::coroutine_handle<>>* waiting;
};

TEST_F(a_coroutine, awaits_a_foreign_object_that_may_throw_or_outlive_it) {
  std::vector<std::coroutine_handle<>> waiting;
  const auto outer = add([&](const int& value) -> task<int> {
    const foreign_number number{value < 0 ? std::string(99, 'x') : std::to_string(value), &waiting};
    try {
      co_return co_await from_awaitable<int>(number);
    } catch (const std::invalid_argument&) {
      co_return -100;
    }
  });
  EXPECT_EQ(*send(outer, 0), "0");
  const auto good = send(outer, 5);
  const auto thrown = send(outer, -1);
  const auto late = send(outer, -1, 1s);
  advance(2s);
  ASSERT_EQ(waiting.size(), 3U);
  for (const auto handle : waiting) handle.resume();
  settle();
  EXPECT_EQ(*good + " " + *thrown, "5 -100");
  EXPECT_TRUE(late->starts_with("deadline_exceeded")) << *late;
}

TEST_F(a_coroutine, waits_for_all_calls_at_once) {
  const auto outer = add([this](const int& count) -> task<int> {
    const auto [left, right] = co_await when_all(inner_.call(1), inner_.call(2));
    std::vector<task<int>> calls;
    calls.reserve(static_cast<std::size_t>(count));
    for (int index = 0; index < count; ++index) calls.push_back(inner_.call(3));
    const auto more = co_await when_all(std::move(calls));
    co_return *left + (right ? 0 : 100) + (more.empty() ? 0 : *more.back());
  });
  const auto none = send(outer, 0);
  EXPECT_EQ(handled_, (std::vector{1, 2}));
  respond(1, error{errc::bad_input, "no"});
  EXPECT_EQ(*none, "open");
  respond(0, 7);
  EXPECT_EQ(*none, "107");
  const auto two = send(outer, 2);
  for (const int index : {2, 3, 5, 4}) respond(static_cast<std::size_t>(index), index);
  EXPECT_EQ(*two, "7");
}

TEST_F(a_coroutine, gets_the_first_value_and_cancels_the_other_calls) {
  const auto outer = add([this](const int& /*value*/) -> task<int> {
    co_return co_await when_first(marked_call(1), marked_call(2), marked_call(3));
  });
  const auto won = send(outer, 0);
  respond(0, error{errc::bad_input, "no"});
  EXPECT_EQ(*won, "open");
  respond(2, 30);
  EXPECT_EQ(*won, "30");
  EXPECT_EQ(open_in_node(), 0U);
  EXPECT_EQ(frames_, 0);
  const auto lost = send(outer, 0);
  for (const int index : {5, 3, 4})
    respond(static_cast<std::size_t>(index), error{errc::bad_input, std::to_string(index)});
  EXPECT_EQ(*lost, "bad_input: 4");
}

TEST_F(a_coroutine, is_not_resumed_by_the_loser_of_a_race_that_is_over) {
  const auto outer = add([this](const int& /*value*/, call_context& context) -> task<int> {
    co_await context.sleep(0s);
    co_return co_await inner_.call(*co_await when_first(inner_.call(1), inner_.call(2)));
  });
  const auto response = send(outer, 0);
  advance(1ms);
  respond(0, 10);
  EXPECT_EQ(*response, "open");
  EXPECT_EQ(handled_, (std::vector{1, 2, 10}));
  respond(2, 100);
  EXPECT_EQ(*response, "100");
}

TEST_F(a_coroutine, that_throws_after_a_wait_is_blamed_and_the_others_go_on) {
  const auto checked = [this](int value) -> task<int> {
    if (*co_await marked_call(value) == 0) throw std::runtime_error("zero");
    co_return value;
  };
  const auto outer = add(
      [&](const int& value) -> task<int> {
        const auto [only] = co_await when_all(checked(value));
        co_return only;
      },
      {.idempotent = true});
  const auto guilty = send(outer, 1);
  const auto innocent = send(outer, 2);
  respond(0, 0);
  EXPECT_EQ(frames_, 2) << "of the innocent request and of the retry";
  respond(1, 5);
  EXPECT_EQ(*innocent, "2");
  advance(200ms);
  respond(2, 0);
  EXPECT_EQ(*guilty, "poisoned: zero");
  EXPECT_EQ(handled_, (std::vector{1, 2, 1}));
}

TEST_F(a_coroutine, is_destroyed_with_its_worker_and_its_caller_gets_an_error) {
  const auto outer =
      add([this](const int& value) { return marked_call(value); }, {.retries = {.attempts = 1}});
  const auto response = send(outer, 1);
  EXPECT_EQ(frames_, 1);
  kill("outer/workers/worker-1");
  EXPECT_EQ(frames_, 0);
  EXPECT_EQ(*response, "unavailable: the worker ended before it responded");
  respond(0, 1);
  const auto stopped = send(outer, 2);
  services_.remove("outer");
  EXPECT_EQ(frames_, 0);
  EXPECT_NE(*stopped, "open");
}

TEST_F(a_coroutine, takes_its_work_back_in_a_shielded_call_after_a_cancellation) {
  const auto outer = add([this](const int& value, call_context& context) -> task<int> {
    const frame_mark mark(frames_);
    if (co_await inner_.call(value)) co_return 1;
    static_cast<void>(co_await inner_.call(100).shielded(1s));
    co_await context.sleep(1h);
    co_return 0;
  });
  std::stop_source source;
  const auto response = send(outer.with_attributes({.cancel = source.get_token()}), 1);
  source.request_stop();
  settle();
  EXPECT_EQ(*response, "cancelled: the call was cancelled");
  EXPECT_EQ(handled_, (std::vector{1, 100}));
  EXPECT_EQ(frames_, 1);
  respond(1, 0);
  EXPECT_EQ(frames_, 0);
}

TEST_F(a_coroutine, awaits_many_tasks_that_never_wait_without_filling_the_stack) {
  const auto nothing = []() -> task<void> { co_return; };
  const auto outer = add([&](const int& count) -> task<int> {
    int done = 0;
    while (done < count && co_await nothing()) ++done;
    co_return done;
  });
  EXPECT_EQ(*send(outer, 100'000), "100000");
}

TEST_F(a_coroutine, awaits_the_value_or_the_error_of_a_blocking_function) {
  const blocking_pool pool(services_, "pool", 1);
  const auto outer = add([&](const int& value) -> task<int> {
    const auto checked = co_await pool.run(
        [value] { return value > 0 ? error{} : error{errc::bad_input, "not positive"}; });
    if (!checked) co_return checked.error();
    co_return co_await pool.run([value] { return 2 * value; });
  });
  EXPECT_EQ(*send(outer, 2), "4");
  EXPECT_EQ(*send(outer, 0), "bad_input: not positive");
}

}  // namespace
}  // namespace troupe::test
