// What docs/design/cache.md promises.

#include <algorithm>
#include <utility>

#include "chaos/discovery/drills/cache_restart.hpp"
#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

constexpr duration metrics_delay = 250ms;  // Actors hand over their counts every 100 ms.

void expect_answer(node_session& node, const discovery_request& request, std::string_view kind,
                   std::string_view subject, std::uint32_t to = 0) {
  node.expect_equal(node.ask(request, to).kind(), kind, subject);
  node.wait(1ms);  // The answer is on its way into the caches.
}

duration scaled(duration time, double factor) {
  return std::chrono::duration_cast<duration>(time * factor);
}

void check_repetition(node_session& node, const discovery_request& request) {
  const auto first = node.ask(request);
  node.expect_equal(first.kind(), "whole", "the answer to a new request");
  const auto executions = node.stage(stage_id::statistics).executions;
  node.wait(node.rng.between(1ms, 100ms));
  const auto second = node.ask(request);
  node.expect_equal(second.kind(), "cached", "the answer to a repeated request");
  node.expect(node.stage(stage_id::statistics).executions == executions,
              "a cached answer needs no work");
  node.expect(std::chrono::abs(second.result().age - (second.answered - first.answered)) <=
                  node.age_tolerance(),
              "a cached answer says how old it is");
  node.expect(second.result().id != first.result().id && second.result().in_time,
              "a cached answer is that of its own request");
}

void check_other_requests(node_session& node, const discovery_request& cached) {
  std::vector<discovery_request> others(5, cached);
  others[0].use_cache = false;
  others[1].mode = quality_mode::fast;
  others[2].level = validation_level::strict;
  others[3].seed = 7;
  others[4].only_stages = {stage_id::grammar};
  expect_answer(node, others[node.rng.below(others.size())], "whole",
                "the answer to a request that differs from a cached one");
  auto uncached = node.new_request();
  uncached.use_cache = false;
  expect_answer(node, uncached, "whole", "the answer without the cache");
  uncached.use_cache = true;
  expect_answer(node, uncached, "whole", "the answer after one that was not to be cached");
}

void check_invalidation(node_session& node) {
  const auto request = node.new_request();
  const auto* const order =
      node.rng.chance(0.5) ? "POST /v1/cache/invalidate" : "POST /v1/cache/invalidate?model=1";
  expect_answer(node, request, "whole", "the answer to a new request");
  node.page("POST /v1/cache/invalidate?model=99");
  node.wait(1ms);
  expect_answer(node, request, "cached", "the answer after another model was invalidated");
  node.page(order);
  node.wait(node.rng.chance(0.5) ? duration(1ms) : 1us);
  expect_answer(node, request, "whole", "the answer after an invalidation");
  expect_answer(node, request, "cached", "the second answer after an invalidation");

  const auto running = node.new_request();
  const auto leader = node.send(running);
  node.wait(node.stage_cost / 2);
  node.page(order);
  node.wait(node.stage_cost / 4);
  node.count_answers({leader});
  node.wait(1ms);
  expect_answer(node, running, "whole",
                "the answer after one that was computed during an invalidation");
}

void check_single_flight(node_session& node) {
  const auto request = node.new_request();
  const auto before = node.metrics().sum("troupe_cache_flights_total", "followed");
  std::vector<sent_request_ptr> equal(static_cast<std::size_t>(node.rng.between(2, 6)));
  for (auto& sent : equal) sent = node.send(request);
  auto kinds = node.count_answers(equal);
  const auto followers = static_cast<double>(equal.size() - 1);
  node.expect(kinds["whole"] == 1 && kinds["cached"] == followers,
              "of equal requests only one is computed");
  node.wait(metrics_delay);
  node.expect_equal(node.metrics().sum("troupe_cache_flights_total", "followed") - before,
                    followers, "the count of followers");

  // A leader without enough time must not take its followers with it.
  auto hasty = node.new_request();
  auto patient = hasty;
  hasty.budget = node.stage_cost;
  hasty.fallbacks = {};
  const auto leader = node.send(hasty);
  node.wait(node.stage_cost / 10);
  const auto follower = node.ask(patient);
  node.expect(!follower.result().partial && follower.answered - follower.sent < 100ms,
              "a follower takes over at once from a leader that has failed");
}

void check_errors(node_session& node) {
  auto request = node.new_cached_request();
  auto& stage = node.stage(stage_id::statistics);
  stage.fixed_error = {errc::statistics_failed, "nothing can be said about this input"};
  expect_answer(node, request, "statistics_failed", "the answer about a bad input");
  stage.fixed_error = {};
  node.wait(node.settings.cache.negative_time / 2);
  expect_answer(node, request, "statistics_failed", "the repeated answer about a bad input");
  node.wait(node.settings.cache.negative_time * 7 / 10);
  expect_answer(node, request, "whole", "the answer when its error has expired");
}

}  // namespace

