// What docs/design/cache.md promises for any times of the cache and any limits of its store.

#include <algorithm>
#include <array>

#include "chaos/discovery/drills/cache_restart.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

/// Asks again when the entry has exactly this age, while the stage fails.
void check_answer_at_age(node_session& node, duration age, bool accepts_old) {
  const auto& rules = node.settings.cache;
  auto request = node.new_cached_request();
  const auto computed = node.ask(request);
  node.wait(age);
  auto& stage = node.stage(stage_id::statistics);
  const auto executions = stage.executions;
  stage.fixed_error = {errc::overloaded, "the stage has no time"};
  if (accepts_old) request.fallbacks = {fallback::cached};
  // There is no partial result, so it does not matter that one is preferred.
  if (accepts_old && node.rng.chance(0.5))
    request.fallbacks = {fallback::partial, fallback::cached};
  const auto answer = node.ask(request);
  node.wait(2ms);
  stage.fixed_error = {};
  const auto overdue = age - rules.time_to_live;
  const bool is_fallback = *answer.outcome && answer.result().fallback_used == fallback::cached;
  node.expect_equal(is_fallback ? "fallback" : answer.kind(),
                    overdue < rules.stale_while_revalidate          ? "cached"
                    : accepts_old && overdue < rules.stale_if_error ? "fallback"
                                                                    : "overloaded",
                    "the answer at an edge of the life of an entry");
  // It is left open whether a stale entry that stands in for the store is renewed.
  if (rules.tier != "redis" || overdue < 0ns || overdue >= rules.stale_while_revalidate) {
    node.expect((stage.executions > executions) == (overdue >= 0ns),
                "an entry is computed again exactly from the end of its time to live");
  }
  if (*answer.outcome)
    expect_time(answer.result().age, answer.answered - computed.answered, 0ns,
                "the age of an entry");
}

/// In a flight whose leaders all fail, exactly those that accept the expired answer get it.
void check_expired_flight(node_session& node) {
  const auto& rules = node.settings.cache;
  if (rules.stale_if_error <= rules.stale_while_revalidate) return;
  auto request = node.new_cached_request();
  const auto computed = node.ask(request);
  node.wait(rules.time_to_live + rules.stale_while_revalidate);
  node.stage(stage_id::statistics).fixed_error = {errc::overloaded, "the stage has no time"};
  std::vector<std::pair<sent_request_ptr, bool>> flight(3);
  for (auto& [sent, accepts_old] : flight) {
    accepts_old = node.rng.chance(0.6);
    request.fallbacks = {accepts_old ? fallback::cached : fallback::none};
    sent = node.send(request);
    node.wait(10us);
  }
  for (const auto& [sent, accepts_old] : flight) {
    node.count_answers({sent});
    node.expect_equal(sent->kind(), accepts_old ? "cached" : "overloaded",
                      "the answer in the flight of an expired entry");
    if (accepts_old) {
      expect_time(sent->result().age, sent->answered - computed.answered, 0ns,
                  "the age of an expired answer in a flight");
    }
  }
  node.stage(stage_id::statistics).fixed_error = {};
}

/// An error is never stale, and never a fallback.
void check_error_at_age(node_session& node, duration age) {
  auto request = node.new_cached_request();
  node.stage(stage_id::statistics).fixed_error = {errc::statistics_failed, "as drilled"};
  node.ask(request);
  node.stage(stage_id::statistics).fixed_error = {};
  node.wait(age);
  request.fallbacks = {fallback::cached};
  node.expect_equal(node.ask(request).kind(),
                    age < node.settings.cache.negative_time ? "statistics_failed" : "whole",
                    "the answer at the edge of cache.negative_time");
}

/// An invalidation also removes expired entries and errors, and each one rejects what was begun before it.
void check_invalidated_entries(node_session& node, const std::string& order) {
  auto& stage = node.stage(stage_id::statistics);
  std::array requests{node.new_cached_request(), node.new_cached_request(),
                      node.new_cached_request()};
  node.ask(requests[0]);
  node.wait(node.settings.cache.time_to_live);
  stage.fixed_error = {errc::statistics_failed, "as drilled"};
  node.ask(requests[1]);
  stage.fixed_error = {};
  node.page(order);
  node.wait(1us);
  const auto running = node.send(requests[2]);
  node.wait(node.stage_cost / 2);
  node.page(order);
  node.count_answers({running});
  stage.fixed_error = {errc::overloaded, "the stage has no time"};
  for (auto& request : requests) {
    request.fallbacks = {fallback::cached};
    node.expect_equal(node.ask(request).kind(), "overloaded", "the answer after " + order);
  }
  stage.fixed_error = {};
}

