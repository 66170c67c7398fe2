#include "runtime/apps/discovery/cache_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "actors/apps/discovery/cache/cache_shard_actor.hpp"
#include "actors/apps/discovery/cache/cache_warmer_actor.hpp"
#include "actors/apps/discovery/cache/store_link_actor.hpp"

namespace troupe::detail {

namespace {

// Calls to the store take milliseconds, so its breaker opens and probes sooner than those of
// stages.
cache::store_pipeline::options store_limits(const cache_section& rules) {
  cache::store_pipeline::options out;
  out.timeout = rules.redis_timeout;
  out.calls = rules.redis_pipeline;
  out.stuck_after = std::max<duration>(std::chrono::seconds(1), 4 * rules.redis_timeout);
  out.breaker.minimum_calls = 10;
  out.breaker.slow_call = rules.redis_timeout;
  out.breaker.open_time = std::chrono::milliseconds(500);
  out.breaker.probe_time = std::max<duration>(std::chrono::seconds(1), 2 * rules.redis_timeout);
  return out;
}

supervised_child store_child(const discovery_parts& parts) {
  auto metrics = std::make_shared<cache::store_metrics>(parts.node_metrics->registry());
  auto child = leaf_child(parts, "store", [parts, metrics](spawn_context& context) {
    cache::store_link_state::dependencies deps;
    deps.connect = parts.connect_store;
    deps.metrics = metrics;
    deps.time = context.environment->time;
    deps.log = parts.log;
    deps.invalidations = context.heir.get<cache::pending_invalidations>();
    return spawn_worker<actor_base<cache::store_link_state>>(
        context, placement::pool, store_limits(parts.settings.cache), deps);
  });
  child.publish = [directory = parts.directory](const caf::actor& handle) {
    directory->set(store_route{caf::actor_cast<cache_store_actor>(handle)});
  };
  return child;
}

supervised_child cache_child(const discovery_parts& parts, std::uint32_t shard) {
  auto metrics = std::make_shared<cache::cache_metrics>(parts.node_metrics->registry());
  const auto& rules = parts.settings.cache;
  const cache::result_cache::options limits{
      .capacity_bytes = rules.bytes / rules.shards,
      .time_to_live = rules.time_to_live,
      .jitter = rules.jitter,
      .stale_for = std::max(rules.stale_while_revalidate, rules.stale_if_error),
      .negative_time = rules.negative_time};
  auto child = leaf_child(parts, "shard-" + std::to_string(shard + 1),
                          [metrics, limits, store_first = rules.tier == "redis",
                           patience = 2 * rules.redis_timeout](spawn_context& context) {
                            cache::cache_shard_state::dependencies deps{
                                .cache = context.heir.get<cache::result_cache>(limits),
                                .metrics = metrics,
                                .time = context.environment->time,
                                .seed = context.seed};
                            deps.store_first = store_first;
                            deps.store_timeout = patience;
                            return spawn_worker<actor_base<cache::cache_shard_state>>(
                                context, placement::pool, deps);
                          });
  child.publish = [directory = parts.directory, shard](const caf::actor& handle) {
    directory->set(cache_route{shard, caf::actor_cast<cache_shard_actor>(handle)});
  };
  return child;
}

supervised_child warmer_child(const discovery_parts& parts) {
  auto metrics = std::make_shared<cache::warm_metrics>(parts.node_metrics->registry());
  const auto& rules = parts.settings.cache;
  const cache::warming::options limits{.model_version = parts.model_version,
                                       .time_to_live = rules.time_to_live,
                                       .max_bytes = rules.bytes,
                                       .max_time = rules.warm_time};
  auto child = leaf_child(
      parts, "warmer",
      [parts, metrics, limits](spawn_context& context) {
        return spawn_worker<actor_base<cache::cache_warmer_state>>(
            context, placement::detached, limits,
            cache::cache_warmer_state::dependencies{.source = parts.warm_from,
                                                    .begun = context.heir.get<bool>(false),
                                                    .metrics = metrics,
                                                    .shards = parts.settings.cache.shards,
                                                    .on_finished = parts.warmed,
                                                    .time = context.environment->time});
      },
      placement::detached);
  child.publish = [directory = parts.directory](const caf::actor& handle) {
    directory->set(caf::actor_cast<cache_warmer_actor>(handle));
  };
  return child;
}

}  // namespace

supervised_child cache_branch(const discovery_parts& parts) {
  supervisor_plan plan{leaf_rules(parts, strategy::one_for_one), {}, {}};
  if (parts.connect_store) plan.children.push_back(store_child(parts));
  for (std::uint32_t shard = 0; shard < parts.settings.cache.shards; ++shard) {
    plan.children.push_back(cache_child(parts, shard));
  }
  if (parts.warm_from) plan.children.push_back(warmer_child(parts));
  return supervisor_child("cache", std::move(plan));
}

}  // namespace troupe::detail
