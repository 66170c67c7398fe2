#include "actors/discovery/cache/cache_shard_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/support/make_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Script of a shared store that returns the same value for every key. One that hangs responds when
/// it gets a `store_reply`.
struct store_script {
  std::shared_ptr<const std::string> holds;
  duration left{0};
  bool fails = false;
  bool hangs = false;
  std::vector<store_get> gets;
  std::vector<store_put> puts;
};

class scripted_store {
 public:
  using handle = cache_store_actor;
  static constexpr const char* name = "scripted_store";

  scripted_store(handle::pointer self, std::shared_ptr<store_script> script)
      : self_(self), script_(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {
        [this](const store_get& asked) -> caf::result<store_value> {
          script_->gets.push_back(asked);
          if (script_->fails) return make_error(errc::unavailable, "down");
          if (script_->hangs) {
            held_.push_back(self_->make_response_promise<store_value>());
            return held_.back();
          }
          return store_value{script_->holds, script_->left};
        },
        [this](const store_put& request) { script_->puts.push_back(request); },
        [](const store_forget&) {},
        [this](const store_reply&) {
          for (auto& promise : held_) promise.deliver(store_value{script_->holds, script_->left});
          held_.clear();
        },
        [](breaker_query) { return breaker_status{}; },
        [](breaker_order) { return breaker_status{}; },
        [](tick_atom) {},
    };
  }

 private:
  handle::pointer self_;
  std::shared_ptr<store_script> script_;
  std::vector<caf::typed_response_promise<store_value>> held_;
};

class cache_shard_test : public virtual_time {
 protected:
  cache_shard_actor start() {
    cache::cache_shard_state::dependencies deps{.cache = entries_, .metrics = metrics_, .time = {}};
    deps.store_first = store_first_;
    return owned(system().spawn<actor_base<cache::cache_shard_state>>(deps));
  }

  cache_shard_actor start_with_store() {
    const auto shard = start();
    store_actor_ = owned(system().spawn<actor_base<scripted_store>>(store_));
    caf::anon_send(shard, store_route{store_actor_});
    settle();
    return shard;
  }

  static std::shared_ptr<const std::string> stored_under(content_hash key) {
    return std::make_shared<const std::string>(cache::encode({}, {key, 0, 60s}));
  }

  // Returns null if the shard has no result.
  discovery_result_ptr look_up(const cache_shard_actor& shard, content_hash key) {
    return request_now<cache_response>(shard, cache_lookup{key})->value->result;
  }

  std::shared_ptr<cache::cache_metrics> metrics_ = make_metrics<cache::cache_metrics>();
  std::shared_ptr<cache::result_cache> entries_ =
      std::make_shared<cache::result_cache>(cache::result_cache::options{
          .capacity_bytes = 1U << 20U, .time_to_live = 1min, .jitter = 0, .stale_for = 1min});
  reply_ptr<cache_response> want(const cache_shard_actor& shard, content_hash key,
                                 duration wait = 50ms, duration deadline = 100ms) {
    return request_now<cache_response>(shard, cache_lookup{.key = key,
                                                           .accept_stale_up_to = 0s,
                                                           .wait_until = now() + wait,
                                                           .deadline = now() + deadline,
                                                           .model_version = 0});
  }

  cache_insert kept(content_hash key, std::uint64_t model_version = 0) {
    cache_insert out;
    out.key = key;
    out.result = result_;
    out.model_version = model_version;
    out.begun = now();
    return out;
  }
  cache_insert unanswerable(content_hash key) {
    auto out = kept(key);
    out.result = nullptr;
    out.error = {errc::bad_input, "no"};
    return out;
  }

  bool store_first_ = false;
  std::shared_ptr<store_script> store_ = std::make_shared<store_script>();
  cache_store_actor store_actor_;
  discovery_result_ptr result_ = std::make_shared<const discovery_result>();
};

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
  store_first_ = true;
  const auto shard = start_with_store();
  caf::anon_send(shard, kept({1, 1}, 0));
  const auto reply = want(shard, {1, 1});
  EXPECT_FALSE(reply->value->known()) << "the store has forgotten it";
  caf::anon_send(shard, cache_abandon{{1, 1}, reply->value->ticket});
  store_->fails = true;
  EXPECT_EQ(want(shard, {1, 1})->value->result, result_);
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

}  // namespace
}  // namespace troupe::test
