#include "runtime/service/keys/remembered_requests.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class requests_in_memory : public testing::Test {
 protected:
  static constexpr time_point start = time_point(1h);

  /// Returns the response of an earlier request, the code of a rejection, or "runs".
  std::string submit(const std::string& entity, const call_attributes& attributes, time_point now,
                     int value = 1) {
    auto request = remembered_request::of(attributes, to_any(value), type_, now);
    if (const std::optional<any_result> first =
            all_.find(entity, request, attributes.accepts_changed_request, type_)) {
      return *first ? std::to_string(*typed<int>(any_result(*first)))
                    : std::string(to_string(first->error().code));
    }
    request.set_response(to_any(10 * value), type_);
    all_.add(entity, request);
    return "runs";
  }

  const codec type_ = codec_of<int>();
  remembered_requests all_{1};  // so one request fills an entity
};

TEST_F(requests_in_memory, give_the_first_response_for_exactly_a_day) {
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start), "runs");
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start + 24h - 1ns), "10");
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start + 24h), "runs");
}

TEST_F(requests_in_memory, reject_another_request_with_the_same_key_unless_it_accepts_that) {
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start), "runs");
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start, 2), "bad_input");
  EXPECT_EQ(submit("ann", {.idempotency_key = "a", .accepts_changed_request = true}, start, 2),
            "10");
}

TEST_F(requests_in_memory, forget_none_to_make_room_within_ten_minutes) {
  EXPECT_EQ(submit("ann", {.idempotency_key = "a"}, start), "runs");
  EXPECT_EQ(submit("ann", {.idempotency_key = "b"}, start + 10min - 1ns), "overloaded");
  EXPECT_EQ(submit("ann", {.idempotency_key = "b"}, start + 10min), "runs");
}

TEST_F(requests_in_memory, make_room_at_once_without_a_minimum_age) {
  remembered_requests latest(1, duration{0});
  const auto of = [&](const std::string& key) {
    return remembered_request::of({.idempotency_key = key}, to_any(1), type_, start);
  };
  latest.add("ann", of("a"));
  EXPECT_FALSE(latest.find("ann", of("b"), true, type_));
  EXPECT_FALSE(latest.find("ann", of("a"), true, type_));
}

TEST_F(requests_in_memory, belong_to_one_entity_and_one_caller) {
  remembered_requests roomy(std::nullopt);
  const auto of = [&](const std::string& caller) {
    return remembered_request::of({.caller = caller, .idempotency_key = "a"}, to_any(1), type_,
                                  start);
  };
  roomy.add("ann", of("shop"));
  EXPECT_FALSE(roomy.find("ben", of("shop"), false, type_));
  EXPECT_FALSE(roomy.find("ann", of("bank"), false, type_));
  const any_result open = roomy.find("ann", of("shop"), false, type_).value_or(any_value());
  ASSERT_FALSE(open);
  EXPECT_EQ(open.error().code, errc::unavailable) << "The first one still runs.";
}

}  // namespace
}  // namespace troupe::detail
