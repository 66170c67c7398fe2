// What docs/design/cache.md promises about each layer of the cache, its size, and its warming.

#include <algorithm>
#include <array>
#include <deque>

#include "chaos/discovery/drills/cache_restart.hpp"
#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"

namespace troupe::chaos {

namespace {

/// The caches in front notice an invalidation at the next request, and do not keep the answer to that one.
/// So this sends a request without the cache, and returns its answer.
sent_request empty_cache(node_session& node) {
  node.page("POST /v1/cache/invalidate");
  return node.ask(node.new_strict_request());
}

void expect_same_result(const discovery_result& cached, const discovery_result& computed) {
  const auto same = [](const auto& left, const auto& right) {
    return left && right ? *left == *right : left == right;
  };
  const auto& found = cached.found;
  node_session::expect(
      cached.input == computed.input && cached.mode == computed.mode &&
          cached.stages == computed.stages && cached.confidence == computed.confidence &&
          same(found.stats, computed.found.stats) && same(found.grammar, computed.found.grammar) &&
          same(found.parse, computed.found.parse) &&
          same(found.protocol, computed.found.protocol) &&
          same(found.validity, computed.found.validity),
      "a cached answer has the findings and reports of the computed one");
}

/// Follows random requests through the caches in front, the shards and the shared store, and predicts each
/// answer and what each layer counts.
class layer_history {
 public:
  explicit layer_history(node_session& node)
      : node_(node), rules_(node.settings.cache), ledger_(node) {
    for (auto& added : entries_) added.request = node.new_cached_request();
    ledger_.watch_answers();
    ledger_.watch("troupe_cache_lookups_total", {"hit", "stale", "negative", "miss"});
    ledger_.watch("troupe_cache_removals_total", {"space", "\"age", "invalidated", "refused"});
    ledger_.watch("troupe_cache_flights_total", {"followed", "took_over", "revalidated"});
    for (const auto* name : {"troupe_cache_entries", "troupe_cache_misread_total",
                             "troupe_front_answers_total", "troupe_request_seconds_count"})
      ledger_.watch(name);
    if (node.has_store())
      ledger_.watch("troupe_store_calls_total", {"hit", "miss", "written", "failed", "too_large"});
  }

  void play() {
    const duration max_life = life(rules_.jitter);
    const std::array pauses{max_life, rules_.negative_time,
                            max_life + rules_.stale_while_revalidate, max_life,
                            max_life + rules_.stale_if_error};
    duration idle_time_left = 90s;  // Idle nodes cost time as well.
    for (int round = 0; round < 10; ++round) {
      for (int step = 0; step < 8; ++step) {
        node_.rng.chance(0.04) ? invalidate() : ask(entries_[node_.rng.below(entries_.size())]);
      }
      const auto pause = pauses[node_.rng.below(pauses.size())];
      if (pause > idle_time_left) continue;
      idle_time_left -= pause;
      node_.wait(pause);
    }
    ledger_.compare("after a random history of the cache");
  }

 private:
  enum class freshness : std::uint8_t { none, negative, fresh, stale, expired, dropped, unknown };

  struct entry {
    discovery_request request;
    std::optional<time_point> stored = {};  // in its shard
    bool is_error = false;
    bool is_in_front = false;  // The caches in front get only what was computed for a caller.
  };

  [[nodiscard]] duration life(double jitter) const {
    return std::chrono::duration_cast<duration>(rules_.time_to_live * (1 + jitter));
  }

  [[nodiscard]] freshness freshness_of(const entry& subject) const {
    if (!subject.stored) return freshness::none;
    const auto age = node_.now() - *subject.stored;
    if (subject.is_error)
      return age < rules_.negative_time ? freshness::negative : freshness::dropped;
    const auto after = [&](duration overdue) {
      return overdue < 0ns                             ? freshness::fresh
             : overdue < rules_.stale_while_revalidate ? freshness::stale
             : overdue < rules_.stale_if_error         ? freshness::expired
                                                       : freshness::dropped;
    };
    const auto earliest = after(age - life(-rules_.jitter) + 2ms);
    return earliest == after(age - life(rules_.jitter) - 2ms) ? earliest : freshness::unknown;
  }

  void invalidate() {
    ledger_.add_answer(empty_cache(node_));
    ledger_.add("troupe_request_seconds_count");
    ledger_.add("troupe_store_calls_total", "written");
    for (auto& removed : entries_) remove(removed, "invalidated");
  }

