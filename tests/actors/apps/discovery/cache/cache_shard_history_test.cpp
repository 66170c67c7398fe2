// A shard under random messages of its callers and its store, compared with `cache_shard_model`.

#include <random>
#include <set>
#include <sstream>

#include "tests/actors/apps/discovery/cache/cache_shard_fixture.hpp"
#include "tests/actors/apps/discovery/cache/cache_shard_model.hpp"

namespace troupe::test {
namespace {

std::uint64_t number_of(const discovery_result_ptr& result) {
  return result ? result->id.value : 0;
}

std::string describe(const std::optional<cache_response>& response) {
  if (!response) return "open";
  std::ostringstream out;
  out << "result " << number_of(response->result) << ", error " << response->error.text << ", age "
      << response->age.count() << ", stale " << response->stale << ", leads "
      << (response->ticket != 0) << ", last resort " << number_of(response->last_resort)
      << " of age " << response->last_resort_age.count();
  return out.str();
}

auto rows_of(const std::vector<std::pair<std::uint64_t, cached_entry>>& sample) {
  std::vector<std::vector<std::uint64_t>> out;
  for (const auto& [rank, entry] : sample) {
    out.push_back({rank, entry.key.high, number_of(entry.result), entry.model_version,
                   static_cast<std::uint64_t>(entry.age.count()), entry.bytes});
  }
  return out;
}

/// The parameters are the tier and the seed. All times are whole milliseconds, which is the
/// precision of the shard's timers.
class cache_shard_history
    : public cache_shard_test,
      public ::testing::WithParamInterface<std::tuple<std::string, unsigned>> {
 protected:
  struct open_get {
    std::size_t lookup = 0;
    caf::typed_response_promise<store_value> promise;
  };

  void SetUp() override {
    advance(1h);
    model_.now = now();
    entries_ = std::make_shared<cache::result_cache>(rules_.entries);
    settings_.store_first = rules_.store_first;
    settings_.store_timeout = rules_.store_timeout;
    settings_.flight.waiting_limit = static_cast<std::uint32_t>(rules_.waiting_limit);
    shard_ = start();
    if (rules_.has_store) start_store();
    for (auto& caller : live_callers_) caller = start_caller();
  }
  void TearDown() override {
    kill_owned_actors();
    gets_.clear();
    settle();
  }

  std::uint64_t below(std::uint64_t limit) { return rng_() % limit; }
  duration time_below(std::uint64_t limit_ms) { return 1ms * static_cast<int>(below(limit_ms)); }
  content_hash random_key() { return {below(4), 9}; }
  discovery_result_ptr new_result(std::size_t extra_bytes = 0) {
    auto result = std::make_shared<discovery_result>();
    result->id = {++results_};
    result->group.resize(extra_bytes);
    return result;
  }

  void start_store() {
    played_store_ = owned(system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
      return {[this, self](const store_get& request) {
                const auto& lookup = model_.lookups.back();
                EXPECT_EQ(request.key, lookup.request.key);
                EXPECT_EQ(request.model_version, lookup.request.model_version);
                gets_.push_back(
                    {model_.lookups.size() - 1, self->make_response_promise<store_value>()});
                return gets_.back().promise;
              },
              [this](const store_put& request) { store_->puts.push_back(request); },
              [this](const store_reply& reply) {
                auto promise = gets_.at(reply.call).promise;
                gets_.erase(gets_.begin() + static_cast<std::ptrdiff_t>(reply.call));
                if (reply.type == store_reply::kind::value) {
                  promise.deliver(store_value{reply.bytes, reply.ttl});
                } else {
                  promise.deliver(make_error(
                      reply.ttl == 0s ? errc::unavailable : errc::deadline_exceeded, "down"));
                }
              }};
    }));
    send_now(shard_, store_route{caf::actor_cast<cache_store_actor>(played_store_)});
  }

