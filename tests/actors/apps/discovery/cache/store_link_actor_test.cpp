#include "tests/actors/apps/discovery/cache/store_link_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(store_link_test, a_get_is_answered_by_its_reply) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  ASSERT_EQ(io_->calls.size(), 1U);
  EXPECT_TRUE(reply->open());
  notify({.call = io_->calls[0],
          .type = kind::value,
          .bytes = std::make_shared<const std::string>("x"),
          .ttl = 5s});
  ASSERT_TRUE(reply->value);
  EXPECT_EQ(*reply->value->bytes, "x");
  EXPECT_EQ(reply->value->ttl, 5s);
}

TEST_F(store_link_test, a_value_over_the_limit_is_not_sent_to_the_store) {
  notify({.call = 0, .type = kind::up});
  caf::anon_send(link_, store_put{.key = {1, 2},
                                  .model_version = 3,
                                  .bytes = std::make_shared<const std::string>(101, 'x'),
                                  .ttl = 1s});
  settle();
  EXPECT_TRUE(io_->calls.empty());
  caf::anon_send(link_, store_put{.key = {1, 2},
                                  .model_version = 3,
                                  .bytes = std::make_shared<const std::string>(100, 'x'),
                                  .ttl = 1s});
  settle();
  EXPECT_EQ(io_->calls.size(), 1U);
}

