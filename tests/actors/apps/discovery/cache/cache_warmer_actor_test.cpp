#include "actors/apps/discovery/cache/cache_warmer_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "actors/apps/discovery/cache/cache_shard_actor.hpp"
#include "tests/actors/apps/discovery/cache/metric_values.hpp"
#include "tests/support/make_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class cache_warmer_test : public virtual_time {
 protected:
  cache_shard_actor shard(std::size_t number) {
    auto& entries =
        entries_.emplace_back(std::make_shared<cache::result_cache>(cache::result_cache::options{
            .capacity_bytes = 1U << 20U, .time_to_live = 1min, .jitter = 0, .stale_for = 1min}));
    cache::cache_shard_state::dependencies deps{
        .cache = entries, .metrics = make_metrics<cache::cache_metrics>(), .time = {}};
    auto actor = owned(system().spawn<actor_base<cache::cache_shard_state>>(deps));
    routes_.push_back({static_cast<std::uint32_t>(number), actor});
    return actor;
  }

  cache_warmer_actor start(std::size_t shards = 1) {
    cache::cache_warmer_state::dependencies deps;
    deps.source = [this](std::function<void(warm_batch)> notify) {
      ++reads_;
      if (batches_.empty()) {
        held_ = std::move(notify);
        return;
      }
      auto next = std::move(batches_.front());
      batches_.erase(batches_.begin());
      notify(std::move(next));
    };
    deps.begun = begun_;
    deps.metrics = std::make_shared<cache::warm_metrics>(registry_);
    deps.shards = shards;
    deps.on_finished = [this](const warm_counts& counts, const error& error) {
      ++over_;
      counts_ = counts;
      error_ = error;
    };
    const auto out = owned(system().spawn<actor_base<cache::cache_warmer_state>>(
        cache::warming::options{
            .model_version = 7, .time_to_live = 1min, .max_bytes = 1U << 20U, .max_time = 2s},
        deps));
    for (const auto& route : routes_) caf::anon_send(out, route);
    settle();
    return out;
  }

  // Adds a shard that responds to a batch only when the test sends it the counts.
  caf::actor slow_shard(std::uint32_t number) {
    auto actor = owned(system().spawn([](caf::event_based_actor* self) -> caf::behavior {
      const auto promise = std::make_shared<caf::typed_response_promise<warm_counts>>();
      return {[self, promise](const cache_warm&) {
                return *promise = self->make_response_promise<warm_counts>();
              },
              [promise](const warm_counts& counts) { promise->deliver(counts); }};
    }));
    routes_.push_back({number, caf::actor_cast<cache_shard_actor>(actor)});
    return actor;
  }

  void bring(std::vector<std::uint64_t> keys, bool last, error problem = {}) {
    warm_batch out;
    for (const auto key : keys) {
      out.entries.push_back({.key = {key, 0},
                             .result = std::make_shared<const discovery_result>(),
                             .model_version = 7,
                             .age = 1s,
                             .bytes = 100});
    }
    out.last = last;
    out.first_error = std::move(problem);
    batches_.push_back(std::move(out));
  }

  std::vector<std::shared_ptr<cache::result_cache>> entries_;
  prometheus::Registry registry_;
  std::vector<cache_route> routes_;
  std::vector<warm_batch> batches_;
  std::function<void(warm_batch)> held_;
  std::shared_ptr<bool> begun_ = std::make_shared<bool>(false);
  int reads_ = 0;
  int over_ = 0;
  warm_counts counts_;
  error error_;
};

TEST_F(cache_warmer_test, reads_batches_into_the_shards_until_the_last_one) {
  shard(0);
  shard(1);
  bring({1, 2, 3}, false);
  bring({4}, true);
  start(2);
  EXPECT_EQ(reads_, 2);
  EXPECT_EQ(over_, 1);
  EXPECT_EQ(counts_.of(warm_outcome::kept), 4U);
  EXPECT_TRUE(entries_[0]->find({2, 0}, now()));
  EXPECT_TRUE(entries_[1]->find({3, 0}, now()));
  EXPECT_FALSE(error_);
}

TEST_F(cache_warmer_test, entries_grow_older_while_they_wait_for_the_warmer_and_the_shard) {
  shard(0);
  start();
  bring({1}, true);
  held_(batches_.front());
  scheduler().clock().current_time += 1s;  // No message is handled meanwhile.
  settle();
  EXPECT_EQ(entries_[0]->find({1, 0}, now()).value().age, 2s);
}

TEST_F(cache_warmer_test, nothing_is_read_before_all_shards_are_known) {
  shard(0);
  bring({1}, true);
  start(2);
  EXPECT_EQ(reads_, 0);
}

TEST_F(cache_warmer_test, warming_ends_in_time_if_the_source_never_responds) {
  shard(0);
  start();
  advance(2s - 1ns);
  EXPECT_EQ(over_, 0);
  advance(1ns);
  EXPECT_EQ(over_, 1);
  EXPECT_NE(error_.text.find("cache.warm_time"), std::string::npos);
  held_({});  // a batch that comes too late
  settle();
  EXPECT_EQ(over_, 1);
}

TEST_F(cache_warmer_test, an_error_of_the_source_is_reported) {
  shard(0);
  bring({1}, true, {errc::unavailable, "not there"});
  start();
  EXPECT_EQ(error_.text, "not there");
  EXPECT_EQ(counts_.of(warm_outcome::kept), 1U);
}