  // A caller passes each lookup on to the shard, and ends normally at a tick.
  std::size_t start_caller() {
    callers_.push_back(owned(system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
      return {[this, self](const cache_lookup& lookup) {
                self->request(shard_, caf::infinite, lookup)
                    .then([this, index = responses_.size() - 1](
                              const cache_response& response) { responses_[index] = response; },
                          [](const caf::error&) {});
              },
              [self](tick_atom) { self->quit(); }};
    })));
    settle();
    return callers_.size() - 1;
  }

  void send_lookup() {
    const cache_lookup lookup{.key = random_key(),
                              .accept_stale_up_to = below(3) == 0 ? 0ms : time_below(20),
                              .wait_until = now() - 1ms + time_below(12),
                              .deadline = now() + time_below(16),
                              .model_version = below(2),
                              .last_resort_up_to = below(3) == 0 ? 0ms : time_below(30)};
    const auto caller = live_callers_[below(live_callers_.size())];
    const auto gets_before = gets_.size();
    model_.look_up(lookup, caller);
    responses_.emplace_back();
    caf::anon_send(callers_[caller], lookup);
    settle();
    EXPECT_EQ(gets_.size() - gets_before, model_.lookups.back().has_asked_store ? 1U : 0U);
  }

  void send_insert() {
    const bool is_error = below(4) == 0;
    const cache_insert request{
        .key = random_key(),
        .result =
            is_error ? nullptr : new_result(below(10) == 0 ? rules_.entries.capacity_bytes : 0),
        .error = is_error ? error{errc::bad_input, std::to_string(++results_)} : error{},
        .model_version = below(2),
        .begun = now() - time_below(12)};
    send_now(shard_, request);
    const auto puts = std::exchange(store_->puts, {});
    ASSERT_EQ(puts.size(), model_.insert(request) ? 1U : 0U);
    for (const auto& put : puts) {
      EXPECT_EQ(put.key, request.key);
      EXPECT_EQ(put.model_version, request.model_version);
      EXPECT_EQ(put.ttl, rules_.entries.time_to_live);
      EXPECT_EQ(*put.bytes, cache::encode(*request.result, {put.key, put.model_version, put.ttl}));
    }
  }

  void send_store_reply() {
    if (gets_.empty()) return;
    store_reply reply{
        .call = below(gets_.size()), .type = store_reply::kind::value, .ttl = time_below(8)};
    const auto index = gets_[reply.call].lookup;
    const auto request = model_.lookups[index].request;
    const auto result = new_result();
    const auto held_for = time_below(16);
    const auto hold_under = [&](content_hash key, std::uint64_t model_version) {
      reply.bytes = std::make_shared<const std::string>(
          cache::encode(*result, {key, model_version, held_for}));
    };
    const auto choice = below(10);
    if (choice < 4) {
      reply.type = store_reply::kind::lost;
      model_.store_fails(index);
    } else if (choice < 7) {
      hold_under(request.key, request.model_version);
      model_.store_responds(index, result, std::max<duration>(held_for - reply.ttl, 0s));
    } else {
      if (choice == 7) hold_under({request.key.high, 8}, request.model_version);
      if (choice == 8) hold_under(request.key, 1 - request.model_version);
      model_.store_responds(index, nullptr, 0s);
    }
    caf::anon_send(played_store_, reply);
  }

  void send_abandon() {
    if (responses_.empty()) return;
    const auto index = responses_.size() - 1 - below(std::min<std::size_t>(responses_.size(), 8));
    const auto ticket = responses_[index] ? responses_[index]->ticket : 0;
    if (ticket != 0) model_.abandon(index);
    send_now(shard_, cache_abandon{model_.lookups[index].request.key, ticket});
  }

  void send_invalidation() {
    const auto version = below(3) == 0 ? std::nullopt : std::optional{below(3)};
    model_.entries.invalidate(version, now());
    send_now(shard_, cache_invalidate{version});
  }

  void send_warm_batch() {
    cache_warm batch;
    const auto delay = time_below(4);
    batch.delivered = now() - delay;
    warm_counts expected;
    while (batch.entries.size() < 2) {
      auto value = cache::make_cached_value(new_result(), below(2), {}, delay + time_below(10));
      value.begun = now() - value.age;
      batch.entries.push_back(
          {random_key(), value.result, value.model_version, value.age - delay, value.bytes});
      expected.add(model_.entries.warm(batch.entries.back().key, value, now()));
    }
    EXPECT_EQ(request_now<warm_counts>(shard_, batch)->value, expected);
  }

  void compare_sample() {
    const cache_sample_request request{below(3), static_cast<std::uint32_t>(1 + below(2))};
    const auto sample = request_now<cache_sample_response>(shard_, request)->value.value();
    EXPECT_EQ(rows_of(sample.entries),
              rows_of(model_.entries.sample(request.first, request.count, now())));
    EXPECT_EQ(sample.more, model_.entries.count().entries > request.first + request.count);
  }

  void end_caller() {
    auto& caller = live_callers_[below(live_callers_.size())];
    if (below(3) == 0) {
      caf::anon_send(callers_[caller], tick_atom::value);
    } else {
      caf::anon_send_exit(callers_[caller],
                          below(2) == 0 ? caf::exit_reason::kill : caf::exit_reason::user_shutdown);
      model_.kill_caller(caller);
    }
    caller = start_caller();
  }

  void advance_both(int milliseconds) {
    for (int step = 0; step < milliseconds; ++step) {
      advance(1ms);
      model_.advance(1ms);
    }
  }

  void compare(std::size_t first_lookup) {
    settle();
    resource_counts held{{"flights", model_.flights()}, {"followers", model_.followers()}};
    for (auto index = first_lookup; index < responses_.size(); ++index) {
      const auto& lookup = model_.lookups[index];
      if (!lookup.response) ++held["lookups"];
      if (std::ranges::count(live_callers_, lookup.caller) == 0) continue;
      EXPECT_EQ(describe(responses_[index]), describe(lookup.response)) << "lookup " << index;
    }
    std::erase_if(held, [](const auto& count) { return count.second == 0; });
    EXPECT_EQ(held_counts(shard_), held);
    EXPECT_EQ(entries_->count(), model_.entries.count());
    EXPECT_EQ(rows_of(entries_->sample(0, 9, now())), rows_of(model_.entries.sample(0, 9, now())));
  }

  const std::string tier_ = std::get<0>(GetParam());
  const cache_shard_model::options rules_{
      .entries = {.capacity_bytes = 3 * cache::weight_of(discovery_result{}) + 300,
                  .time_to_live = 10ms,
                  .stale_for = 20ms,
                  .negative_time = 6ms},
      .has_store = tier_ != "memory",
      .store_first = tier_ == "redis",
      .store_timeout = 4ms,
      .waiting_limit = 4};
  cache_shard_model model_{rules_};
  std::mt19937_64 rng_{std::get<1>(GetParam())};
  cache_shard_actor shard_;
  caf::actor played_store_;
  std::vector<open_get> gets_;
  std::vector<caf::actor> callers_;
  std::array<std::size_t, 3> live_callers_{};             // indices into `callers_`
  std::vector<std::optional<cache_response>> responses_;  // by the index of their lookup
  std::uint64_t results_ = 0;
};

