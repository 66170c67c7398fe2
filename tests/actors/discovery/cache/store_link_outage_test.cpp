#include "tests/actors/discovery/cache/store_link_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(store_link_test, without_a_connection_a_get_fails_at_once) {
  EXPECT_EQ(get()->code(), errc::unavailable);
  EXPECT_TRUE(io_->calls.empty());
}

TEST_F(store_link_test, a_get_without_a_reply_fails_at_its_timeout_and_a_late_reply_is_ignored) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  advance(4ms);
  EXPECT_TRUE(reply->open());
  advance(2ms);
  EXPECT_EQ(reply->code(), errc::deadline_exceeded);
  notify({.call = io_->calls[0],
          .type = kind::value,
          .bytes = std::make_shared<const std::string>("x"),
          .ttl = 5s});
  EXPECT_EQ(reply->answer_count, 1);
}

TEST_F(store_link_test, holds_a_request_until_its_timeout_and_its_call_until_the_reply) {
  notify({.call = 0, .type = kind::up});
  get();
  EXPECT_EQ(held_counts(link_),
            (resource_counts{{"requests", 1}, {"calls", 1}, {"bytes of calls", 24}}));
  advance(6ms);
  EXPECT_EQ(held_counts(link_), (resource_counts{{"calls", 1}, {"bytes of calls", 24}}));
  notify({.call = io_->calls.at(0), .type = kind::value});
  EXPECT_EQ(held_counts(link_), resource_counts{});
}

TEST_F(store_link_test, a_broken_connection_fails_all_waiting_gets) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  notify({.call = 0, .type = kind::down, .bytes = {}, .ttl = {}, .reason = "it died"});
  EXPECT_EQ(reply->code(), errc::unavailable);
  EXPECT_EQ(get()->code(), errc::unavailable);
  notify({.call = 0, .type = kind::up});
  EXPECT_TRUE(get()->open());
}

TEST_F(store_link_test, a_connection_without_a_reply_for_a_second_is_dropped) {
  notify({.call = 0, .type = kind::up});
  get();
  advance(999ms);
  EXPECT_EQ(io_->drops, 0);
  advance(200ms);
  EXPECT_EQ(io_->drops, 1);
}

TEST_F(store_link_test, each_kind_of_call_times_out_exactly_at_the_configured_timeout) {
  const std::vector<std::function<void()>> calls{[&] { get(); }, [&] { put(1); },
                                                 [&] { forget(); }};
  double timeouts = 0;
  for (const auto& call : calls) {
    start({.timeout = 17ms});
    notify({.type = kind::up});
    call();
    advance(17ms - 1ns);
    EXPECT_EQ(gauge("troupe_store_calls_total{outcome=timeout}"), timeouts);
    advance(1ns);
    EXPECT_EQ(gauge("troupe_store_calls_total{outcome=timeout}"), ++timeouts);
  }
}

TEST_F(store_link_test, a_later_get_has_a_timeout_of_its_own) {
  notify({.type = kind::up});
  get();
  advance(2ms);
  const auto later = get();
  advance(5ms - 1ns);
  EXPECT_TRUE(later->open());
  advance(1ns);
  EXPECT_EQ(error_of(later),
            (error{errc::deadline_exceeded, "the shared cache did not answer in time"}));
}

TEST_F(store_link_test, a_call_that_has_timed_out_is_not_counted_again_however_it_ends) {
  notify({.type = kind::up});
  for (const auto type : {kind::value, kind::done, kind::rejected, kind::lost, kind::down}) {
    get();
    advance(5ms);
    reply_to_last_call(type);
  }
  EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=timeout}", 5}}));
  EXPECT_EQ(status().calls, 5U);
  EXPECT_EQ(held_counts(link_), resource_counts{});
}

TEST_F(store_link_test, a_broken_connection_loses_each_open_call_once) {
  notify({.type = kind::up});
  EXPECT_EQ(gauge("troupe_store_connected"), 1);
  const auto response = get();
  put(1);
  disconnect("it died");
  EXPECT_EQ(gauge("troupe_store_connected"), 0);
  EXPECT_EQ(error_of(response),
            (error{errc::unavailable, "the connection to the shared cache broke"}));
  EXPECT_EQ(held_counts(link_), resource_counts{});
  reply_to_last_call(kind::lost);
  advance(2s);
  EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=lost}", 2}}));
  EXPECT_EQ(io_->drops, 0);
}

TEST_F(store_link_test, the_same_reason_of_an_outage_is_logged_once_until_the_store_is_up_again) {
  for (const auto* reason : {"refused", "refused", "no route", "no route"}) disconnect(reason);
  notify({.type = kind::up});
  disconnect("no route");
  EXPECT_EQ(log_->lines,
            (std::vector<std::string>{
                "warn shared_cache_down reason=refused", "warn shared_cache_down reason=no route",
                "info shared_cache_up", "warn shared_cache_down reason=no route"}));
}

TEST_F(store_link_test, each_stuck_connection_is_logged_and_dropped_once) {
  start({.stuck_after = 305ms});  // the link looks at the timeout of 5 ms and then every 100 ms
  for (int drops = 0; drops < 2; ++drops) {
    notify({.type = kind::up});
    log_->lines.clear();
    get();
    put(1);
    advance(305ms - 1ns);
    EXPECT_EQ(io_->drops, drops);
    advance(1ns);
    EXPECT_EQ(io_->drops, drops + 1);
    advance(1s);
    EXPECT_EQ(io_->drops, drops + 1);
    EXPECT_EQ(log_->lines, std::vector<std::string>{"warn shared_cache_stuck calls=2"});
    disconnect("it does not answer");
    advance(100ms);  // the last timer of this connection passes
  }
}

}  // namespace
}  // namespace troupe::test
