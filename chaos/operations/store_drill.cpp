// What docs/cache.md promises about the shared store, and about any history of a few entries.

#include <algorithm>
#include <array>

#include "chaos/operations/drills.hpp"

namespace troupe::chaos {

namespace {

/// A request for the first stage alone that uses the cache.
discovery_request new_cached_request(node_session& node) {
  auto request = node.new_strict_request();
  request.use_cache = true;
  return request;
}

bool has_store(const node_session& node) {
  return node.settings.cache.enabled && node.settings.cache.tier != "memory";
}

double store_calls(const node_session& node, std::string_view outcome) {
  return node.metrics().sum("troupe_store_calls_total", outcome);
}

/// Returns how long a new request has waited for the store.
duration wait_for_store(node_session& node) {
  const auto answer = node.ask(new_cached_request(node));
  node.expect_equal(answer.kind(), "whole",
                    "the answer to a new request, whatever the store does,");
  return answer.answered - answer.sent - node.stage_cost;
}

void check_store_counts(node_session& node) {
  const auto before = node.metrics();
  node.expect(wait_for_store(node) < 1ms, "a store that responds delays nobody");
  node.wait(1ms);
  const auto after = node.metrics();
  for (const std::string outcome : {"hit", "miss", "written", "lost", "timeout", "refused"}) {
    node.expect_equal(after.sum("troupe_store_calls_total", outcome) -
                          before.sum("troupe_store_calls_total", outcome),
                      outcome == "miss" || outcome == "written" ? 1 : 0,
                      "the count of calls to the store with the outcome " + outcome);
  }
}

void check_shared_invalidation(node_session& node) {
  const auto other_node = node.number() % node.world().nodes() + 1;
  if (other_node == node.number()) return;
  const auto request = new_cached_request(node);
  node.ask(request);
  node.wait(1ms);
  node.page(node.rng.chance(0.5) ? "POST /v1/cache/invalidate"
                                 : "POST /v1/cache/invalidate?model=1");
  node.wait(1ms);
  node.expect_equal(node.ask(request, other_node).kind(), "whole",
                    "the answer of another node after an invalidation");
}

void check_stall(node_session& node) {
  const auto timeout = node.settings.cache.redis_timeout;
  const auto timeouts = store_calls(node, "timeout");
  node.world().store().stall([] {});
  node.expect(wait_for_store(node) <= timeout + 1ms,
              "a stalled store delays by its timeout at most");
  node.wait(900ms);
  node.expect_equal(store_calls(node, "timeout") - timeouts, 2,
                    "the count of timeouts of the store");
  node.expect_equal(node.metrics().sum("troupe_store_connected"), 1,
                    "troupe_store_connected before a connection counts as stuck");
  node.wait(250ms);
  node.expect_equal(node.metrics().sum("troupe_store_connected"), 0,
                    "troupe_store_connected after a second without a reply");
  node.expect_equal(node.health()["breaker/store"], "degraded",
                    "the health of a store that is down");
  node.expect(wait_for_store(node) < 1ms, "nobody waits for a store that is not connected");
  node.world().store().stall({});
  node.wait(150ms);
  node.expect(!node.health().contains("breaker/store"), "a store that is back is connected again");
}

void check_store_breaker(node_session& node) {
  constexpr int calls_to_open = 10;
  const auto known = new_cached_request(node);
  node.ask(known);
  node.wait(1ms);
  node.order_breaker("store", "reset");
  node.world().store().stall([] {});
  for (int call = 0; call < calls_to_open; ++call) wait_for_store(node);
  node.expect_equal(node.breaker_state_of("store"), "open", "the breaker of a stalled store");
  node.expect_equal(node.metrics().sum("troupe_store_breaker_open"), 1,
                    "troupe_store_breaker_open");
  node.expect(wait_for_store(node) < 1ms, "nobody waits for a store behind an open breaker");
  if (node.settings.cache.bytes >= 1'000'000)  // A tiny cache has evicted it.
    node.expect_equal(node.ask(known).kind(), "cached", "an earlier answer while the store fails");
  node.world().store().stall({});
  node.wait(500ms);
  for (int call = 0; call < calls_to_open; ++call) wait_for_store(node);
  node.expect_equal(node.breaker_state_of("store"), "closed",
                    "the breaker of a store that is back");
  node.order_breaker("store", "force_open");
  const auto rejected = store_calls(node, "refused");
  wait_for_store(node);
  node.expect_equal(store_calls(node, "refused") - rejected, 2,
                    "the count of rejected store calls");
  node.order_breaker("store", "reset");
}

/// Plays random steps with three entries, and predicts each answer. Its waits are either very short or
/// longer than any entry lives, so that the jitter of the time to live does not matter.
class cache_history {
 public:
  explicit cache_history(node_session& node) : node_(node) {
    for (auto& added : entries_) added.request = new_cached_request(node);
  }

