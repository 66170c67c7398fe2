#pragma once

#include <troupe/module/actor_clock.hpp>

#include <functional>
#include <memory>
#include <vector>

#include "actors/apps/discovery/cache/warm_metrics.hpp"
#include "actors/apps/discovery/cache/warming.hpp"
#include "messages/discovery/cache_warmer.hpp"

namespace troupe::cache {

/// Fills the cache shards with saved entries, or with those of another node, once after the start
/// of a node; a restarted warmer does not begin again. It has a thread of its own, because reading
/// a file or the response of another node blocks. Each read is bounded in time, so that it does not
/// delay a stop of the node for long.
class cache_warmer_state {
 public:
  using handle = cache_warmer_actor;
  static constexpr const char* name = "cache_warmer";

  struct dependencies {
    warm_source source;
    std::shared_ptr<bool> begun;  // the supervisor keeps it over restarts
    std::shared_ptr<warm_metrics> metrics;
    std::size_t shards = 1;
    // Called once at the end, with the number of entries by outcome and the first error.
    std::function<void(const warm_counts&, const error&)> on_finished;
    actor_clock time;
  };

  cache_warmer_state(handle::pointer self, warming::options limits, dependencies deps);

  handle::behavior_type make_behavior();

 private:
  void begin();
  void read_next_batch();
  void distribute(warm_batch batch);
  void handle_shard_counts(const warm_counts& counts);
  void finish_batch();
  void finish();

  handle::pointer self_;
  dependencies deps_;
  warming warming_;
  std::vector<cache_shard_actor> shards_;
  std::size_t pending_shards_ = 0;  // shards that have not responded to the current batch
  bool running_ = false;
};

}  // namespace troupe::cache
