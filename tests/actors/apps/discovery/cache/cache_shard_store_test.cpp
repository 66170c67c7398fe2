// A cache shard together with a store that several nodes share.

#include <map>
#include <set>

#include "tests/actors/apps/discovery/cache/cache_shard_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(cache_shard_test, a_result_from_the_store_is_a_hit_and_stays_in_memory) {
  const auto shard = start_with_store();
  store_->holds = stored_under({1, 1});
  store_->left = 45s;
  const auto reply = want(shard, {1, 1});
  ASSERT_TRUE(reply->value);
  EXPECT_TRUE(reply->value->result);
  EXPECT_EQ(reply->value->age, 15s);
  want(shard, {1, 1});
  EXPECT_EQ(store_->gets.size(), 1U);
}

TEST_F(cache_shard_test, equal_requests_ask_the_store_once) {
  store_->hangs = true;
  const auto shard = start_with_store();
  want(shard, {1, 1});
  const auto second = want(shard, {1, 1});
  EXPECT_EQ(store_->gets.size(), 1U);
  EXPECT_TRUE(second->open());
}

TEST_F(cache_shard_test, the_leader_computes_if_the_store_does_not_answer_in_time) {
  store_->hangs = true;
  const auto shard = start_with_store();
  const auto first = want(shard, {1, 1}, 50ms, 100ms);
  advance(9ms);
  EXPECT_TRUE(first->open());
  advance(2ms);
  ASSERT_TRUE(first->value);
  EXPECT_NE(first->value->ticket, 0U);
}

TEST_F(cache_shard_test, a_leader_waits_for_the_store_only_until_its_waiting_time) {
  store_->hangs = true;
  const auto shard = start_with_store();
  const auto first = want(shard, {1, 1}, 5ms, 100ms);
  advance(4ms);
  EXPECT_TRUE(first->open());
  advance(2ms);
  ASSERT_TRUE(first->value);
  EXPECT_NE(first->value->ticket, 0U);
}

TEST_F(cache_shard_test, a_late_result_from_the_store_still_answers_the_followers) {
  store_->hangs = true;
  const auto shard = start_with_store();
  const auto first = want(shard, {1, 1}, 50ms, 100ms);
  const auto second = want(shard, {1, 1}, 50ms, 100ms);
  advance(11ms);
  ASSERT_TRUE(first->value);
  EXPECT_TRUE(second->open());
  store_->holds = stored_under({1, 1});
  store_->left = 60s;
  caf::anon_send(store_actor_, store_reply{});
  settle();
  ASSERT_TRUE(second->value);
  EXPECT_TRUE(second->value->result);
  EXPECT_EQ(first->answer_count, 1);
}

TEST_F(cache_shard_test, a_damaged_value_or_one_of_another_key_is_a_miss) {
  const auto shard = start_with_store();
  for (const auto& bytes : {stored_under({9, 9}), std::make_shared<const std::string>("garbage"),
                            std::make_shared<const std::string>(stored_under({1, 1})->substr(9))}) {
    store_->holds = bytes;
    const auto reply = want(shard, {1, 1});
    ASSERT_TRUE(reply->value);
    EXPECT_FALSE(reply->value->known());
    caf::anon_send(shard, cache_abandon{{1, 1}, reply->value->ticket});
  }
}

TEST_F(cache_shard_test, a_computed_result_is_put_into_the_store) {
  const auto shard = start_with_store();
  caf::anon_send(shard, kept({1, 1}, 7));
  caf::anon_send(shard, unanswerable({2, 2}));
  settle();
  ASSERT_EQ(store_->puts.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<cache::stored_result>(
      cache::decode(*store_->puts[0].bytes, {1, 1}, 7)));
  EXPECT_EQ(store_->puts[0].ttl, 1min);
}

TEST_F(cache_shard_test, a_stored_result_of_an_invalidated_model_is_a_miss) {
  const auto shard = start_with_store();
  advance(30s);
  store_->holds = stored_under({1, 1});
  store_->left = 50s;
  caf::anon_send(shard, cache_invalidate{});
  settle();
  EXPECT_FALSE(want(shard, {1, 1})->value->known());
}

TEST_F(cache_shard_test, a_stored_result_older_than_the_time_to_live_is_a_miss) {
  const auto shard = start_with_store();
  store_->holds = stored_under({1, 1});
  store_->left = 0s;  // so the result is 60 s old, which is the shard's time to live
  EXPECT_FALSE(want(shard, {1, 1})->value->known());
}

TEST_F(cache_shard_test, with_store_first_memory_answers_only_while_the_store_fails) {
  settings_.store_first = true;
  const auto shard = start_with_store();
  caf::anon_send(shard, kept({1, 1}, 0));
  const auto reply = want(shard, {1, 1});
  EXPECT_FALSE(reply->value->known()) << "the store has forgotten it";
  caf::anon_send(shard, cache_abandon{{1, 1}, reply->value->ticket});
  store_->fails = true;
  EXPECT_EQ(want(shard, {1, 1})->value->result, result_);
}

