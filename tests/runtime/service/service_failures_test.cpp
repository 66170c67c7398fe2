#include <gtest/gtest.h>
#include <troupe/node.hpp>

#include <atomic>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/bare_function.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

template <class Service>
errc code_of(const Service& service, typename Service::request_type request,
             duration max_time = long_time) {
  const auto response = service.call(std::move(request), max_time);
  return response ? errc::none : response.error().code;
}

TEST(a_failing_service, tries_a_request_again_after_its_worker_crashed) {
  node running(quiet());
  const auto crashes = std::make_shared<std::atomic<int>>(0);
  const auto service = running.add_function("moody",
                                            [crashes](const int& value) {
                                              if (crashes->fetch_add(1) == 0)
                                                throw std::runtime_error("once");
                                              return value;
                                            },
                                            {.idempotent = true});
  EXPECT_EQ(*service.call(7, long_time), 7);
}

TEST(a_failing_service, gives_up_a_request_that_crashes_its_workers) {
  node running(quiet());
  const auto service = running.add_function("picky",
                                            [](const int& value) {
                                              if (value == 13) throw std::runtime_error("unlucky");
                                              return value;
                                            },
                                            {.idempotent = true});
  EXPECT_EQ(code_of(service, 13), errc::poisoned);
  EXPECT_EQ(*service.call(7, long_time), 7);
}

TEST(a_failing_service, blames_a_request_that_crashes_its_worker_later) {
  node running(quiet());
  const auto identity = running.add_function("identity", [](const int& value) { return value; });
  const auto starts = std::make_shared<std::atomic<int>>(0);
  const auto service = running.add_workers(
      "picky",
      [=](worker_context&) {
        ++*starts;
        return [=](const int& value, call_context& context, const reply<int>& respond) {
          if (value == 12) throw std::runtime_error("at once");
          identity.call(value, context, [respond](const result<int>& same) {
            if (*same == 13) throw std::runtime_error("later");
            respond(*same);
          });
        };
      },
      {.idempotent = true});
  EXPECT_EQ(*service.call(7, long_time), 7);
  EXPECT_EQ(code_of(service, 12), errc::poisoned);
  EXPECT_EQ(code_of(service, 13), errc::poisoned);
  EXPECT_EQ(*service.call(7, long_time), 7);
  EXPECT_EQ(*starts, 5);
}

TEST(a_failing_service, does_not_try_again_if_another_service_crashed) {
  node running(quiet());
  const auto calls = std::make_shared<std::atomic<int>>(0);
  const auto service = running.add_function("caller", [calls](const int&) -> result<int> {
    ++*calls;
    return error{errc::crashed, "the other service crashed"};
  });
  EXPECT_EQ(code_of(service, 1), errc::crashed);
  EXPECT_EQ(*calls, 1);
}

struct recognising {
  static std::uint64_t work_id(const int& value) { return static_cast<std::uint64_t>(value); }
  int operator()(const int& value) const {
    if (value == 13) throw std::runtime_error("unlucky");
    return value;
  }
};

TEST(a_failing_service, rejects_work_that_has_crashed_workers_again_and_again) {
  node running(quiet());
  const auto service = running.add<recognising>("picky", {.idempotent = true});
  EXPECT_EQ(code_of(service, 13), errc::poisoned);
  EXPECT_EQ(code_of(service, 13), errc::poisoned);
  const auto rejected = service.call(13, long_time);
  EXPECT_EQ(rejected.error().text, "the same input killed its workers before");
}

struct picky_about_work {
  static std::uint64_t work_id(const int& value) {
    if (value == 13) throw std::runtime_error("unlucky");
    return static_cast<std::uint64_t>(value);
  }
  int operator()(const int& value) const { return value; }
};

TEST(a_failing_service, responds_with_an_error_if_its_work_id_throws) {
  node running(quiet());
  const auto service = running.add<picky_about_work>("picky");
  std::promise<errc> code;
  service.call(13, long_time, [&](const result<int>& response) {
    code.set_value(response ? errc::none : response.error().code);
  });
  EXPECT_EQ(code.get_future().get(), errc::crashed);
  EXPECT_EQ(code_of(service, 13), errc::crashed);
  EXPECT_EQ(*service.call(7, long_time), 7);
}

TEST(a_failing_service, keeps_the_state_that_a_worker_leaves_to_its_heir) {
  struct counter {
    explicit counter(worker_context& context) : total(context.heir.get<int>(0)) {}
    int operator()(const int& value) const {
      if (value < 0) throw std::runtime_error("negative");
      return *total += value;
    }
    std::shared_ptr<int> total;
  };
  node running(quiet());
  const auto service = running.add<counter>("counter");
  EXPECT_EQ(*service.call(2, long_time), 2);
  EXPECT_EQ(code_of(service, -1), errc::poisoned);
  EXPECT_EQ(*service.call(3, long_time), 5);
}

TEST(a_failing_service, responds_at_the_deadline_if_its_worker_does_not) {
  node running(quiet());
  const auto kept = std::make_shared<std::vector<reply<int>>>();
  const auto service = running.add_function(
      "slow", [kept](const int&, const reply<int>& respond) { kept->push_back(respond); });
  EXPECT_EQ(code_of(service, 1, 5ms), errc::deadline_exceeded);
  EXPECT_EQ(code_of(service, 1, 0ms), errc::deadline_exceeded);
  running.stop();
}