  void play() {
    for (int step = 0; step < 40; ++step) {
      const auto choice = node_.rng.uniform();
      if (choice < 0.12) {
        invalidate();
      } else if (choice < 0.22) {
        let_all_expire();
      } else if (choice < 0.27) {
        kill_holder();
      } else {
        ask(entries_[node_.rng.below(entries_.size())]);
      }
      node_.wait(1ms);
    }
    if (kills_ > 0) node_.wait(node_.settings.supervision.period + 1s);
  }

 private:
  struct entry {
    discovery_request request;
    std::optional<time_point> computed = {};
    bool has_expired = false;
  };

  void invalidate() {
    constexpr std::array queries{"", "?model=1", "?model=99"};
    const auto index = node_.rng.below(queries.size());
    node_.page(concat({"POST /v1/cache/invalidate", queries[index]}));
    if (index == 2) return;
    for (auto& removed : entries_) removed.computed.reset();
  }

  void let_all_expire() {
    const auto& cache = node_.settings.cache;
    if (cache.time_to_live > 2min || ++expiries_ > 2) return;  // Idle nodes cost time as well.
    node_.wait(std::chrono::duration_cast<duration>(cache.time_to_live * (1 + cache.jitter)) +
               cache.stale_while_revalidate);
    for (auto& expired : entries_) expired.has_expired = true;
  }

  void kill_holder() {
    if (++kills_ > 2) return;  // A supervisor may give up.
    constexpr std::array paths{"cache/shard-1", "gateway/coordinators/coordinator-1",
                               "gateway/router", "gateway/entrance"};
    const auto* const path = paths[node_.rng.below(paths.size())];
    node_.world().actors().kill({node_.number(), path, kind_of(path)});
  }

  void ask(entry& subject) {
    auto request = subject.request;
    const bool accepts_old = node_.rng.chance(0.6);
    const bool stage_fails = node_.rng.chance(0.4);
    if (accepts_old) request.fallbacks = {fallback::cached};
    auto& stage = node_.stage(stage_id::statistics);
    if (stage_fails) stage.fixed_error = {errc::overloaded, "the stage has no time"};
    const auto answer = node_.ask(request);
    stage.fixed_error = {};
    const bool is_hit = subject.computed && !subject.has_expired;
    const bool is_fallback = subject.computed && !is_hit && stage_fails && accepts_old;
    node_.expect_equal(answer.kind(),
                       is_hit || is_fallback ? "cached"
                       : stage_fails         ? "overloaded"
                                             : "whole",
                       "the answer in a random history of the cache");
    if (is_hit || is_fallback) {
      const auto& cached = answer.result();
      node_.expect((cached.fallback_used == fallback::cached) == is_fallback,
                   "exactly the expired answers are called a fallback");
      node_.expect(std::chrono::abs(cached.age - (answer.answered - *subject.computed)) < 500us,
                   "each cached answer says how old it is");
    } else if (!stage_fails) {
      subject = {subject.request, answer.answered};
    }
  }

  node_session& node_;
  std::array<entry, 3> entries_;
  int expiries_ = 0;
  int kills_ = 0;
};

}  // namespace

void drill_store(node_session& node) {
  if (!has_store(node)) return;
  node.order_breaker("store", "reset");
  check_store_counts(node);
  check_shared_invalidation(node);
  for (int round = 0; round < 2; ++round) {
    check_stall(node);
    if (node.rng.chance(0.3)) check_store_counts(node);
  }
  check_store_breaker(node);
}

void drill_cache_history(node_session& node) {
  if (!node.settings.cache.enabled) return;
  if (has_store(node)) node.order_breaker("store", "reset");
  cache_history(node).play();
}

}  // namespace troupe::chaos