TEST_F(cache_shard_test, a_lookup_at_its_deadline_gets_a_miss_without_a_ticket_at_once) {
  const auto shard = start_with_store();
  EXPECT_EQ(want(shard, {1, 1}, 50ms, 0ms)->value.value().ticket, 0U);
  EXPECT_TRUE(store_->gets.empty());
  EXPECT_EQ(held_counts(shard), resource_counts{});
}

TEST_F(cache_shard_test,
       a_result_begun_before_an_invalidation_reaches_neither_followers_nor_store) {
  const auto shard = start_with_store();
  want(shard, {1, 1});
  const auto outdated = kept({1, 1}, 7);
  advance(1ms);
  send_now(shard, cache_invalidate{7});
  const auto follower = want(shard, {1, 1});
  advance(1ms);
  send_now(shard, outdated);
  EXPECT_FALSE(follower->value.value().known());
  EXPECT_EQ(follower->value.value().ticket, 0U);
  EXPECT_TRUE(store_->puts.empty());
  EXPECT_EQ(held_counts(shard), resource_counts{});
  send_now(shard, kept({1, 1}, 7));
  EXPECT_EQ(look_up(shard, {1, 1}), result_);
}

TEST_F(cache_shard_test, only_a_lookup_that_asks_for_a_last_resort_gets_one) {
  settings_.store_first = true;
  const auto shard = start_with_store();
  for (const auto& [key, max_staleness] : {std::pair{1U, 0ns}, std::pair{2U, 1ns}}) {
    send_now(shard, kept({key, key}));
    auto lookup = waiting_lookup({key, key});
    lookup.last_resort_up_to = max_staleness;
    EXPECT_EQ(request_now<cache_response>(shard, lookup)->value.value().last_resort,
              max_staleness == 0ns ? nullptr : result_);
  }
}

TEST_F(cache_shard_test, the_leader_waits_for_the_store_exactly_as_long_as_configured) {
  settings_.store_timeout = 23ms;
  store_->hangs = true;
  const auto shard = start_with_store();
  const auto leader = want(shard, {1, 1});
  const auto follower = want(shard, {1, 1});
  advance(23ms - 1ns);
  EXPECT_TRUE(leader->open());
  advance(1ns);
  EXPECT_NE(leader->value.value().ticket, 0U);
  // The miss of the store comes too late, and leaves the flight as it is.
  caf::anon_send(store_actor_, store_reply{});
  settle();
  EXPECT_TRUE(follower->open());
  send_now(shard, cache_abandon{{1, 1}, leader->value->ticket});
  EXPECT_NE(follower->value.value().ticket, 0U);
}

TEST_F(cache_shard_test, a_stored_result_answers_leader_and_followers_and_ends_the_flight) {
  store_->hangs = true;
  store_->holds = stored_under({1, 1});
  store_->left = 45s;
  const auto shard = start_with_store();
  const auto lookups = {want(shard, {1, 1}), want(shard, {1, 1})};
  caf::anon_send(store_actor_, store_reply{});
  settle();
  for (const auto& lookup : lookups) {
    EXPECT_TRUE(lookup->value.value().result);
    EXPECT_EQ(lookup->value.value().age, 15s);
    EXPECT_EQ(lookup->value.value().ticket, 0U);
  }
  EXPECT_EQ(held_counts(shard), resource_counts{});
  EXPECT_TRUE(store_->puts.empty());
}

TEST_F(cache_shard_test, a_stored_result_keeps_its_age_and_model_version_in_memory) {
  const auto shard = start_with_store();
  store_->holds = std::make_shared<const std::string>(cache::encode({}, {{1, 2}, 7, 60s}));
  store_->left = 45s;
  auto lookup = waiting_lookup({1, 2});
  lookup.model_version = 7;
  request_now<cache_response>(shard, lookup);
  EXPECT_EQ(store_->gets.at(0).key, (content_hash{1, 2}));
  EXPECT_EQ(store_->gets.at(0).model_version, 7U);
  const auto entry = entries_->sample(0, 1, now()).at(0).second;
  EXPECT_EQ(entry.age, 15s);
  EXPECT_EQ(entry.model_version, 7U);
  EXPECT_EQ(entry.bytes, cache::weight_of(*entry.result));
}

TEST_F(cache_shard_test, the_age_of_a_stored_result_is_never_negative) {
  const auto shard = start_with_store();
  store_->holds = stored_under({1, 1});
  store_->left = 1h;
  const auto response = want(shard, {1, 1})->value.value();
  EXPECT_TRUE(response.result);
  EXPECT_EQ(response.age, 0s);
}

TEST_F(cache_shard_test, a_stored_result_is_accepted_below_the_longest_time_to_live_with_jitter) {
  use_jitter();
  const auto shard = start_with_store();
  store_->holds = std::make_shared<const std::string>(cache::encode({}, {{1, 1}, 0, 100s}));
  store_->left = 10s;
  const auto miss = want(shard, {1, 1})->value.value();
  EXPECT_FALSE(miss.known());
  send_now(shard, cache_abandon{{1, 1}, miss.ticket});
  store_->left = 10s + 1ns;
  EXPECT_TRUE(want(shard, {1, 1})->value.value().result);
}

