#include "tests/actors/apps/discovery/cache/cache_shard_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(cache_shard_test, finds_a_result_only_under_its_own_key) {
  const auto shard = start();
  caf::anon_send(shard, kept({1, 1}));
  EXPECT_EQ(look_up(shard, {1, 1}), result_);
  EXPECT_EQ(look_up(shard, {1, 2}), nullptr);
}

TEST_F(cache_shard_test, an_entry_is_gone_after_its_time_to_live) {
  const auto shard = start();
  caf::anon_send(shard, kept({1, 1}));
  advance(1min - 1ns);
  EXPECT_EQ(look_up(shard, {1, 1}), result_);
  advance(1ns);
  EXPECT_EQ(look_up(shard, {1, 1}), nullptr);
}

TEST_F(cache_shard_test, the_next_incarnation_serves_what_the_one_before_held) {
  const auto first = start();
  caf::anon_send(first, kept({1, 1}));
  settle();
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(look_up(start(), {1, 1}), result_);
}

TEST_F(cache_shard_test, equal_requests_wait_for_the_first_and_get_its_result) {
  const auto shard = start();
  const auto first = want(shard, {1, 1});
  ASSERT_TRUE(first->value);
  EXPECT_NE(first->value->ticket, 0U);
  const auto second = want(shard, {1, 1});
  const auto third = want(shard, {1, 1});
  EXPECT_TRUE(second->open());
  caf::anon_send(shard, kept({1, 1}));
  settle();
  EXPECT_EQ(second->value->result, result_);
  EXPECT_EQ(third->value->result, result_);
  EXPECT_EQ(second->value->ticket, 0U);
}

TEST_F(cache_shard_test, holds_a_flight_and_the_lookups_of_its_followers_until_the_result_comes) {
  const auto shard = start();
  want(shard, {1, 1});
  EXPECT_EQ(held_counts(shard), (resource_counts{{"flights", 1}}));
  want(shard, {1, 1});
  EXPECT_EQ(held_counts(shard),
            (resource_counts{{"flights", 1}, {"followers", 1}, {"lookups", 1}}));
  caf::anon_send(shard, kept({1, 1}));
  settle();
  EXPECT_EQ(held_counts(shard), resource_counts{});
}

TEST_F(cache_shard_test, when_the_leader_gives_up_the_first_follower_becomes_the_leader) {
  const auto shard = start();
  const auto first = want(shard, {1, 1});
  const auto second = want(shard, {1, 1});
  const auto third = want(shard, {1, 1});
  caf::anon_send(shard, cache_abandon{{1, 1}, first->value->ticket});
  settle();
  ASSERT_TRUE(second->value);
  EXPECT_NE(second->value->ticket, 0U);
  EXPECT_FALSE(second->value->known());
  EXPECT_TRUE(third->open());
  caf::anon_send(shard, unanswerable({1, 1}));
  settle();
  EXPECT_EQ(third->value->error.code, errc::bad_input);
}

TEST_F(cache_shard_test, a_follower_computes_the_result_itself_after_its_waiting_time) {
  const auto shard = start();
  want(shard, {1, 1}, 50ms, 1s);
  const auto second = want(shard, {1, 1}, 30ms, 1s);
  advance(29ms);
  EXPECT_TRUE(second->open());
  advance(2ms);
  ASSERT_TRUE(second->value);
  EXPECT_EQ(second->answer_count, 1);
  EXPECT_FALSE(second->value->known());
  EXPECT_EQ(second->value->ticket, 0U);
}

TEST_F(cache_shard_test, at_the_leaders_deadline_the_first_follower_becomes_the_leader) {
  const auto shard = start();
  want(shard, {1, 1}, 10ms, 20ms);
  const auto second = want(shard, {1, 1}, 500ms, 1s);
  advance(22ms);
  ASSERT_TRUE(second->value);
  EXPECT_NE(second->value->ticket, 0U);
}