void check_edges(node_session&& node) {
  const auto& rules = node.settings.cache;
  order_stage_breakers(node, "force_closed");
  if (node.has_store()) node.order_breaker("store", "force_open");  // Memory serves alone.
  for (const auto distance : {1ns, 0ns}) {
    for (const auto overdue : {0ns, rules.stale_while_revalidate, rules.stale_if_error}) {
      for (const bool accepts_old : {false, true})
        check_answer_at_age(node, rules.time_to_live + overdue - distance, accepts_old);
    }
    check_error_at_age(node, std::max(rules.negative_time - distance, 1ns));
  }
  check_expired_flight(node);
  check_invalidated_entries(node, "POST /v1/cache/invalidate?model=1");
  check_invalidated_entries(node, "POST /v1/cache/invalidate");
}

/// A stale entry is renewed once for as long as the request that has found it has time.
void check_slow_renewal(node_session&& node) {
  order_stage_breakers(node, "force_closed");
  metric_ledger ledger(node);
  ledger.watch("troupe_cache_flights_total", {"followed", "took_over", "revalidated"});
  auto request = node.new_cached_request();
  node.ask(request);
  node.wait(node.settings.cache.time_to_live);
  node.hang_workers();
  request.budget = 40ms;
  for (int repetition = 0; repetition < 4; ++repetition) {
    node.expect_equal(node.ask(request).kind(), "cached", "the answer during a slow renewal");
    node.wait(8ms);
  }
  node.world().actors().end_hangs();
  ledger.add("troupe_cache_flights_total", "revalidated");
  ledger.compare("after a slow renewal");
}

void check_jitter(node_session&& node) {
  const auto& rules = node.settings.cache;
  const auto count_cached = [&](double factor) {
    int cached = 0;
    for (int index = 0; index < 30; ++index) {
      const auto request = node.new_cached_request();
      node.ask(request);
      node.wait(std::chrono::duration_cast<duration>(rules.time_to_live * factor));
      if (node.ask(request).kind() == "cached") ++cached;
    }
    return cached;
  };
  node.expect(count_cached(0.999 - rules.jitter) == 30 && count_cached(1.001 + rules.jitter) == 0,
              "the time to live differs by cache.jitter at most");
  const auto at_mean = count_cached(1);
  node.expect(at_mean > 0 && at_mean < 30, "some entries live longer and some shorter");
}

void watch_store_calls(metric_ledger& ledger) {
  ledger.watch("troupe_store_calls_total",
               {"hit", "miss", "written", "failed", "lost", "timeout", "refused", "too_large"});
}

void add_store_calls(metric_ledger& ledger, std::initializer_list<const char*> outcomes) {
  for (const auto* outcome : outcomes) ledger.add("troupe_store_calls_total", outcome);
}

void expect_store_delay(node_session& node, const discovery_request& request, duration delay,
                        std::string_view subject) {
  const auto answer = node.ask(request);
  node.expect_equal(answer.kind(), "whole", concat({"the answer with ", subject}));
  expect_time(answer.answered - answer.sent - node.stage_cost, delay, delay > 0ns ? 1000us : 200us,
              concat({"the delay by ", subject}));
  node.wait(1ms);
}

/// Calls that have timed out keep their room in the pipeline until the connection is dropped.
void check_full_pipeline(node_session& node) {
  const auto& rules = node.settings.cache;
  metric_ledger ledger(node);
  watch_store_calls(ledger);
  node.world().store().stall([] {});
  const auto stuck = node.now() + std::max<duration>(1s, 4 * rules.redis_timeout);
  constexpr std::uint32_t calls = 6;  // A request makes two.
  for (std::uint32_t call = 0; call < calls; call += 2) {
    expect_store_delay(node, node.new_cached_request(),
                       call < rules.redis_pipeline ? rules.redis_timeout : 0ns, "a full pipeline");
  }
  ledger.add("troupe_store_calls_total", "timeout", rules.redis_pipeline);
  ledger.add("troupe_store_calls_total", "refused", calls - rules.redis_pipeline);
  node.wait(stuck - 1ms - node.now());
  node.expect_equal(node.metrics().sum("troupe_store_connected"), 1,
                    "troupe_store_connected within a second, or four timeouts");
  node.wait(102ms);
  node.expect_equal(node.metrics().sum("troupe_store_connected"), 0,
                    "troupe_store_connected with a stuck connection");
  node.world().store().stall({});
  node.wait(100ms);
  expect_store_delay(node, node.new_cached_request(), 0ns, "a new connection");
  add_store_calls(ledger, {"miss", "written"});
  ledger.compare("with a full pipeline");
  for (const auto& held : node.world().held_resources())
    node.expect(held.find("cache/store") == held.npos,
                "a dropped connection leaves nothing behind: " + held);
}