void drill_cache(node_session& node) {
  const auto request = node.new_request();
  if (!node.settings.cache.enabled) {
    for (int round = 0; round < 2; ++round)
      expect_answer(node, request, "whole", "the answer of a node without a cache");
    return;
  }
  check_repetition(node, request);
  const auto other_node = node.number() % node.world().nodes() + 1;
  if (other_node != node.number()) {
    const bool shares = node.settings.cache.tier != "memory";
    // The breaker of its store may need trial calls first.
    for (int trial = 0; shares && trial < 10; ++trial) node.ask(node.new_request(), other_node);
    const auto shared = node.new_request();
    expect_answer(node, shared, "whole", "the answer to a new request");
    expect_answer(node, shared, shares ? "cached" : "whole", "the answer of another node",
                  other_node);
  }
  check_other_requests(node, request);
  check_invalidation(node);
  check_single_flight(node);
  check_errors(node);
}

void drill_expiry(node_session& node) {
  const auto& cache = node.settings.cache;
  if (!cache.enabled) return;
  const auto min_life = scaled(cache.time_to_live, 1 - cache.jitter);
  const auto max_life = scaled(cache.time_to_live, 1 + cache.jitter);
  const auto fresh = node.new_request();
  const auto stale = node.new_request();
  auto old = node.new_request();
  const auto begin = node.now();
  for (const auto& request : {fresh, stale, old})
    expect_answer(node, request, "whole", "the answer to a new request");
  const auto end = node.now();
  auto& stage = node.stage(stage_id::statistics);
  const auto executions = stage.executions;
  node.wait(begin + min_life - node.now());
  expect_answer(node, fresh, "cached", "the answer shortly before its time to live has passed");
  node.expect(stage.executions == executions, "a fresh answer is not computed again");
  // Redis keeps no stale entries, and a node that asks it first believes it.
  if (end + max_life < begin + min_life + cache.stale_while_revalidate && cache.tier != "redis") {
    node.wait(end + max_life - node.now());
    expect_answer(node, stale, "cached", "a stale answer");
    node.wait(20ms);
    node.expect(stage.executions > executions,
                "a stale answer is computed again in the background");
    node.expect(node.ask(stale).result().age < 25ms, "the next answer is the new one");
  }
  node.wait(end + max_life + cache.stale_while_revalidate - node.now());
  expect_answer(node, fresh, "whole", "the answer when its entry has expired");
  stage.fixed_error = {errc::overloaded, "the stage has no time"};
  old.fallbacks = {fallback::cached};
  const auto last_resort = node.ask(old);
  node.expect(last_resort.result().fallback_used == fallback::cached &&
                  last_resort.result().age >= max_life,
              "an expired answer is the fallback, with its age");
  old.fallbacks = {};
  node.expect(!*node.ask(old).outcome, "a request without fallbacks gets no expired answer");
  check_lifetimes(node);
  restore_cache(node);
}

void drill_late_work(node_session& node) {
  const auto& cache = node.settings.cache;
  auto& slow = node.stage(stage_id::statistics);
  auto& later = node.stage(stage_id::validator);
  for (int round = 0; round < 4; ++round) {
    slow.fixed_cost = 30ms;
    if (round == 2) later.fixed_error = {errc::overloaded, "the stage has no time"};
    auto request = node.new_request();
    request.budget = 10ms;
    request.use_cache = round != 1;
    const auto hasty = node.ask(request);
    node.expect(hasty.kind() != "whole" && hasty.answered - hasty.sent <= request.budget,
                "a request with too little time is answered by its deadline");
    const auto executions = later.executions;
    node.wait(200ms);
    const bool completes = cache.enabled && cache.late_time > 100ms && request.use_cache;
    if (!completes)
      node.expect(later.executions == executions, "no stage works for a request that has ended");
    slow.fixed_cost = node.stage_cost;
    const bool has_failed = static_cast<bool>(std::exchange(later.fixed_error, {}));
    request.budget = 1s;
    request.use_cache = true;
    if (hasty.kind() == "partial" || !completes)
      expect_answer(node, request, completes && !has_failed ? "cached" : "whole",
                    "the answer after one that was partial");
    for (int calm = 0; calm < 20; ++calm)
      node.ask(node.new_strict_request());  // The predicted cost falls again.
  }
}

}  // namespace troupe::chaos
