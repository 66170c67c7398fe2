#include "actors/apps/discovery/cache/cache_warmer_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cache {

cache_warmer_state::cache_warmer_state(handle::pointer self, warming::options limits,
                                       dependencies deps)
    : self_(self), deps_(std::move(deps)), warming_(limits), shards_(deps_.shards) {}

void cache_warmer_state::begin() {
  if (*deps_.begun) return;
  *deps_.begun = running_ = true;
  const auto now = deps_.time.now(self_);
  warming_.begin(now);
  deps_.time.send_after(self_, warming_.ends() - now, tick_atom::value);
  read_next_batch();
}

void cache_warmer_state::read_next_batch() {
  // The callback holds a weak handle: a source that never calls it must not keep this actor and its
  // thread alive.
  deps_.source([self = self_->address(), time = deps_.time](warm_batch batch) {
    if (const auto warmer = caf::actor_cast<caf::actor>(self)) {
      batch.delivered = time.now(&warmer->home_system());
      caf::anon_send(warmer, std::move(batch));
    }
  });
}

void cache_warmer_state::distribute(warm_batch batch) {
  if (!running_) return;  // the time for warming is over
  const auto delivered = batch.delivered;
  auto sorted = warming_.sort(std::move(batch), shards_.size());
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    if (sorted[i].empty()) continue;
    ++pending_shards_;
    self_->request(shards_[i], caf::infinite, cache_warm{std::move(sorted[i]), delivered})
        .then([this](const warm_counts& counts) { handle_shard_counts(counts); },
              [this](const caf::error&) {
                handle_shard_counts({});
              });  // a shard that is down stays cold
  }
  if (pending_shards_ == 0) finish_batch();
}

void cache_warmer_state::handle_shard_counts(const warm_counts& counts) {
  warming_.count(counts);
  if (--pending_shards_ == 0) finish_batch();
}

void cache_warmer_state::finish_batch() {
  if (!running_) return;  // the time for warming is over
  if (warming_.is_over(deps_.time.now(self_))) return finish();
  read_next_batch();
}

void cache_warmer_state::finish() {
  running_ = false;
  auto error = warming_.problem();
  if (!error && !warming_.has_read_all() && warming_.counts() == warm_counts{}) {
    error = {errc::deadline_exceeded, "nothing came within cache.warm_time"};
  }
  deps_.metrics->warmed(warming_.counts());
  deps_.on_finished(warming_.counts(), error);
}

cache_warmer_state::handle::behavior_type cache_warmer_state::make_behavior() {
  return {
      [this](const cache_route& route) {
        if (route.shard < shards_.size()) shards_[route.shard] = route.actor;
        const auto is_known = [](const cache_shard_actor& shard) {
          return static_cast<bool>(shard);
        };
        if (std::ranges::all_of(shards_, is_known)) begin();
      },
      [this](warm_batch& batch) { distribute(std::move(batch)); },
      [this](tick_atom) {
        if (running_) finish();
      },
  };
}

}  // namespace troupe::cache