  void remove(entry& subject, const std::string& reason) {
    if (!subject.stored) return;
    ledger_.add("troupe_cache_removals_total", reason);
    ledger_.add("troupe_cache_entries", "", -1);
    subject = {subject.request};
  }

  /// `code` is the error of the stage.
  void store(entry& subject, errc code, time_point time, bool is_for_caller) {
    if (code == errc::overloaded) return;
    if (!subject.stored) ledger_.add("troupe_cache_entries");
    if (code == errc::none) ledger_.add("troupe_store_calls_total", "written");
    subject = {.request = subject.request,
               .stored = time,
               .is_error = code != errc::none,
               .is_in_front = code == errc::none && is_for_caller && rules_.near_bytes > 0};
  }

  void ask(entry& subject) {
    const auto state = freshness_of(subject);
    if (state == freshness::unknown) return;
    auto request = subject.request;
    auto renamed = std::make_shared<traffic_group>(*request.input);
    renamed->name = std::to_string(node_.rng.below(100));
    request.input = std::move(renamed);
    request.budget = node_.rng.between(100ms, 1s);
    if (node_.rng.chance(0.5)) request.fallbacks[node_.rng.below(3)] = fallback::cached;
    constexpr std::array codes{errc::none, errc::none, errc::none, errc::overloaded,
                               errc::statistics_failed};
    const auto code = codes[node_.rng.below(codes.size())];
    auto& stage = node_.stage(stage_id::statistics);
    if (code != errc::none) stage.fixed_error = {code, "as drilled"};
    const auto answer = node_.ask(request);
    node_.wait(3ms);  // A stale answer is computed again.
    stage.fixed_error = {};
    ledger_.add_answer(answer);
    if (answer.kind() == "cached" && subject.stored) check_cached(answer, request, *subject.stored);
    const bool accepts_old = std::ranges::count(request.fallbacks, fallback::cached) > 0;
    const auto expected = follow(subject, state, code, accepts_old, answer.answered);
    const bool is_fallback = *answer.outcome && answer.result().fallback_used == fallback::cached;
    node_.expect_equal(is_fallback ? "fallback" : answer.kind(), expected,
                       "the answer in a random history of the layers");
  }

  void check_cached(const sent_request& answer, const discovery_request& request,
                    time_point stored) const {
    const auto& result = answer.result();
    node_.expect(result.group == request.input->name && result.budget == request.budget &&
                     result.elapsed == answer.answered - answer.sent && result.in_time,
                 "a cached answer has the name and the times of its own request");
    expect_time(result.age, answer.answered - stored - node_.age_tolerance(),
                2 * node_.age_tolerance() - 500us, "the age of a cached answer");
  }

  /// Counts what the layers do with a request that was answered at `time`, and returns its answer.
  std::string follow(entry& subject, freshness state, errc code, bool accepts_old,
                     time_point time) {
    if (state == freshness::fresh && subject.is_in_front) {
      ledger_.add("troupe_front_answers_total");
      return "cached";
    }
    ledger_.add("troupe_request_seconds_count");
    ledger_.add("troupe_cache_lookups_total", state == freshness::fresh      ? "hit"
                                              : state == freshness::stale    ? "stale"
                                              : state == freshness::negative ? "negative"
                                                                             : "miss");
    const bool asks_store_first = rules_.tier == "redis";
    if (state == freshness::negative) return "statistics_failed";
    if (state == freshness::fresh) {
      if (asks_store_first) ledger_.add("troupe_store_calls_total", "hit");
      return "cached";
    }
    if (state == freshness::stale && !asks_store_first) {
      ledger_.add("troupe_cache_flights_total", "revalidated");
      store(subject, code, time + node_.stage_cost, false);
      return "cached";
    }
    if (state == freshness::dropped) remove(subject, "\"age");
    ledger_.add("troupe_store_calls_total", "miss");
    const bool has_last_resort = accepts_old && subject.stored;
    store(subject, code, time, true);
    if (code == errc::none) return "whole";
    return has_last_resort ? "fallback" : std::string(to_string(code));
  }