TEST_F(cache_warmer_test, a_shard_that_is_down_stays_cold) {
  const auto stopped = shard(0);
  caf::anon_send_exit(stopped, caf::exit_reason::kill);
  settle();
  bring({1}, true);
  start();
  EXPECT_EQ(over_, 1);
  EXPECT_EQ(counts_.of(warm_outcome::kept), 0U);
}

TEST_F(cache_warmer_test, a_restarted_warmer_does_not_begin_again) {
  shard(0);
  bring({1}, true);
  const auto first = start();
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  bring({2}, true);
  start();
  EXPECT_EQ(reads_, 1);
}

TEST_F(cache_warmer_test, the_other_shards_are_warmed_to_the_end_while_one_is_down) {
  caf::anon_send_exit(shard(0), caf::exit_reason::kill);
  shard(1);
  bring({1, 2}, false);
  bring({3, 4}, true);
  start(2);
  EXPECT_EQ(over_, 1);
  EXPECT_EQ(counts_, warm_counts{{2}});
}

TEST_F(cache_warmer_test, the_next_batch_is_read_when_all_shards_with_entries_have_responded) {
  const std::vector shards{slow_shard(0), slow_shard(1), slow_shard(2)};
  bring({1, 2}, false);
  start(3);
  caf::anon_send(shards[1], warm_counts{});
  settle();
  EXPECT_EQ(reads_, 1);
  caf::anon_send(shards[2], warm_counts{});
  settle();
  EXPECT_EQ(reads_, 2);
}

TEST_F(cache_warmer_test, a_shard_that_responds_after_the_time_does_not_end_the_warming_again) {
  const auto slow = slow_shard(0);
  bring({1}, true);
  start();
  advance(2s);
  EXPECT_EQ(over_, 1);
  EXPECT_FALSE(error_) << "the source has delivered everything in time";
  caf::anon_send(slow, warm_counts{{1}});
  settle();
  EXPECT_EQ(over_, 1);
  EXPECT_EQ(reads_, 1);
}

TEST_F(cache_warmer_test, a_batch_that_comes_after_the_time_is_not_inserted) {
  shard(0);
  start();
  advance(2s);
  EXPECT_EQ(error_, (error{errc::deadline_exceeded, "nothing came within cache.warm_time"}));
  bring({1}, false);
  held_(batches_.at(0));
  settle();
  EXPECT_EQ(entries_[0]->count().entries, 0U);
  EXPECT_EQ(reads_, 1);
}

TEST_F(cache_warmer_test, the_end_of_the_time_is_no_error_if_some_entries_have_come) {
  shard(0);
  bring({1}, false);
  start();
  advance(2s);
  EXPECT_EQ(over_, 1);
  EXPECT_FALSE(error_);
}

TEST_F(cache_warmer_test, the_end_of_the_time_does_not_hide_an_error_of_the_source) {
  shard(0);
  bring({}, false, {errc::bad_input, "damaged"});
  start();
  EXPECT_EQ(reads_, 2);
  advance(2s);
  EXPECT_EQ(error_, (error{errc::bad_input, "damaged"}));
}

TEST_F(cache_warmer_test, an_empty_source_ends_the_warming_at_once_and_only_once) {
  shard(0);
  bring({}, true);
  start();
  EXPECT_EQ(over_, 1);
  EXPECT_FALSE(error_);
  advance(2s);
  EXPECT_EQ(over_, 1);
}

TEST_F(cache_warmer_test, reading_stops_when_enough_bytes_were_read) {
  shard(0);
  for (const std::uint64_t bytes : {(1U << 20U) - 1, 1U, 1U}) {
    bring({bytes}, false);
    batches_.back().bytes = bytes;
  }
  start();
  EXPECT_EQ(reads_, 2);
  EXPECT_EQ(over_, 1);
}

TEST_F(cache_warmer_test, the_time_counts_from_the_route_of_the_last_shard) {
  shard(0);
  shard(1);
  const auto last_route = routes_.back();
  routes_.back().shard = 2;  // there is no such shard
  const auto warmer = start(2);
  advance(1h);
  EXPECT_EQ(reads_, 0);
  caf::anon_send(warmer, last_route);
  advance(2s - 1ns);
  EXPECT_EQ(over_, 0);
  advance(1ns);
  EXPECT_EQ(over_, 1);
}

TEST_F(cache_warmer_test, a_shard_that_restarts_meanwhile_gets_the_remaining_batches) {
  shard(0);
  const auto warmer = start();
  shard(0);
  caf::anon_send(warmer, routes_.back());
  settle();
  EXPECT_EQ(reads_, 1);
  bring({1}, true);
  held_(batches_.at(0));
  settle();
  EXPECT_EQ(entries_[0]->count().entries, 0U);
  EXPECT_EQ(entries_[1]->count().entries, 1U);
}

TEST_F(cache_warmer_test, each_outcome_is_published_under_its_own_label) {
  shard(0);
  bring({1}, true);
  batches_.back().rejected = {{0, 2, 3, 4, 5, 6, 7, 8}};
  start();
  EXPECT_EQ(nonzero_values(registry_, "troupe_cache_warmed_total"),
            (metric_values{{"{outcome=kept}", 1},
                           {"{outcome=held}", 2},
                           {"{outcome=no_room}", 3},
                           {"{outcome=expired}", 4},
                           {"{outcome=invalidated}", 5},
                           {"{outcome=another_model}", 6},
                           {"{outcome=foreign_format}", 7},
                           {"{outcome=damaged}", 8}}));
}

}  // namespace
}  // namespace troupe::test