/// A store that returns errors delays nobody, keeps its breaker closed, and gives no invalidated answer.
void check_store_errors(node_session& node) {
  auto& store = node.world().store();
  node.order_breaker("store", "reset");
  metric_ledger ledger(node);
  watch_store_calls(ledger);
  auto request = node.new_cached_request();
  for (const auto* command : {"GET", "PTTL", "SET", "GET", "PTTL"}) {
    store.reject(command);
    expect_store_delay(node, request = node.new_cached_request(), 0ns, "a store that fails");
    add_store_calls(ledger, {"failed", std::string_view(command) == "SET" ? "miss" : "written"});
  }
  node.expect_equal(node.ask(request).kind(), "cached",
                    "the answer from memory while the store fails");
  if (node.settings.cache.tier == "redis") add_store_calls(ledger, {"failed"});
  node.expect(node.page("GET /v1/breakers").at("breakers").back().at("failure_rate") == 0,
              "an error of the store is a sign of life");
  for (const auto* order : {"POST /v1/cache/invalidate?model=1", "POST /v1/cache/invalidate"}) {
    node.wait(3ms);
    store.reject(node.rng.chance(0.5) ? "SCAN" : "UNLINK");
    node.expect_equal(node.call(order).status, 503,
                      "the status of an invalidation that has failed");
    node.wait(1ms);
    expect_store_delay(node, request, 0ns, "an invalidated value that the store has kept");
    add_store_calls(ledger, {"failed", "hit", "written"});
  }
  store.reject({});
  node.wait(1200ms);  // The invalidation is repeated, and then the link has no timer left.
  add_store_calls(ledger, {"written"});
  store.stall([] {});
  node.expect_equal(node.call("POST /v1/cache/invalidate").status, 503,
                    "the status of an invalidation without a reply");
  store.stall({});
  node.wait(10ms);
  add_store_calls(ledger, {"written"});
  ledger.compare("with errors of the store");
}

void check_broken_store_connections(node_session& node) {
  auto& store = node.world().store();
  metric_ledger ledger(node);
  watch_store_calls(ledger);
  const auto warnings = [&] {
    auto counts = node.node().observed().warnings;
    return counts["shared_cache_down"];
  };
  for (int outage = 0; outage < 2; ++outage) {
    const auto warnings_before = warnings();
    node.order_breaker("store", "reset");
    store.stall([] {});
    const auto waiting = node.send(node.new_cached_request());
    node.wait(1ms);
    store.break_connections();
    node.count_answers({waiting});
    expect_time(waiting->answered - waiting->sent, 1ms + node.stage_cost, 0ns,
                "the time of an answer whose connection to the store breaks");
    node.wait(60ms);
    store.break_connections();  // in the handshake
    store.stall({});
    node.wait(110ms);
    expect_store_delay(node, node.new_cached_request(), 0ns, "a store that is back");
    add_store_calls(ledger, {"lost", "refused", "miss", "written"});
    node.expect_equal(warnings() - warnings_before, 1, "the number of warnings about one outage");
  }
  ledger.compare("with broken connections to the store");
}

/// An operator's order outlasts the connection, and also holds if it was given without one.
void check_orders_during_outage(node_session& node) {
  for (const auto& [order, state] :
       {std::pair{"force_open", "forced_open"}, std::pair{"force_closed", "forced_closed"}}) {
    const bool is_ordered_first = node.rng.chance(0.5);
    if (is_ordered_first) node.order_breaker("store", order);
    node.world().store().break_connections();
    node.wait(1ms);
    if (!is_ordered_first) node.order_breaker("store", order);
    node.wait(110ms);
    node.expect_equal(node.metrics().sum("troupe_store_connected"), 1,
                      "troupe_store_connected after an outage");
    node.expect_equal(node.breaker_state_of("store"), state,
                      "the breaker of the store after an order and an outage");
  }
  node.order_breaker("store", "reset");
}