TEST_F(cache_shard_test, when_a_shard_dies_its_followers_get_an_error) {
  const auto shard = start();
  want(shard, {1, 1});
  const auto second = want(shard, {1, 1});
  caf::anon_send_exit(shard, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(second->code(), errc::unavailable);
  EXPECT_EQ(second->answer_count, 1);
}

TEST_F(cache_shard_test, only_one_of_the_requesters_of_a_stale_result_computes_it_anew) {
  const auto shard = start();
  caf::anon_send(shard, kept({1, 1}));
  advance(61s);
  const cache_lookup lookup{.key = {1, 1},
                            .accept_stale_up_to = 30s,
                            .wait_until = now() + 50ms,
                            .deadline = now() + 100ms,
                            .model_version = 0};
  const auto first = request_now<cache_response>(shard, lookup);
  const auto second = request_now<cache_response>(shard, lookup);
  EXPECT_TRUE(first->value->stale);
  EXPECT_EQ(first->value->age, 61s);
  EXPECT_NE(first->value->ticket, 0U);
  EXPECT_EQ(second->value->result, result_);
  EXPECT_EQ(second->value->ticket, 0U);
}

TEST_F(cache_shard_test, a_lookup_that_does_not_wait_never_leads) {
  const auto shard = start();
  const auto reply =
      request_now<cache_response>(shard, cache_lookup{.key = {1, 1}, .accept_stale_up_to = 1h});
  EXPECT_FALSE(reply->value->known());
  EXPECT_EQ(reply->value->ticket, 0U);
  EXPECT_NE(want(shard, {1, 1})->value->ticket, 0U);
}

TEST_F(cache_shard_test, an_invalidation_removes_the_results_of_the_model_version) {
  const auto shard = start();
  caf::anon_send(shard, kept({1, 1}, 7));
  caf::anon_send(shard, kept({2, 2}, 8));
  settle();
  caf::anon_send(shard, cache_invalidate{7});
  EXPECT_EQ(look_up(shard, {1, 1}), nullptr);
  EXPECT_EQ(look_up(shard, {2, 2}), result_);
}

TEST_F(cache_shard_test, a_leader_also_gets_an_expired_result_if_it_accepts_its_age) {
  const auto shard = start();
  caf::anon_send(shard, kept({1, 1}));
  advance(90s);  // 30 s after its time to live
  const auto ask_for = [&](duration up_to) {
    return *request_now<cache_response>(shard, cache_lookup{.key = {1, 1},
                                                            .accept_stale_up_to = 0s,
                                                            .wait_until = now() + 50ms,
                                                            .deadline = now() + 100ms,
                                                            .model_version = 0,
                                                            .last_resort_up_to = up_to})
                ->value;
  };
  const auto answer = ask_for(31s);
  EXPECT_FALSE(answer.known());
  EXPECT_EQ(answer.last_resort, result_);
  EXPECT_EQ(answer.last_resort_age, 90s);
  EXPECT_NE(answer.ticket, 0U);
  caf::anon_send(shard, cache_abandon{{1, 1}, answer.ticket});
  settle();
  EXPECT_EQ(ask_for(30s).last_resort, nullptr);
}

TEST_F(cache_shard_test, a_fresh_hit_has_its_age_and_begins_no_flight) {
  const auto shard = start();
  send_now(shard, kept({1, 1}));
  advance(7s);
  const auto response = want(shard, {1, 1})->value.value();
  EXPECT_EQ(response.result, result_);
  EXPECT_EQ(response.age, 7s);
  EXPECT_FALSE(response.stale);
  EXPECT_EQ(response.ticket, 0U);
  EXPECT_EQ(held_counts(shard), resource_counts{});
}

TEST_F(cache_shard_test, a_lookup_whose_waiting_time_ends_now_does_not_lead) {
  const auto shard = start();
  EXPECT_EQ(want(shard, {1, 1}, 0ns)->value.value().ticket, 0U);
  EXPECT_NE(want(shard, {1, 1}, 1ns)->value.value().ticket, 0U);
}

TEST_F(cache_shard_test, each_follower_leaves_exactly_at_its_waiting_time_or_its_deadline) {
  advance(1h);
  const auto shard = start();
  want(shard, {1, 1}, 1s, 1s);
  const auto by_deadline = want(shard, {1, 1}, 1s, 31ms);
  const auto by_waiting_time = want(shard, {1, 1}, 30ms, 1s);
  const auto simultaneous = want(shard, {1, 1}, 30ms, 1s);
  advance(30ms - 1ns);
  EXPECT_TRUE(by_waiting_time->open());
  advance(1ns);
  EXPECT_FALSE(by_waiting_time->open());
  EXPECT_FALSE(simultaneous->open());
  EXPECT_EQ(held_counts(shard),
            (resource_counts{{"flights", 1}, {"followers", 1}, {"lookups", 1}}));
  advance(1ms - 1ns);
  EXPECT_TRUE(by_deadline->open());
  advance(1ns);
  EXPECT_EQ(by_deadline->value.value().ticket, 0U);
  EXPECT_EQ(held_counts(shard), (resource_counts{{"flights", 1}}));
}

TEST_F(cache_shard_test, a_follower_that_has_left_does_not_become_the_leader) {
  const auto shard = start();
  const auto leader = want(shard, {1, 1}, 1s, 1s);
  const auto impatient = want(shard, {1, 1}, 10ms, 1s);
  const auto patient = want(shard, {1, 1}, 1s, 1s);
  advance(10ms);
  send_now(shard, cache_abandon{{1, 1}, leader->value.value().ticket});
  EXPECT_EQ(impatient->value.value().ticket, 0U);
  EXPECT_NE(patient->value.value().ticket, 0U);
}

TEST_F(cache_shard_test, a_flight_without_followers_ends_exactly_at_the_deadline_of_its_leader) {
  const auto shard = start();
  want(shard, {1, 1}, 10ms, 20ms);
  advance(20ms - 1ns);
  EXPECT_EQ(held_counts(shard), (resource_counts{{"flights", 1}}));
  advance(1ns);
  EXPECT_EQ(held_counts(shard), resource_counts{});
}

TEST_F(cache_shard_test, a_revalidation_is_counted_and_ends_exactly_at_its_deadline) {
  const auto shard = start();
  send_now(shard, kept({1, 1}));
  advance(61s);
  const cache_lookup lookup{.key = {1, 1}, .accept_stale_up_to = 30s, .deadline = now() + 20ms};
  request_now<cache_response>(shard, lookup);
  request_now<cache_response>(shard, lookup);
  advance(20ms - 1ns);
  EXPECT_EQ(held_counts(shard), (resource_counts{{"flights", 1}}));
  advance(1ns);
  EXPECT_EQ(held_counts(shard), resource_counts{});
  EXPECT_EQ(published("troupe_cache_flights_total"), (metric_values{{"{event=revalidated}", 1}}));
}

TEST_F(cache_shard_test, a_replaced_leader_cannot_abandon_the_flight_of_its_successor) {
  const auto shard = start();
  const auto replaced = want(shard, {1, 1}, 10ms, 10ms);
  const auto successor = want(shard, {1, 1}, 1s, 1s);
  const auto follower = want(shard, {1, 1}, 1s, 1s);
  advance(10ms);
  EXPECT_NE(successor->value.value().ticket, 0U);
  send_now(shard, cache_abandon{{1, 1}, replaced->value.value().ticket});
  EXPECT_TRUE(follower->open());
  EXPECT_EQ(published("troupe_cache_flights_total"),
            (metric_values{{"{event=followed}", 2}, {"{event=took_over}", 1}}));
}

TEST_F(cache_shard_test, above_the_waiting_limit_a_lookup_gets_a_miss_without_a_ticket_at_once) {
  settings_.flight.waiting_limit = 1;
  const auto shard = start();
  want(shard, {1, 1});
  EXPECT_TRUE(want(shard, {1, 1})->open());
  EXPECT_EQ(want(shard, {1, 1})->value.value().ticket, 0U);
  EXPECT_EQ(published("troupe_cache_flights_total"), (metric_values{{"{event=followed}", 1}}));
}

TEST_F(cache_shard_test, an_insert_without_result_and_error_changes_nothing) {
  const auto shard = start();
  want(shard, {1, 1});
  const auto follower = want(shard, {1, 1});
  auto empty = kept({1, 1});
  empty.result = nullptr;
  send_now(shard, empty);
  EXPECT_TRUE(follower->open());
  EXPECT_EQ(entries_->count().entries, 0U);
}

TEST_F(cache_shard_test, a_result_too_large_for_the_cache_still_answers_the_followers) {
  entries_ =
      std::make_shared<cache::result_cache>(cache::result_cache::options{.capacity_bytes = 1});
  const auto shard = start();
  want(shard, {1, 1});
  const auto follower = want(shard, {1, 1});
  send_now(shard, kept({1, 1}));
  EXPECT_EQ(follower->value.value().result, result_);
  EXPECT_EQ(look_up(shard, {1, 1}), nullptr);
}

TEST_F(cache_shard_test, followers_keep_their_last_resort_when_they_leave_or_take_over) {
  const auto shard = start();
  send_now(shard, kept({1, 1}));
  advance(90s);
  want(shard, {1, 1}, 70ms, 70ms);
  auto lookup = waiting_lookup({1, 1});
  lookup.last_resort_up_to = 1min;
  const auto leaving = request_now<cache_response>(shard, lookup);
  lookup.wait_until = lookup.deadline;
  const auto successor = request_now<cache_response>(shard, lookup);
  advance(70ms);
  for (const auto& follower : {leaving, successor})
    EXPECT_EQ(follower->value.value().last_resort, result_);
  EXPECT_EQ(leaving->value.value().last_resort_age, 90s + 50ms);
  EXPECT_EQ(successor->value.value().last_resort_age, 90s + 70ms);
}

TEST_F(cache_shard_test, with_store_first_memory_answers_until_a_store_is_known) {
  settings_.store_first = true;
  const auto shard = start();
  send_now(shard, kept({1, 1}));
  EXPECT_EQ(want(shard, {1, 1})->value.value().result, result_);
}

TEST_F(cache_shard_test, a_sample_says_whether_entries_follow_it) {
  const auto shard = start();
  for (std::uint64_t key = 0; key < 3; ++key) send_now(shard, kept({key, 0}));
  struct example {
    cache_sample_request request;
    std::vector<std::uint64_t> keys;
    bool more = false;
  };
  for (const auto& [request, keys, more] : std::vector<example>{{{0, 2}, {2, 1}, true},
                                                                {{0, 3}, {2, 1, 0}, false},
                                                                {{1, 1}, {1}, true},
                                                                {{1, 2}, {1, 0}, false},
                                                                {{3, 0}, {}, false},
                                                                {{4, 1}, {}, false}}) {
    const auto response = request_now<cache_sample_response>(shard, request)->value.value();
    std::vector<std::uint64_t> sampled;
    for (const auto& [rank, entry] : response.entries) sampled.push_back(entry.key.high);
    EXPECT_EQ(sampled, keys) << request.first << ", " << request.count;
    EXPECT_EQ(response.more, more) << request.first << ", " << request.count;
  }
}

TEST_F(cache_shard_test, warming_counts_each_outcome_and_keeps_age_weight_and_model_version) {
  const auto shard = start();
  send_now(shard, cache_invalidate{7});
  advance(1s);
  const auto entry = [&](std::uint64_t key, duration age, std::uint64_t bytes = 100) {
    return cached_entry{
        .key = {key, 0}, .result = result_, .model_version = 7, .age = age, .bytes = bytes};
  };
  const cache_warm batch{
      {entry(1, 1s - 1ns), entry(1, 0s), entry(2, 1s), entry(3, 1min), entry(4, 0s, 1U << 20U)}};
  EXPECT_EQ(request_now<warm_counts>(shard, batch)->value, (warm_counts{{1, 1, 1, 1, 1}}));
  const auto warmed = entries_->sample(0, 9, now());
  ASSERT_EQ(warmed.size(), 1U);
  EXPECT_EQ(warmed[0].second.result, result_);
  EXPECT_EQ(warmed[0].second.age, 1s - 1ns);
  EXPECT_EQ(warmed[0].second.bytes, 100U);
  EXPECT_EQ(warmed[0].second.model_version, 7U);
}

}  // namespace
}  // namespace troupe::test