TEST(a_failing_service, reports_a_request_that_its_worker_dropped) {
  node running(quiet());
  const auto service = running.add_function("forgetful", [](const int&, const reply<int>&) {});
  EXPECT_EQ(code_of(service, 1), errc::unavailable);
}

TEST(a_failing_service, opens_its_breaker_and_obeys_orders_to_it) {
  node running(quiet());
  const auto service = running.add_function(
      "broken", [](const int&) -> result<int> { return error{errc::internal, "broken"}; },
      {.breaker = {.minimum_calls = 5, .open_time = std::chrono::hours(1)}});
  for (int i = 0; i < 5; ++i) EXPECT_EQ(code_of(service, 1), errc::internal);
  const auto rejected = service.call(1, long_time);
  EXPECT_EQ(rejected.error().code, errc::unavailable);
  EXPECT_GT(rejected.error().retry_after, 59min);
  EXPECT_FALSE(running.order_breaker("services/broken", breaker_order::force_closed));
  EXPECT_EQ(code_of(service, 1), errc::internal);
  EXPECT_EQ(running.order_breaker("services/other", breaker_order::reset).code, errc::bad_input);
}

TEST(a_failing_service, rejects_requests_beyond_its_limits) {
  node running(quiet());
  const auto kept = std::make_shared<std::vector<reply<int>>>();
  const auto service = running.add_function(
      "narrow", [kept](const int&, const reply<int>& respond) { kept->push_back(respond); },
      {.concurrent = 1, .waiting_limit = 1});
  std::promise<errc> first;
  std::promise<errc> second;
  const auto keep_code = [](std::promise<errc>& code) {
    return [&code](const result<int>& response) {
      code.set_value(response ? errc::none : response.error().code);
    };
  };
  service.call(1, long_time, keep_code(first));
  service.call(2, long_time, keep_code(second));
  EXPECT_EQ(code_of(service, 3), errc::overloaded);
  running.stop();
  EXPECT_NE(first.get_future().get(), errc::none);
  EXPECT_NE(second.get_future().get(), errc::none);
}

TEST(a_bare_worker, responds_at_the_deadline_and_rejects_requests_beyond_its_limits) {
  auto settings = quiet();
  settings.node.drain_time = 1ms;
  node running(settings);
  const auto kept = std::make_shared<std::vector<reply<int>>>();
  const auto service = add_bare_function(running, "direct",
                                         [kept](const int& value, const reply<int>& respond) {
                                           if (value == 0) return kept->push_back(respond);
                                           respond(value);
                                         },
                                         {.concurrent = 1, .waiting_limit = 1});
  EXPECT_EQ(*service.call(7, long_time), 7);
  EXPECT_EQ(code_of(service, 0, 5ms), errc::deadline_exceeded);
  service.call(0, long_time, [](const result<int>&) {});
  service.call(0, long_time, [](const result<int>&) {});
  EXPECT_EQ(code_of(service, 7), errc::overloaded);
  EXPECT_EQ(running.breakers().size(), 0U);
  EXPECT_EQ(running.metrics_text().find("service=\"services/direct\""), std::string::npos);
}

TEST(a_bare_worker, does_not_try_a_request_again) {
  node running(quiet());
  const auto service = add_bare_function(
      running, "bare", [](const int&) -> int { throw std::runtime_error("always"); });
  EXPECT_EQ(code_of(service, 1), errc::crashed);
}

TEST(a_failing_service, responds_to_calls_after_it_was_removed_and_after_the_node_has_stopped) {
  node running(quiet());
  const auto identity = [](const std::size_t& value) { return value; };
  const auto removed = running.add_function("removed", identity);
  const auto kept = running.add_function("kept", identity);
  running.remove("removed");
  EXPECT_EQ(code_of(removed, 1), errc::unavailable);
  EXPECT_EQ(*running.add_function("removed", identity).call(1, long_time), 1);
  running.stop();
  EXPECT_EQ(code_of(kept, 1), errc::stopping);
}

TEST(a_failing_service, answers_every_request_once_while_workers_crash_and_the_node_stops) {
  constexpr std::size_t total = 20'000;
  std::vector<std::atomic<int>> responses(total);
  {
    node running(quiet());
    const auto service = running.add_function("fragile",
                                              [](const std::size_t& value) {
                                                if (value % 100 == 0)
                                                  throw std::runtime_error("crash");
                                                return value;
                                              },
                                              {.workers = 3, .waiting_limit = total});
    std::thread stopper;
    for (std::size_t i = 0; i < total; ++i) {
      service.call(i, long_time, [&responses, i](const result<std::size_t>&) { ++responses[i]; });
      if (i == total / 2) stopper = std::thread([&] { running.stop(); });
    }
    stopper.join();
  }
  for (std::size_t i = 0; i < total; ++i) ASSERT_EQ(responses[i], 1) << "request " << i;
}

}  // namespace
}  // namespace troupe::test
