// Services with the option `batch`, from the caller to the handler and back.

#include <algorithm>
#include <numeric>

#include "tests/runtime/service/virtual_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class batches : public virtual_node {
 protected:
  using numbers = std::vector<int>;
  using results = std::vector<result<int>>;
  static constexpr int throwing = -1;
  static constexpr int invalid = -2;
  static constexpr int left_out = -3;

  results doubled(const request_batch<int>& requests) {
    seen_.emplace_back(requests.begin(), requests.end());
    results out;
    for (const int value : requests) {
      if (value == throwing) throw std::runtime_error("thrown");
      if (value == invalid) out.emplace_back(error{errc::bad_input, "invalid"});
      if (value >= 0) out.emplace_back(2 * value);
    }
    return out;
  }
  int_service add_instant(const service_options& options) {
    return services_.add_function(
        "a", [this](const request_batch<int>& requests) { return doubled(requests); }, options);
  }
  /// A batch takes 8 ms, and 1 ms for each request.
  int_service add_costly(const service_options& options) {
    const auto handle = [this](const request_batch<int>& requests,
                               call_context& context) -> task<results> {
      co_await context.sleep(8ms + static_cast<int>(requests.size()) * 1ms);
      co_return doubled(requests);
    };
    auto added = services_.add_function("a", handle, options);
    settle();
    return added;
  }

  /// Sends all requests at once, and returns their responses a second later.
  texts burst(const int_service& target, const numbers& values, duration max_time = 1s) {
    texts responses(values.size());
    for (std::size_t index = 0; index < values.size(); ++index) {
      target.call(values[index], max_time, [&responses, index](const result<int>& response) {
        responses[index] += describe(response);
      });
    }
    pass_time(1s);
    return responses;
  }
  static numbers first_numbers(std::size_t count) {
    numbers out(count);
    std::iota(out.begin(), out.end(), 0);
    return out;
  }
  void pass_time(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) continue;
  }
  [[nodiscard]] std::vector<std::size_t> sizes() const {
    std::vector<std::size_t> out;
    out.reserve(seen_.size());
    for (const numbers& batch : seen_) out.push_back(batch.size());
    return out;
  }
  double batch_metric(const std::string& name) {
    return metric("troupe_service_batch_" + name + "{service=\"services/a\"}");
  }

  std::vector<numbers> seen_;
};

TEST_F(batches, each_request_gets_its_own_result_or_error) {
  EXPECT_EQ(burst(add_instant({.batch = {.max_size = 3}}), {1, invalid, 3, 4}),
            (texts{"2", "bad_input: invalid", "6", "8"}));
  EXPECT_EQ(seen_, (std::vector<numbers>{{1, invalid, 3}, {4}}));
  EXPECT_EQ(batch_metric("size_count"), 2);
  EXPECT_EQ(batch_metric("size_sum"), 4);
  EXPECT_EQ(requests_total("a", "good"), 3);
}

TEST_F(batches, without_the_option_the_handler_gets_one_request_at_a_time) {
  EXPECT_EQ(burst(add_costly({}), {1, invalid}), (texts{"2", "bad_input: invalid"}));
  EXPECT_EQ(seen_, (std::vector<numbers>{{1}, {invalid}}));
  EXPECT_EQ(batch_metric("size_count"), -1);
}

TEST_F(batches, a_wrong_number_of_results_is_an_error_for_all) {
  const auto target = add_instant({.batch = {.max_size = 4}});
  const std::string text =
      "internal: the handler must give one result for each request of a batch, but gave 1 for 2";
  EXPECT_EQ(burst(target, {left_out, 1}), (texts{text, text}));
}

TEST_F(batches, quick_and_blocking_workers_get_batches_too) {
  const auto target = add_instant({.batch = {.max_size = 4}});
  for (int count = 0; count < 200; ++count) ASSERT_EQ(*send(target, 1), "2");
  EXPECT_EQ(burst(target, {1, 2}), (texts{"2", "4"}));
  EXPECT_EQ(seen_.back(), (numbers{1, 2}));
  services_.remove("a");
  EXPECT_EQ(burst(add_instant({.blocking = true, .batch = {.max_size = 4}}), {3, 4}),
            (texts{"6", "8"}));
  EXPECT_EQ(seen_.back(), (numbers{3, 4}));
}

