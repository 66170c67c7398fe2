// What docs/design/cache.md promises for any history of a few entries.

#include <array>

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

/// Plays random steps with three entries, and predicts each answer. Its waits are either very short or
/// longer than any entry lives, so that the jitter of the time to live does not matter.
class cache_history {
 public:
  explicit cache_history(node_session& node) : node_(node) {
    for (auto& added : entries_) added.request = node.new_cached_request();
  }

  void play() {
    for (int step = 0; step < 40; ++step) {
      const auto choice = node_.rng.uniform();
      if (choice < 0.12) {
        invalidate();
      } else if (choice < 0.22) {
        let_all_expire();
      } else if (choice < 0.27) {
        kill_actor();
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
    const bool is_other_model = index == 2;
    if (is_other_model) return;
    for (auto& removed : entries_) removed.computed.reset();
  }

  void let_all_expire() {
    const auto& cache = node_.settings.cache;
    if (cache.time_to_live > 2min || ++expiries_ > 2) return;  // Idle nodes cost time as well.
    node_.wait(std::chrono::duration_cast<duration>(cache.time_to_live * (1 + cache.jitter)) +
               cache.stale_while_revalidate);
    for (auto& expired : entries_) expired.has_expired = true;
  }

  void kill_actor() {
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
      node_.expect(std::chrono::abs(cached.age - (answer.answered - *subject.computed)) <
                       node_.age_tolerance(),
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

void drill_cache_history(node_session& node) {
  if (!node.settings.cache.enabled) return;
  if (node.has_store()) node.order_breaker("store", "reset");
  cache_history(node).play();
}

}  // namespace troupe::chaos
