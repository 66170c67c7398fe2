// What docs/design/cache.md promises about the shared store.

#include "chaos/discovery/drills/cache_restart.hpp"
#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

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
  // With so few keys, some steps of the SCAN find none.
  std::vector<discovery_request> requests(1 + node.rng.below(3));
  for (auto& request : requests) node.ask(request = node.new_cached_request());
  node.wait(1ms);
  node.page(node.rng.chance(0.5) ? "POST /v1/cache/invalidate"
                                 : "POST /v1/cache/invalidate?model=1");
  node.wait(1ms);
  for (const auto& request : requests) {
    node.expect_equal(node.ask(request, other_node).kind(), "whole",
                      "the answer of another node after an invalidation");
  }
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

/// Another node computes the answers, so that this one finds them in the store only.
void check_stored_values(node_session& node) {
  const auto other_node = node.number() % node.world().nodes() + 1;
  if (other_node == node.number()) return;
  node_session other(node.world(), other_node, node.rng, node.invariant());
  other.order_breaker("store", "reset");
  metric_ledger ledger(node);
  ledger.watch("troupe_store_calls_total", {"hit", "miss", "written", "timeout", "refused"});
  ledger.watch("troupe_cache_misread_total",
               {"foreign_format", "damaged", "another_key", "another_model"});
  const auto ask_twice_at_once = [&](std::function<std::string(std::string)> transform) {
    const auto request = node.new_cached_request();
    const auto computed = other.ask(request);
    node.wait(node.rng.between(1ms, 100ms));
    node.world().store().corrupt(std::move(transform));
    const std::vector both{node.send(request), node.send(request)};
    auto kinds = node.count_answers(both);
    node.world().store().corrupt({});
    ledger.add("troupe_store_calls_total", "hit");
    if (kinds["whole"] > 0) return kinds["whole"];
    for (const auto& sent : both) {
      expect_time(sent->result().age, sent->answered - computed.answered - node.age_tolerance(),
                  2 * node.age_tolerance(), "the age of an answer from the store");
    }
    if (node.settings.cache.tier == "hybrid")
      node.expect_equal(node.ask(request).kind(), "cached", "the next answer, from memory,");
    return 0.0;
  };
  std::string earlier_value;
  node.expect_equal(ask_twice_at_once([&](std::string value) { return earlier_value = value; }), 0,
                    "the number of computations of what the store has");
  const std::map<std::string, std::function<std::string(std::string)>> damages{
      {"foreign_format", [](const std::string& value) { return std::string(value.size(), 'x'); }},
      {"another_key", [&](const std::string&) { return earlier_value; }},
      {"damaged", [](std::string value) {
         value[value.size() / 2] ^= 1;
         return value;
       }}};
  for (const auto& [reason, damage] : damages) {
    node.expect_equal(ask_twice_at_once(damage), 1,
                      "the number of computations after a value that is " + reason);
    ledger.add("troupe_cache_misread_total", reason);
    ledger.add("troupe_store_calls_total", "written");
  }
  ledger.compare("with values of another node");
}

/// A reply after the timeout is no second outcome of its call, and leaves the connection in use.
void check_late_replies(node_session& node) {
  metric_ledger ledger(node);
  ledger.watch("troupe_store_calls_total", {"hit", "miss", "written", "lost", "timeout"});
  ledger.watch("troupe_store_connected");
  node.order_breaker("store", "reset");
  const auto timeout = node.settings.cache.redis_timeout;
  node.world().store().stall([] {});
  expect_time(measure_store_delay(node), timeout, 1ms, "the wait for a stalled store");
  node.wait(node.rng.between(2 * timeout, 500ms));
  node.world().store().stall({});
  ledger.add("troupe_store_calls_total", "timeout", 2);
  node.wait(1s);
  measure_store_delay(node);
  ledger.add("troupe_store_calls_total", "miss");
  ledger.add("troupe_store_calls_total", "written");
  ledger.compare("after late replies of the store");
  const auto breaker = node.page("GET /v1/breakers").at("breakers").back();
  node.expect(breaker.at("connected") == true && breaker.at("calls") == 4 &&
                  breaker.at("failure_rate") == 0.5,
              "the breaker of the store counts each call once");
  node.order_breaker("store", "reset");
}

/// The shards go on without a link that dies, and use the next one.
void check_dying_link(node_session& node) {
  node.world().store().stall([] {});
  const auto waiting = node.send(node.new_cached_request());
  node.wait(1ms);
  node.world().actors().kill({node.number(), "cache/store", kind_of("cache/store")});
  node.world().store().stall({});
  node.count_answers({waiting});
  node.expect_equal(waiting->kind(), "whole", "the answer while the link to the store dies");
  expect_time(waiting->answered - waiting->sent, 1ms + node.stage_cost, 0ns,
              "the time of an answer while the link to the store dies");
  node.wait(150ms);
  check_store_counts(node);
  node.wait(node.settings.supervision.period + 1s);
}

void check_configured_store(node_session& node) {
  node.order_breaker("store", "reset");
  check_store_counts(node);
  for (int round = 0; round < 3; ++round) check_shared_invalidation(node);
  check_stored_values(node);
  check_late_replies(node);
  for (int round = 0; round < 2; ++round) {
    check_stall(node);
    if (node.rng.chance(0.3)) check_store_counts(node);
  }
  check_store_breaker(node);
  check_dying_link(node);
}

}  // namespace

void drill_store(node_session& node) {
  check_redis_client(node.rng);
  if (node.has_store()) check_configured_store(node);
  check_store_limits(node);
  restore_cache(node);
}

}  // namespace troupe::chaos