TEST_P(cache_shard_history, responses_entries_and_calls_to_the_store_agree_with_the_model) {
  for (int step = 0; step < 6000 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    const auto first_open = model_.first_open();
    const auto choice = below(100);
    if (choice < 40) {
      send_lookup();
    } else if (choice < 65) {
      advance_both(below(10) == 0 ? 6 : 1);
    } else if (choice < 81) {
      send_store_reply();
    } else if (choice < 86) {
      send_insert();
    } else if (choice < 92) {
      send_abandon();
    } else if (choice < 96) {
      end_caller();
    } else if (choice < 98) {
      below(2) == 0 ? send_warm_batch() : compare_sample();
    } else if (below(2) == 0) {
      send_invalidation();
    }
    compare(first_open);
  }
  advance_both(20);
  EXPECT_EQ(held_counts(shard_), resource_counts{});
  metric_values expected;
  for (const auto& [event, count] : model_.events) expected["{event=" + event + "}"] = count;
  EXPECT_EQ(published("troupe_cache_flights_total"), expected);
}

INSTANTIATE_TEST_SUITE_P(tiers, cache_shard_history,
                         ::testing::Combine(::testing::Values(std::string("memory"),
                                                              std::string("hybrid"),
                                                              std::string("redis")),
                                            ::testing::Values(1U, 2U)));