TEST_F(cache_shard_test, a_stored_result_that_was_computed_after_the_invalidation_is_a_hit) {
  const auto shard = start_with_store();
  send_now(shard, cache_invalidate{0});
  advance(1s);
  store_->holds = stored_under({1, 1});
  store_->left = 59s;
  const auto miss = want(shard, {1, 1})->value.value();
  EXPECT_FALSE(miss.known());
  send_now(shard, cache_abandon{{1, 1}, miss.ticket});
  store_->left = 59s + 1ns;
  EXPECT_TRUE(want(shard, {1, 1})->value.value().result);
}

TEST_F(cache_shard_test, when_the_store_fails_the_leader_computes_at_once_and_one_miss_is_counted) {
  store_->fails = true;
  const auto shard = start_with_store();
  EXPECT_NE(want(shard, {1, 1})->value.value().ticket, 0U);
  EXPECT_EQ(published(), (metric_values{{"lookups_total{outcome=miss}", 1}}));
}

TEST_F(cache_shard_test, with_store_first_errors_and_lookups_that_do_not_wait_skip_the_store) {
  settings_.store_first = true;
  const auto shard = start_with_store();
  send_now(shard, kept({1, 1}));
  send_now(shard, unanswerable({2, 2}));
  EXPECT_EQ(want(shard, {1, 1}, 0ns)->value.value().result, result_);
  EXPECT_EQ(want(shard, {2, 2})->value.value().error, (error{errc::bad_input, "no"}));
  EXPECT_TRUE(store_->gets.empty());
}

TEST_F(cache_shard_test, with_store_first_a_stale_entry_stands_in_for_a_failing_store) {
  settings_.store_first = true;
  store_->fails = true;
  const auto shard = start_with_store();
  send_now(shard, kept({1, 1}));
  advance(70s);
  auto lookup = waiting_lookup({1, 1});
  lookup.accept_stale_up_to = 11s;
  const auto response = request_now<cache_response>(shard, lookup)->value.value();
  EXPECT_EQ(response.result, result_);
  EXPECT_TRUE(response.stale);
  EXPECT_EQ(held_counts(shard), resource_counts{});
  EXPECT_NE(want(shard, {1, 1})->value.value().ticket, 0U);
}

TEST_F(cache_shard_test, a_new_route_replaces_the_store) {
  const auto shard = start_with_store();
  const auto restarted = std::make_shared<store_script>();
  send_now(shard, store_route{owned(system().spawn<actor_base<scripted_store>>(restarted))});
  want(shard, {1, 1});
  EXPECT_TRUE(store_->gets.empty());
  EXPECT_EQ(restarted->gets.size(), 1U);
}

TEST_F(cache_shard_test, store_and_memory_get_the_same_time_to_live_from_the_range_of_the_jitter) {
  use_jitter();
  const auto shard = start_with_store();
  for (std::uint64_t key = 0; key < 100; ++key) send_now(shard, kept({key, 0}, 7));
  std::set<duration> times;
  for (const auto& put : store_->puts) {
    times.insert(put.ttl);
    EXPECT_EQ(put.model_version, 7U);
    const auto stored = std::get<cache::stored_result>(cache::decode(*put.bytes, put.key, 7));
    EXPECT_EQ(stored.header.held_for, put.ttl);
    EXPECT_TRUE(entries_->find(put.key, now() + put.ttl - 1ns));
    EXPECT_FALSE(entries_->find(put.key, now() + put.ttl));
  }
  ASSERT_EQ(times.size(), 100U);
  EXPECT_GE(*times.begin(), 30s);
  EXPECT_LT(*times.begin(), 40s);
  EXPECT_GT(*times.rbegin(), 80s);
  EXPECT_LE(*times.rbegin(), 90s);
}

TEST_F(cache_shard_test, the_seed_decides_the_jitter) {
  use_jitter();
  for (const std::uint64_t seed : {5U, 6U, 5U}) {
    settings_.seed = seed;
    send_now(start_with_store(), kept({1, 1}));
  }
  EXPECT_NE(store_->puts.at(0).ttl, store_->puts.at(1).ttl);
  EXPECT_EQ(store_->puts.at(0).ttl, store_->puts.at(2).ttl);
}

TEST_F(cache_shard_test, unusable_values_of_the_store_are_counted_by_reason) {
  const auto shard = start_with_store();
  const auto intact = cache::encode({}, {{1, 1}, 0, 60s});
  metric_values expected;
  for (const auto& [reason, bytes] :
       std::map<std::string, std::string>{{"foreign_format", "garbage"},
                                          {"damaged", intact.substr(0, intact.size() - 1)},
                                          {"another_key", cache::encode({}, {{9, 9}, 0, 60s})},
                                          {"another_model", cache::encode({}, {{1, 1}, 8, 60s})}}) {
    store_->holds = std::make_shared<const std::string>(bytes);
    EXPECT_NE(want(shard, {1, 1})->value.value().ticket, 0U) << reason;
    expected["{reason=" + reason + "}"] = 1;
    EXPECT_EQ(published("troupe_cache_misread_total"), expected);
  }
}

}  // namespace
}  // namespace troupe::test