TEST_F(batches, an_idle_service_does_not_wait) {
  const auto target = add_costly({.batch = {.max_size = 8, .max_wait = 1s}});
  burst(target, first_numbers(9));
  for (int count = 0; count < 3; ++count) {
    const time_point start = now();
    EXPECT_EQ(describe(target.call(1, 1s)), "2");
    EXPECT_EQ(now() - start, 9ms);
  }
  EXPECT_EQ(batch_metric("wait_seconds_total"), 0);
}

TEST_F(batches, callers_that_come_back_at_once_share_one_batch) {
  const auto target = add_costly({.batch = {.max_size = 8}});
  const auto first = send(target, 0);
  for (const int value : {1, 2, 3}) send(target, value);
  while (seen_.size() < 2) ASSERT_TRUE(host_->advance(now() + 1s));
  settle();
  for (const int value : {4, 5, 6}) {
    pass_time(500us);
    send(target, value);
  }
  pass_time(1s);
  EXPECT_EQ(seen_, (std::vector<numbers>{{0}, {1, 2, 3}, {4, 5, 6}}));
  EXPECT_DOUBLE_EQ(batch_metric("wait_seconds_total"), 0.001);
}

TEST_F(batches, a_wait_ends_after_max_wait) {
  const auto target = add_costly({.batch = {.max_size = 8, .max_wait = 300us}});
  burst(target, {0});
  for (const int value : {1, 2, 3}) target.call(value, 1s, [](const result<int>&) {});
  pass_time(11ms);
  const time_point start = now();
  EXPECT_EQ(describe(target.call(4, 1s)), "8");
  EXPECT_EQ(now() - start, 9300us);
}

TEST_F(batches, a_short_deadline_makes_the_batch_smaller) {
  const auto target = add_costly({.batch = {.max_size = 64}});
  burst(target, first_numbers(65));
  seen_.clear();
  std::string urgent;
  target.call(1, 20ms, [&](const result<int>& response) { urgent = describe(response); });
  burst(target, first_numbers(63));
  EXPECT_EQ(urgent, "2");
  EXPECT_EQ(sizes(), (std::vector<std::size_t>{8, 56}));
}

