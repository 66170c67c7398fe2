// What docs/design/resilience.md promises about rate limits, and about when a node counts as overloaded.

#include <algorithm>
#include <array>
#include <deque>
#include <utility>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

/// A token bucket, as the time at which it is full again.
struct bucket_model {
  duration token_time;
  int burst = 0;
  time_point full = {};

  [[nodiscard]] duration wait(time_point now) const {
    return full <= now ? 0ns : std::max<duration>(full - now - (burst - 1) * token_time, 0ns);
  }
  void take(time_point now) { full = std::max(full, now) + token_time; }
};

void reload_limits(node_session& node, const rate_limit_section& limits) {
  auto wanted = node.settings;
  wanted.rate_limit = limits;
  node.expect(static_cast<bool>(node.reload(wanted)), "a reload of the rate limits succeeds");
  node.wait(0s);
}

/// Three clients share a total limit, and the node may not remember all of them.
void check_token_buckets(node_session& node) {
  // Either limit may be the tighter one. A token of each rate takes a whole number of nanoseconds.
  constexpr std::array<std::uint32_t, 4> rates{8, 10, 20, 64};
  const auto client_rate = rates[node.rng.below(3)];
  const auto total_rate = rates[1 + node.rng.below(3)];
  const std::uint32_t max_clients = node.rng.chance(0.7) ? 2 : node.rng.chance(0.5) ? 1 : 3;
  const bucket_model new_bucket{duration(1s) / client_rate, node.rng.between(1, 3)};
  bucket_model total{duration(1s) / total_rate, node.rng.between(2, 6)};
  reload_limits(node, {.per_client = client_rate,
                       .client_burst = static_cast<std::uint32_t>(new_bucket.burst),
                       .total = total_rate,
                       .total_burst = static_cast<std::uint32_t>(total.burst),
                       .clients = max_clients});
  metric_ledger ledger(node);
  ledger.watch_answers();
  std::deque<std::pair<std::uint64_t, bucket_model>> remembered;  // the latest first
  auto request = node.new_cached_request();
  for (int step = 0; step < 80; ++step) {
    node.wait(node.rng.between(0ms, node.rng.chance(0.1) ? 300ms : 20ms));
    if (node.rng.chance(0.5)) request.client = {1 + node.rng.below(3)};
    std::pair client{request.client.value, new_bucket};
    const auto found = std::ranges::find(remembered, client.first, &decltype(client)::first);
    if (found != remembered.end()) {
      client = *found;
      remembered.erase(found);
    }
    const auto response = node.ask(request);
    ledger.add_answer(response);
    const auto own_wait = client.second.wait(response.sent);
    const auto wait = std::max(own_wait, total.wait(response.sent));
    node.expect_equal(*response.outcome ? "served" : response.kind(),
                      wait == 0ns      ? "served"
                      : own_wait > 0ns ? "rate_limited"
                                       : "overloaded",
                      "the answer in a random history of rate limits");
    if (wait == 0ns) {
      client.second.take(response.sent);
      total.take(response.sent);
    } else {
      expect_time(response.outcome->error().retry_after, wait, 0ns,
                  "the time until the next token");
    }
    remembered.push_front(client);
    if (remembered.size() > max_clients) remembered.pop_back();
  }
  ledger.compare("with rate limits");
}

/// A node is overloaded if it has rejected a tenth of at least 20 requests in two seconds. It stays so until
/// it has rejected at most a hundredth for five seconds.
void check_overload_thresholds(node_session& node) {
  const auto request = node.new_cached_request();
  const auto send_burst = [&](std::uint32_t served, std::uint32_t rejected) {
    reload_limits(node, {});
    reload_limits(node, {.total = 1, .total_burst = served});
    for (auto left = served + rejected; left > 0; --left) node.ask(request);
    node.wait(210ms);
  };
  const auto expect_load = [&](bool is_overloaded, std::string_view moment) {
    node.expect_equal(node.call("GET /health/ready").status, is_overloaded ? 503 : 200,
                      concat({"the status of readiness ", moment}));
  };
  node.wait(5500ms);
  send_burst(10, 9);
  expect_load(false, "after a few requests, of which many were rejected");
  node.wait(2s);
  send_burst(19, 2);
  expect_load(false, "when less than a tenth was rejected");
  node.wait(2s);
  send_burst(18, 2);
  expect_load(true, "when a tenth was rejected");
  node.wait(4s);
  expect_load(true, "soon after an overload");
  const bool has_recovered = node.rng.chance(0.5);
  send_burst(has_recovered ? 99 : 98, 1);
  node.wait(1s);
  expect_load(!has_recovered, "when about a hundredth was rejected");
  node.wait(4500ms);
  expect_load(false, "five seconds after the last rejection");
}

}  // namespace

void drill_rate_history(node_session& node) {
  check_token_buckets(node);
  check_overload_thresholds(node);
  reload_limits(node, node.settings.rate_limit);
}

}  // namespace troupe::chaos