  node_session& node_;
  const cache_section& rules_;
  metric_ledger ledger_;
  std::array<entry, 3> entries_;
};

/// The entries that /v1/cache/entries shows on its first page.
std::vector<cached_entry> listed_entries(const node_session& node) {
  const auto reply = node.call("GET /v1/cache/entries");
  node.expect_equal(reply.status, 200, "the status of a page of the cache");
  const std::string_view page = reply.body;
  return cache::page_sequence("the node").read(page, 0ns).entries;
}

/// A shard keeps the entries that were used last, as many as fit.
void check_eviction(node_session& node) {
  const auto& rules = node.settings.cache;
  if (rules.shards > 1 || rules.tier != "memory") return;
  empty_cache(node);
  std::vector<discovery_request> requests(24);
  for (auto& request : requests) request = node.new_cached_request();
  node.ask(node.new_cached_request());
  node.wait(110ms);
  const auto entry_bytes = node.metrics().sum("troupe_cache_bytes");
  const auto capacity = static_cast<std::size_t>(static_cast<double>(rules.bytes) / entry_bytes);
  empty_cache(node);
  metric_ledger ledger(node);
  ledger.watch("troupe_cache_removals_total", {"space"});
  ledger.watch("troupe_cache_bytes");
  std::deque<content_hash> order;  // of the inputs in the shard, the latest first
  for (int step = 0; step < 50; ++step) {
    const auto& request = requests[node.rng.below(requests.size())];
    const auto input = hash_of(*request.input);
    const auto kind = node.ask(request).kind();
    node.wait(10us);
    if (kind == "cached" && rules.near_bytes > 0) continue;  // The shard has not seen it.
    const bool is_held = std::erase(order, input) > 0;
    node.expect_equal(kind, is_held ? "cached" : "whole", "the answer of a cache that evicts");
    order.push_front(input);
    if (order.size() <= capacity) continue;
    order.pop_back();
    ledger.add("troupe_cache_removals_total", "space");
  }
  node.expect(std::ranges::equal(listed_entries(node), order, {},
                                 [](const cached_entry& listed) { return listed.result->input; }),
              "/v1/cache/entries lists the entries that were used last, in that order");
  ledger.add("troupe_cache_bytes", "", entry_bytes * static_cast<double>(order.size()));
  ledger.compare("after evictions");
}

/// A request from the callback of a cached answer goes to the actors, so that chains do not fill the stack.
void check_nested_request(node_session& node) {
  if (node.settings.cache.near_bytes == 0) return;
  const auto request = node.new_cached_request();
  node.ask(request);
  node.wait(1ms);
  const auto nested = std::make_shared<sent_request_ptr>();
  const auto lookups = [&] { return node.metrics().sum("troupe_cache_lookups_total"); };
  node.wait(110ms);
  const auto lookups_before = lookups();
  node.node().core().discover(request, [&node, request, nested](const discovery_outcome&) {
    *nested = node.send(request);
  });
  const bool is_deferred = *nested && (*nested)->answers == 0;
  node.wait(1ms);
  node.expect(is_deferred && (*nested)->kind() == "cached",
              "a request from the callback of a cached answer is answered afterwards");
  node.expect(node.send(request)->answers == 1,
              "the process cache answers the next request at once");
  node.wait(110ms);
  node.expect(lookups() == lookups_before, "the cache of the coordinator router spares the shards");
}

/// An expired answer competes with a partial one in the caller's order, and ages while the request waits.
void check_last_resort(node_session& node) {
  const auto& rules = node.settings.cache;
  const auto life = std::chrono::duration_cast<duration>(rules.time_to_live * (1 + rules.jitter)) +
                    rules.stale_while_revalidate;
  if (life > 30s || life + 100ms > rules.time_to_live * (1 - rules.jitter) + rules.stale_if_error)
    return;
  auto request = node.new_request();
  const auto computed = node.ask(request);
  node.wait(life);
  const auto expect_old = [&](const sent_request& answer, std::string_view reason) {
    const auto& result = answer.result();
    node.expect(result.fallback_used == fallback::cached && result.fallback_why.starts_with(reason),
                concat({"an expired answer is the fallback, with the reason ", reason}));
    node.expect(result.elapsed == answer.answered - answer.sent && result.budget == request.budget,
                "an expired answer has the times of its own request");
    expect_time(result.age, answer.answered - computed.answered, 0ns,
                "the age of an expired answer");
    expect_same_result(result, computed.result());
  };
  auto& validator = node.stage(stage_id::validator);
  validator.fixed_error = {errc::validator_failed, "as drilled"};
  request.fallbacks = {fallback::partial, fallback::cached};
  node.expect_equal(node.ask(request).kind(), "partial",
                    "the answer if a partial one is preferred");
  request.fallbacks = {fallback::fast, fallback::cached, fallback::partial};
  expect_old(node.ask(request), "validator failed");
  validator.fixed_error = {};
  node.hang_workers();
  request.budget = 30ms;
  request.fallbacks = {fallback::partial, fallback::fast, fallback::cached};
  const auto answer = node.ask(request);
  node.world().actors().end_hangs();
  expect_old(answer, "statistics late");
  node.wait(100ms);
}

void restart_node(node_session& node) {
  node.node().restart();
  node.wait_until([&] { return node.node().is_up(); }, 10s, "a node starts again");
}

void check_warming_from(node_session& node, node_session& peer) {
  const auto& rules = node.settings.cache;
  empty_cache(peer);
  // A page has 256 entries.
  const auto count = rules.bytes < 10'000'000 ? 3 : node.rng.between(257, 270);
  std::vector<std::pair<discovery_request, sent_request>> computed;
  for (int index = 0; index < count; ++index) {
    const auto request = index == 0 ? peer.new_request() : peer.new_cached_request();
    computed.emplace_back(request, peer.ask(request));
  }
  peer.stage(stage_id::statistics).fixed_error = {errc::statistics_failed, "as drilled"};
  peer.ask(peer.new_cached_request());  // Errors are not passed on.
  peer.stage(stage_id::statistics).fixed_error = {};
  restart_node(node);
  node.expect_equal(node.health()["warming"], "healthy", "the health of a warming that has ended");
  node.wait(250ms);
  const auto metrics = node.metrics();
  for (const auto* labels : {"kept", ""}) {
    node.expect_equal(metrics.sum("troupe_cache_warmed_total", labels), count,
                      "troupe_cache_warmed_total");
  }
  node.expect_equal(metrics.sum("troupe_cache_entries"), count, "the number of warmed entries");
  for (const auto& [request, original] : {computed.front(), computed.back()}) {
    const auto answer = node.ask(request);
    node.expect_equal(answer.kind(), "cached", "the answer from a warmed cache");
    expect_time(answer.result().age, answer.answered - original.answered - 2 * node.age_tolerance(),
                4 * node.age_tolerance(), "the age of a warmed answer");
    expect_same_result(answer.result(), original.result());
  }
  empty_cache(node);
  node.world().actors().kill({node.number(), "cache/warmer", kind_of("cache/warmer")});
  node.wait(100ms);
  node.expect_equal(node.ask(computed.back().first).kind(), "whole",
                    "the answer after an invalidation and a restart of the warmer");
}

void check_warming_without_answer(node_session& node, node_session& peer) {
  peer.node().pause();
  restart_node(node);
  const auto early_status = node.call("GET /health/ready").status;
  const auto early_answer = node.ask(node.new_request()).kind();
  node.wait(node.settings.cache.warm_time);
  peer.node().resume();
  node.expect_equal(early_status, 503, "the status of readiness during the warming");
  node.expect_equal(early_answer, "whole", "the answer during the warming");
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness after a warming that has failed");
  node.expect_equal(node.health()["warming"], "degraded",
                    "the health of a warming that has failed");
  if (node.settings.cache.time_to_live > 30s) return;  // Idle nodes cost time as well.
  node.wait(node.settings.cache.time_to_live);
  node.expect_equal(node.health()["warming"], "healthy",
                    "the health of a warming whose entries would have expired");
}

}  // namespace

void drill_cache_counts(node_session& node) {
  const auto& rules = node.settings.cache;
  if (!rules.enabled || rules.stale_if_error < rules.stale_while_revalidate) return;
  if (node.has_store()) node.order_breaker("store", "reset");
  const auto request = node.new_request();
  const auto computed = node.ask(request);
  node.wait(1ms);
  expect_same_result(node.ask(request).result(), computed.result());
  empty_cache(node);
  layer_history(node).play();
  check_eviction(node);
  check_nested_request(node);
  check_last_resort(node);
}

void drill_warming(node_session& node) {
  const auto& rules = node.settings.cache;
  const auto nodes = node.world().nodes();
  if (rules.enabled && !rules.warm_from.empty() && nodes > 1 && rules.time_to_live >= 5s) {
    node_session peer(node.world(), node.number() % nodes + 1, node.rng, node.invariant());
    check_warming_from(node, peer);
    check_warming_without_answer(node, peer);
  }
  check_warming_histories(node);
  restore_cache(node);
}

}  // namespace troupe::chaos