// Full batches can serve 16 requests in 24 ms, which is 2,000 in the 3 s.
TEST_F(batches, overload_does_not_shrink_the_batches) {
  const auto target = add_costly({.breaker = {.enabled = false}, .batch = {.max_size = 16}});
  int in_time = 0;
  for (int count = 0; count < 6000; ++count) {
    target.call(1, 100ms, [&](const result<int>& response) { in_time += response ? 1 : 0; });
    pass_time(500us);
  }
  pass_time(1s);
  EXPECT_GE(in_time, 2000);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(batches, a_batch_that_crashes_is_split_until_the_request_at_fault_is_alone) {
  const auto target = add_instant({.idempotent = true, .batch = {.max_size = 8}});
  EXPECT_EQ(burst(target, {0, 1, 2, 3, 4, throwing, 6, 7}),
            (texts{"0", "2", "4", "6", "8", "poisoned: thrown", "12", "14"}));
  EXPECT_EQ(std::ranges::count(seen_, numbers{throwing}), 2);
  EXPECT_EQ(std::ranges::count(seen_, numbers{0, 1, 2, 3}), 1);
  EXPECT_EQ(batch_metric("crashes_total"), 3);
  EXPECT_EQ(starts_of("a/workers/worker-1"), 6U);
}

TEST_F(batches, innocent_requests_need_no_budget_of_retries) {
  const auto target = add_costly({.workers = 2,
                                  .idempotent = true,
                                  .retries = {.ratio = 0, .reserve = 0},
                                  .batch = {.max_size = 256}});
  numbers values = first_numbers(300);
  values[0] = values[77] = values[299] = throwing;
  const texts responses = burst(target, values, 1min);
  for (std::size_t index = 0; index < values.size(); ++index) {
    const bool is_at_fault = values[index] == throwing;
    EXPECT_TRUE(responses[index].starts_with(is_at_fault ? "crashed" : std::to_string(2 * index)))
        << index << ": " << responses[index];
  }
}

TEST_F(batches, with_one_attempt_no_request_runs_twice_and_none_is_poisoned) {
  const auto target = add_instant({.retries = {.attempts = 1}, .batch = {.max_size = 8}});
  const std::string text =
      "crashed: thrown; that ended a batch, whose requests are not tried again";
  EXPECT_EQ(burst(target, {1, throwing}), (texts{text, text}));
  EXPECT_EQ(seen_.size(), 1U);
}

TEST_F(batches, the_batch_of_a_killed_worker_is_sent_again_whole) {
  const auto target = add_costly({.idempotent = true, .batch = {.max_size = 8}});
  int sum = 0;
  for (const int value : {1, 2, 3})
    target.call(value, 1s, [&](const result<int>& twice) { sum += *twice; });
  pass_time(1ms);
  kill("a/workers/worker-1");
  pass_time(1s);
  EXPECT_EQ(sum, 12);
  EXPECT_EQ(seen_, (std::vector<numbers>{{1, 2, 3}}));
}

TEST_F(batches, a_cancellation_or_a_deadline_ends_only_its_own_request) {
  std::vector<troupe::reply<results>> open;
  std::string callers;
  const auto hold = [&](const request_batch<int>& requests, call_context& context,
                        const troupe::reply<results>& respond) {
    for (std::size_t index = 0; index < requests.size(); ++index)
      callers += requests.context(index).attributes().caller;
    EXPECT_EQ(context.remaining(), 1min);
    open.push_back(respond);
  };
  const auto target = services_.add_function("a", hold, {.batch = {.max_size = 8}});
  settle();
  std::stop_source cancel;
  texts responses;
  const auto keep = [&](const result<int>& response) { responses.push_back(describe(response)); };
  target.with_attributes({.caller = "x", .cancel = cancel.get_token()}).call(1, 1min, keep);
  target.with_attributes({.caller = "y"}).call(2, 10ms, keep);
  target.with_attributes({.caller = "z"}).call(3, 1s, keep);
  pass_time(20ms);
  cancel.request_stop();
  settle();
  open.at(0)(results{10, 20, 30});
  settle();
  EXPECT_EQ(callers, "xyz");
  EXPECT_EQ(responses, (texts{"deadline_exceeded: no answer before the deadline",
                              "cancelled: the call was cancelled", "30"}));
  const auto next = send(target, 4);
  open.at(1)(error{errc::unavailable, "for all"});
  settle();
  EXPECT_EQ(*next, "unavailable: for all");
}

TEST_F(batches, a_request_that_expires_on_its_way_to_the_worker_is_left_out) {
  const auto target = add_instant({.blocking = true, .batch = {.max_size = 8}});
  texts responses(2);
  target.call(1, 1ms, [&](const result<int>& response) { responses[0] = describe(response); });
  target.call(2, 1s, [&](const result<int>& response) { responses[1] = describe(response); });
  while (batch_metric("size_count") == 0) ASSERT_TRUE(scheduler().try_run_once());
  scheduler().clock().current_time += 1ms;
  settle();
  EXPECT_TRUE(contains(responses[0], "deadline_exceeded"));
  EXPECT_EQ(responses[1], "4");
  EXPECT_EQ(seen_, (std::vector<numbers>{{2}}));
}

TEST_F(batches, options_that_cannot_hold_are_rejected) {
  const auto problem = [this](const service_options& options) {
    return thrown_by<std::invalid_argument>([&] { add_instant(options); });
  };
  EXPECT_TRUE(contains(problem({.batch = {.max_size = 0}}), "max_size is 1 to 1024"));
  EXPECT_TRUE(contains(problem({.batch = {.max_size = 1025}}), "max_size is 1 to 1024"));
  EXPECT_TRUE(contains(problem({.batch = {.max_wait = -1ns}}), "max_wait is 0 to one minute"));
  EXPECT_TRUE(
      contains(problem({.retries = {.hedge_ratio = 0.1}, .batch = {.max_size = 2}}), "hedge"));
  EXPECT_TRUE(contains(problem({.waiting_limit = 7, .batch = {.max_size = 8}}), "waiting_limit"));
  EXPECT_TRUE(contains(
      thrown_by<std::invalid_argument>([this] { add_holding("b", {.batch = {.max_size = 2}}); }),
      "the handler must take a troupe::request_batch"));
}

}  // namespace
}  // namespace troupe::test