TEST_F(store_link_test, when_the_link_dies_the_connection_stops_and_waiting_gets_fail) {
  notify({.call = 0, .type = kind::up});
  const auto reply = get();
  caf::anon_send_exit(link_, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(io_->stopped);
  EXPECT_EQ(reply->code(), errc::unavailable);
}

TEST_F(store_link_test, its_breaker_reports_its_status_and_applies_orders) {
  EXPECT_FALSE(request_now<breaker_status>(link_, breaker_query{})->value->connected);
  notify({.call = 0, .type = kind::up});
  const auto closed = request_now<breaker_status>(link_, breaker_query{});
  ASSERT_TRUE(closed->value);
  EXPECT_TRUE(closed->value->connected);
  EXPECT_EQ(closed->value->view.state, breaker_state::closed);
  const auto forced = request_now<breaker_status>(link_, breaker_order::force_open);
  ASSERT_TRUE(forced->value);
  EXPECT_EQ(forced->value->view.state, breaker_state::forced_open);
  EXPECT_EQ(get()->code(), errc::unavailable);
  EXPECT_TRUE(io_->calls.empty());
}

TEST_F(store_link_test, all_metrics_exist_from_the_start) {
  metric_values expected{{"troupe_store_connected", 0}, {"troupe_store_breaker_open", 0}};
  for (const std::string outcome :
       {"hit", "miss", "written", "failed", "lost", "timeout", "refused", "too_large"}) {
    expected["troupe_store_calls_total{outcome=" + outcome + "}"] = 0;
  }
  EXPECT_EQ(all_values(registry_), expected);
}

TEST_F(store_link_test, each_command_reaches_the_connection_unchanged_under_a_number_of_its_own) {
  notify({.type = kind::up});
  get();
  put(10);
  forget();
  ASSERT_EQ(io_->calls, (std::vector<std::uint64_t>{1, 2, (1ULL << 63U) + 1}));
  EXPECT_EQ(std::get<store_get>(io_->commands[0]).key, (content_hash{1, 2}));
  EXPECT_EQ(std::get<store_get>(io_->commands[0]).model_version, 3U);
  EXPECT_EQ(*std::get<store_put>(io_->commands[1]).bytes, "xxxxxxxxxx");
  EXPECT_EQ(std::get<store_put>(io_->commands[1]).ttl, 1s);
  EXPECT_EQ(std::get<store_forget>(io_->commands[2]).model_version, 3U);
  EXPECT_EQ(held_counts(link_).at("bytes of calls"), sizeof(store_get) + 10);
}

TEST_F(store_link_test, each_reply_is_counted_under_its_outcome_and_frees_its_call) {
  notify({.type = kind::up});
  metric_values expected;
  const auto expect_one_more = [&](const std::string& outcome) {
    ++expected["{outcome=" + outcome + "}"];
    EXPECT_EQ(counted_calls(), expected);
    EXPECT_EQ(held_counts(link_), resource_counts{}) << outcome;
  };
  get();
  notify({.call = 1, .type = kind::value, .bytes = std::make_shared<const std::string>()});
  expect_one_more("hit");
  get();
  reply_to_last_call(kind::value);
  expect_one_more("miss");
  put(1);
  reply_to_last_call(kind::done);
  expect_one_more("written");
  forget();
  reply_to_last_call(kind::done);
  expect_one_more("written");
  put(1);
  reply_to_last_call(kind::rejected);
  expect_one_more("failed");
  put(1);
  reply_to_last_call(kind::lost);
  expect_one_more("lost");
  put(101);
  expect_one_more("too_large");
}

TEST_F(store_link_test, replies_in_another_order_reach_their_own_gets) {
  notify({.type = kind::up});
  put(1);
  const auto first = get();
  const auto second = get();
  notify({.call = 3, .type = kind::value, .ttl = 3s});
  EXPECT_TRUE(first->open());
  notify({.call = 2, .type = kind::value, .ttl = 2s});
  EXPECT_EQ(first->value.value().ttl, 2s);
  EXPECT_EQ(second->value.value().ttl, 3s);
}

TEST_F(store_link_test, a_put_without_bytes_is_ignored) {
  notify({.type = kind::up});
  caf::anon_send(link_, store_put{});
  EXPECT_TRUE(get()->open());
  EXPECT_EQ(io_->calls.size(), 1U);
  EXPECT_EQ(counted_calls(), metric_values{});
}

TEST_F(store_link_test, calls_that_cannot_be_sent_are_counted_and_a_get_learns_the_reason) {
  start({.calls = 1});
  double rejected = 0;
  const auto expect_rejections = [&](const std::string& reason) {
    EXPECT_EQ(error_of(get()), (error{errc::unavailable, reason}));
    put(1);
    rejected += 2;
    EXPECT_EQ(counted_calls(), (metric_values{{"{outcome=refused}", rejected}})) << reason;
  };
  expect_rejections("the shared cache is not connected");
  notify({.type = kind::up});
  request_now<breaker_status>(link_, breaker_order::force_open);
  expect_rejections("the shared cache fails: its breaker is open");
  request_now<breaker_status>(link_, breaker_order::reset);
  get();
  expect_rejections("too many calls wait for the shared cache");
  EXPECT_EQ(io_->calls.size(), 1U);
}

TEST_F(store_link_test, rejected_and_lost_gets_fail_but_only_the_lost_count_against_the_breaker) {
  notify({.type = kind::up});
  get();
  reply_to_last_call(kind::value);
  for (const auto type : {kind::rejected, kind::rejected, kind::lost}) {
    const auto response = get();
    reply_to_last_call(type);
    EXPECT_EQ(error_of(response),
              (error{errc::unavailable, "the shared cache did not execute the call"}));
  }
  EXPECT_EQ(status().calls, 4U);
  EXPECT_EQ(status().failure_rate, 0.25);
}

TEST_F(store_link_test, a_link_without_open_calls_keeps_no_timer) {
  notify({.type = kind::up});
  get();
  reply_to_last_call(kind::value);
  advance(5ms);
  EXPECT_TRUE(scheduler().clock().schedule().empty());
}

TEST_F(store_link_test,
       the_breaker_gauge_is_1_from_the_timeout_that_opens_it_until_a_probe_passes) {
  start({.breaker = {.minimum_calls = 1, .open_time = 50ms, .probes = 1}});
  notify({.type = kind::up});
  get();
  advance(5ms);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 1);
  advance(50ms);
  get();
  reply_to_last_call(kind::value);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 0);
  EXPECT_EQ(status().view.state, breaker_state::closed);
}

TEST_F(store_link_test, the_breaker_gauge_follows_the_orders_of_an_operator) {
  request_now<breaker_status>(link_, breaker_order::force_open);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 1);
  request_now<breaker_status>(link_, breaker_order::force_closed);
  EXPECT_EQ(gauge("troupe_store_breaker_open"), 0);
}

}  // namespace
}  // namespace troupe::test
