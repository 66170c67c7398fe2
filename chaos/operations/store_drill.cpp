// What docs/cache.md promises about the shared store.

#include "chaos/operations/drills.hpp"

namespace troupe::chaos {

namespace {

double store_calls(const node_session& node, std::string_view outcome) {
  return node.metrics().sum("troupe_store_calls_total", outcome);
}

/// Returns how long a new request has waited for the store.
duration measure_store_delay(node_session& node) {
  const auto answer = node.ask(node.new_cached_request());
  node.expect_equal(answer.kind(), "whole",
                    "the answer to a new request, whatever the store does,");
  return answer.answered - answer.sent - node.stage_cost;
}

void check_store_counts(node_session& node) {
  const auto before = node.metrics();
  node.expect(measure_store_delay(node) < 1ms, "a store that responds delays nobody");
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
  const auto request = node.new_cached_request();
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
  node.expect(measure_store_delay(node) <= timeout + 1ms,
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
  node.expect(measure_store_delay(node) < 1ms, "nobody waits for a store that is not connected");
  node.world().store().stall({});
  node.wait(150ms);
  node.expect(!node.health().contains("breaker/store"), "a store that is back is connected again");
}

void check_store_breaker(node_session& node) {
  constexpr int calls_to_open = 10;
  const auto known = node.new_cached_request();
  node.ask(known);
  node.wait(1ms);
  node.order_breaker("store", "reset");
  node.world().store().stall([] {});
  for (int call = 0; call < calls_to_open; ++call) measure_store_delay(node);
  node.expect_equal(node.breaker_state_of("store"), "open", "the breaker of a stalled store");
  node.expect_equal(node.metrics().sum("troupe_store_breaker_open"), 1,
                    "troupe_store_breaker_open");
  node.expect(measure_store_delay(node) < 1ms, "nobody waits for a store behind an open breaker");
  if (node.settings.cache.bytes >= 1'000'000)  // A tiny cache has evicted it.
    node.expect_equal(node.ask(known).kind(), "cached", "an earlier answer while the store fails");
  node.world().store().stall({});
  node.wait(500ms);
  for (int call = 0; call < calls_to_open; ++call) measure_store_delay(node);
  node.expect_equal(node.breaker_state_of("store"), "closed",
                    "the breaker of a store that is back");
  node.order_breaker("store", "force_open");
  const auto rejected = store_calls(node, "refused");
  measure_store_delay(node);
  node.expect_equal(store_calls(node, "refused") - rejected, 2,
                    "the count of rejected store calls");
  node.order_breaker("store", "reset");
}

}  // namespace

void drill_store(node_session& node) {
  if (!node.has_store()) return;
  node.order_breaker("store", "reset");
  check_store_counts(node);
  check_shared_invalidation(node);
  for (int round = 0; round < 2; ++round) {
    check_stall(node);
    if (node.rng.chance(0.3)) check_store_counts(node);
  }
  check_store_breaker(node);
}

}  // namespace troupe::chaos
