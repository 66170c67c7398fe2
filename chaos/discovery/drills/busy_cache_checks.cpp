// What docs/design/resilience.md and docs/design/cache.md promise about old answers and background work while all slots of
// admission are taken.

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

std::vector<sent_request_ptr> send_strict(node_session& node, std::size_t count,
                                          request_priority priority = request_priority::normal) {
  std::vector<sent_request_ptr> out(count);
  for (auto& sent : out) {
    auto request = node.new_strict_request();
    request.priority = priority;
    sent = node.send(request);
  }
  node.wait(10us);
  return out;
}

/// A request whose time ends in the queue gets the old answer that it accepts.
void check_old_answer(node_session& node, duration budget) {
  const auto& cache = node.settings.cache;
  auto request = node.new_cached_request();
  node.ask(request);
  node.wait(cache.time_to_live * 5 / 4 + cache.stale_while_revalidate);
  node.hang_workers();
  const auto running = send_strict(node, node.settings.admission.least);
  request.budget = budget;
  request.fallbacks = {fallback::cached};
  node.expect_equal(to_string(node.ask(request).result().fallback_used), "cached",
                    "the fallback at the end of a wait");
  node.world().actors().end_hangs();
  node.count_answers(running);
}

/// Nobody waits for the renewal of a stale answer, so it displaces nobody, whoever has caused it.
void check_renewal(node_session& node) {
  const auto& rules = node.settings.admission;
  auto request = node.new_cached_request();
  node.ask(request);
  node.wait(node.settings.cache.time_to_live * 5 / 4);
  node.hang_workers();
  const auto others = send_strict(node, rules.least + rules.waiting);
  request.priority = request_priority::urgent;
  node.expect_equal(node.ask(request).kind(), "cached", "the stale answer of a busy node");
  node.world().actors().end_hangs();
  node.expect_equal(node.count_answers(others)["whole"], static_cast<double>(others.size()),
                    "the number of whole answers beside the renewal of a stale one");
}

/// Its first stage ends, and the second one hangs.
sent_request_ptr send_partial(node_session& node, discovery_request& request) {
  request = node.new_request();
  request.input = random_input(node.rng, 100);
  request.only_stages = {stage_id::grammar};
  request.budget = 20ms;
  auto sent = node.send(request);
  node.wait(node.stage_cost * 3 / 2);
  node.hang_workers();
  return sent;
}

/// A partial result is completed unless more than half of the slots are taken.
void check_completion(node_session& node, std::uint32_t other_requests) {
  discovery_request request;
  const auto partial = send_partial(node, request);
  const auto others = send_strict(node, other_requests);
  node.count_answers({partial});
  node.expect_equal(partial->kind(), "partial", "the answer if the second stage hangs");
  node.world().actors().end_hangs();
  node.wait(50ms);
  request.budget = 1s;
  node.expect_equal(node.ask(request).kind(),
                    2 * (other_requests + 1) <= node.settings.admission.least ? "cached" : "whole",
                    "the answer after a partial one");
}

/// A burst arrives at the moment of a partial answer. In some orders of the actors, it displaces the
/// completion.
void displace_completion(node_session& node) {
  const auto& rules = node.settings.admission;
  discovery_request request;
  const auto partial = send_partial(node, request);
  node.wait(partial->sent + request.budget - 600us - node.now());
  node.node().pause();
  const auto burst = send_strict(node, rules.least + rules.waiting, request_priority::urgent);
  node.wait(200us);
  node.node().resume();
  node.wait(10us);
  node.world().actors().end_hangs();
  node.count_answers(burst);
  node.wait(10ms);
}

}  // namespace

void check_busy_cache(node_session& node) {
  const auto& cache = node.settings.cache;
  const auto& rules = node.settings.admission;
  if (!cache.enabled || rules.least < 2 || rules.waiting > 8) return;
  send_calm_requests(node);
  if (cache.time_to_live <= 2s && cache.stale_while_revalidate >= cache.time_to_live &&
      cache.stale_if_error >= cache.stale_while_revalidate + cache.time_to_live) {
    check_renewal(node);
    // Admission ends the shorter wait, and the timer of the coordinator the longer one.
    check_old_answer(node, 8ms);
    check_old_answer(node, rules.interval * 3 / 5);
  }
  if (cache.late_time < 100ms) return;
  for (int round = 0; round < 40; ++round) displace_completion(node);
  for (const auto others : {rules.least / 2, rules.least / 2 - 1}) check_completion(node, others);
}

}  // namespace troupe::chaos