// The model has no jitter, so these tests cover it for entries that were computed elsewhere.

TEST_F(cache_shard_test, entries_that_are_warmed_together_do_not_expire_together) {
  use_jitter();
  cache_warm batch;
  for (std::uint64_t key = 0; key < 100; ++key)
    batch.entries.push_back({{key, 0}, result_, 0, 10s, 1});
  EXPECT_EQ(request_now<warm_counts>(start(), batch)->value, warm_counts{{100}});
  const auto fresh_after = [&](duration time) {
    return entries_->sample(0, 100, now() + time).size();
  };
  EXPECT_EQ(fresh_after(20s - 1ns), 100U);
  EXPECT_LT(fresh_after(35s), 95U);
  EXPECT_GT(fresh_after(65s), 5U);
  EXPECT_EQ(fresh_after(80s), 0U);
}

TEST_F(cache_shard_test, entries_from_the_store_do_not_expire_together) {
  use_jitter();
  const auto shard = start_with_store();
  store_->left = 50s;
  for (std::uint64_t key = 0; key < 100; ++key) {
    store_->holds = stored_under({key, 0});
    want(shard, {key, 0});
  }
  const auto fresh_after = [&](duration time) {
    return entries_->sample(0, 100, now() + time).size();
  };
  EXPECT_EQ(fresh_after(20s - 1ns), 100U);
  EXPECT_LT(fresh_after(35s), 95U);
  EXPECT_GT(fresh_after(65s), 5U);
  EXPECT_EQ(fresh_after(80s), 0U);
}

TEST_F(cache_shard_test, a_batch_from_a_clock_that_is_ahead_does_not_grow_younger) {
  request_now<warm_counts>(start(), cache_warm{{{{1, 1}, result_, 0, 10s, 1}}, now() + 5s});
  EXPECT_EQ(entries_->find({1, 1}, now()).value().age, 10s);
}

TEST_F(cache_shard_test, the_next_incarnation_still_rejects_what_was_begun_before_an_invalidation) {
  const auto first = start();
  const auto outdated = kept({1, 1}, 7);
  advance(1ms);
  send_now(first, cache_invalidate{7});
  caf::anon_send_exit(first, caf::exit_reason::kill);
  const auto next = start();
  send_now(next, outdated);
  EXPECT_EQ(look_up(next, {1, 1}), nullptr);
}

TEST_F(cache_shard_test, keys_that_differ_in_one_half_share_neither_flight_nor_entry) {
  const auto shard = start();
  const std::vector<content_hash> keys{{1, 2}, {1, 3}, {3, 2}, {2, 1}};
  for (const auto& key : keys) {
    EXPECT_NE(want(shard, key)->value.value().ticket, 0U);
  }
  send_now(shard, kept({1, 2}));
  EXPECT_EQ(held_counts(shard), (resource_counts{{"flights", 3}}));
  EXPECT_EQ(
      std::ranges::count_if(keys, [&](const auto& key) { return look_up(shard, key) != nullptr; }),
      1);
}

}  // namespace
}  // namespace troupe::test