discovery_request request_with_result_of(node_session& node, std::size_t bytes) {
  auto request = node.new_cached_request();
  auto& found = node.world().inputs().find_or_add(request.input).modelled_findings;
  auto stats = std::make_shared<traffic_statistics>(*found.stats);
  stats->text_runs.emplace_back(bytes, 'x');
  found.stats = std::move(stats);
  return request;
}

/// A value may have 1 MiB, and the calls without a reply 16 MiB.
void check_large_values(node_session&& node) {
  node.order_breaker("store", "force_closed");
  metric_ledger ledger(node);
  watch_store_calls(ledger);
  node.ask(request_with_result_of(node, 1U << 20U));
  add_store_calls(ledger, {"miss", "too_large"});
  const auto request = request_with_result_of(node, 1'000'000);
  node.world().store().stall([] {});
  for (auto other = request; other.seed != request.seed + 17; ++other.seed) node.ask(other);
  node.wait(10ms);
  node.world().store().break_connections();
  node.world().store().stall({});
  ledger.add("troupe_store_calls_total", "timeout", 17 + 16);
  add_store_calls(ledger, {"refused"});
  node.wait(100ms);
  node.ask(request_with_result_of(node, 1'000'000));
  add_store_calls(ledger, {"miss", "written"});
  ledger.compare("with large values");
}

}  // namespace

void check_lifetimes(node_session& node) {
  const auto random_time = [&] { return node.rng.between(2ms, 20ms); };
  const auto shorter = random_time();
  const auto longer = shorter + random_time();
  const std::array<std::pair<duration, duration>, 4> stale_times{
      {{shorter, longer}, {longer, shorter}, {shorter, 0ns}, {0ns, shorter}}};
  cache_section rules;
  for (const auto& [while_revalidate, if_error] : stale_times) {
    rules.shards = node.rng.chance(0.5) ? 1 : 3;
    rules.near_bytes = node.rng.chance(0.5) ? 0 : 1'000'000;
    rules.time_to_live = random_time();
    rules.jitter = 0;
    rules.stale_while_revalidate = while_revalidate;
    rules.stale_if_error = if_error;
    rules.negative_time = node.rng.chance(0.2) ? 0ns : random_time();
    check_edges(restart_with_cache(node, {{rules}}));
  }
  rules.near_bytes = 0;
  auto overlapping = rules;
  overlapping.stale_while_revalidate = shorter;
  overlapping.stale_if_error = longer;
  for (const auto* tier : {"redis", "hybrid"}) {
    overlapping.tier = tier;
    check_edges(restart_with_cache(node, {{overlapping}}));
  }
  overlapping.tier = node.rng.chance(0.5) ? "memory" : "hybrid";
  overlapping.stale_while_revalidate = 1s;
  check_slow_renewal(restart_with_cache(node, {{overlapping}}));
  rules.jitter = 0.1 + 0.8 * node.rng.uniform();
  check_jitter(restart_with_cache(node, {{rules}}));
}

void check_store_limits(node_session& node) {
  cache_section rules;
  rules.near_bytes = 0;
  const bool has_long_timeout_first = node.rng.chance(0.5);
  for (const auto* tier : {"redis", "hybrid"}) {
    rules.tier = tier;
    rules.redis_pipeline = static_cast<std::uint32_t>(node.rng.between(1, 5));
    rules.redis_timeout = (rules.tier == "redis") == has_long_timeout_first
                              ? node.rng.between(300ms, 400ms)
                              : node.rng.between(2ms, 20ms);
    auto restarted = restart_with_cache(node, {{rules}});
    check_full_pipeline(restarted);
    check_store_errors(restarted);
    check_broken_store_connections(restarted);
    check_orders_during_outage(restarted);
  }
  if (!node.rng.chance(0.3)) return;  // Large values take long to copy.
  rules = {};
  rules.tier = "hybrid";
  check_large_values(restart_with_cache(node, {{rules}}));
}

}  // namespace troupe::chaos
