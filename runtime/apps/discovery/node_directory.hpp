#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "messages/discovery/cache_warmer.hpp"
#include "messages/discovery/coordinator.hpp"
#include "runtime/apps/discovery/ingress_actor.hpp"

namespace troupe::detail {

/// The handles of the current actors in a node's tree. The tree updates it whenever an actor
/// starts. It then sends the new handle to the actors that need it, for example to the
/// coordinators. Other threads ask for handles, for example with `ingress`. All handles are
/// decorated, see supervision::tree_environment.
///
/// Thread-safe. The tree holds it, never an actor.
class node_directory {
 public:
  node_directory(std::size_t stages, std::size_t shards)
      : stages_(stages), breakers_(stages), shards_(shards) {
    for (std::size_t i = 0; i < stages; ++i) {
      stages_[i].stage = breakers_[i].stage = static_cast<stage_id>(i);
    }
    for (std::size_t i = 0; i < shards; ++i) shards_[i].shard = static_cast<std::uint32_t>(i);
  }

  void set(const stage_route& route) {
    const std::lock_guard hold(lock_);
    stages_[static_cast<std::size_t>(route.stage)] = route;
    notify_coordinators(route);
  }
  void set(const breaker_route& route) {
    const std::lock_guard hold(lock_);
    breakers_[static_cast<std::size_t>(route.stage)] = route;
    notify_coordinators(route);
  }
  void set(const cache_route& route) {
    const std::lock_guard hold(lock_);
    shards_[route.shard] = route;
    if (store_.actor) caf::anon_send(route.actor, store_);
    if (warmer_) caf::anon_send(warmer_, route);
    notify_coordinators(route);
  }
  void set(const store_route& route) {
    const std::lock_guard hold(lock_);
    store_ = route;
    for (const auto& shard : shards_) {
      if (shard.actor) caf::anon_send(shard.actor, route);
    }
  }
  void set(const cache_warmer_actor& warmer) {
    const std::lock_guard hold(lock_);
    warmer_ = warmer;
    for (const auto& shard : shards_) {
      if (shard.actor) caf::anon_send(warmer_, shard);
    }
  }
  void set(const sla_route& route) {
    const std::lock_guard hold(lock_);
    const std::lock_guard hold_sla(sla_lock_);
    sla_ = route;
    if (ingress_) caf::anon_send(ingress_, route);
  }
  void set(const ingress_actor& actor) {
    const std::lock_guard hold(lock_);
    ingress_ = actor;
    if (sla_.actor) caf::anon_send(ingress_, sla_);
    if (rate_limits_) caf::anon_send(ingress_, *rate_limits_);
  }
  void set(const new_rate_limits& limits) {
    const std::lock_guard hold(lock_);
    rate_limits_ = limits;
    if (ingress_) caf::anon_send(ingress_, limits);
  }
  void set(const ingress_state::router_handle& router) {
    const std::lock_guard hold(lock_);
    coordinator_router_ = router;
  }

  /// Replaces the previous incarnation of this coordinator, and sends it all routes, now and
  /// whenever they change. The routes are its first messages, because actors that send it work get
  /// its handle later.
  void set_coordinator(std::size_t number, const coordinator_actor& coordinator) {
    const std::lock_guard hold(lock_);
    if (coordinators_.size() <= number) coordinators_.resize(number + 1);
    coordinators_[number] = coordinator;
    for (const auto& route : stages_) {
      if (route.router) caf::anon_send(coordinator, route);
    }
    for (const auto& route : breakers_) {
      if (route.actor) caf::anon_send(coordinator, route);
    }
    for (const auto& route : shards_) {
      if (route.actor) caf::anon_send(coordinator, route);
    }
  }

  /// Reports a failed request that the ingress has not seen to the deadline monitor.
  void count_miss() const {
    const std::lock_guard hold(sla_lock_);
    if (sla_.actor) caf::anon_send(sla_.actor, sla_counts{.missed = 1});
  }

  [[nodiscard]] ingress_actor ingress() const {
    const std::lock_guard hold(lock_);
    return ingress_;
  }
  /// The router to which actors of this process send requests. The handle stays valid until the
  /// router is restarted.
  [[nodiscard]] ingress_state::router_handle coordinator_router() const {
    const std::lock_guard hold(lock_);
    return coordinator_router_;
  }

  [[nodiscard]] std::vector<breaker_route> breakers() const {
    const std::lock_guard hold(lock_);
    return breakers_;
  }

  /// The shards that have been started, in the order of their numbers.
  [[nodiscard]] std::vector<cache_shard_actor> shards() const {
    const std::lock_guard hold(lock_);
    std::vector<cache_shard_actor> out;
    for (const auto& shard : shards_) {
      if (shard.actor) out.push_back(shard.actor);
    }
    return out;
  }

  /// Empty if there is no shared store.
  [[nodiscard]] cache_store_actor store() const {
    const std::lock_guard hold(lock_);
    return store_.actor;
  }

  /// Invalidates every cache of this process and the shared store.
  void invalidate(const cache_invalidate& request) const {
    const std::lock_guard hold(lock_);
    ++*invalidations_;
    for (const auto& shard : shards_) {
      if (shard.actor) caf::anon_send(shard.actor, request);
    }
    if (store_.actor) caf::anon_send(store_.actor, store_forget{request.model_version});
  }

  /// The number of invalidations, for caches that are not actors and get no message.
  [[nodiscard]] std::shared_ptr<const std::atomic<std::uint64_t>> invalidations() const {
    return invalidations_;
  }

  /// Releases every handle.
  void clear() {
    const std::lock_guard hold(lock_);
    for (auto& route : stages_) route.router = nullptr;
    for (auto& route : breakers_) route.actor = nullptr;
    for (auto& route : shards_) route.actor = nullptr;
    store_ = {};
    warmer_ = nullptr;
    coordinators_.clear();
    ingress_ = nullptr;
    coordinator_router_ = nullptr;
    const std::lock_guard hold_sla(sla_lock_);
    sla_ = {};
  }

 private:
  template <class Route>
  void notify_coordinators(const Route& route) {
    for (const auto& coordinator : coordinators_) {
      if (coordinator) caf::anon_send(coordinator, route);
    }
  }

  mutable std::mutex lock_;
  std::vector<stage_route> stages_;
  std::vector<breaker_route> breakers_;
  std::vector<cache_route> shards_;
  store_route store_;
  cache_warmer_actor warmer_;  // empty if nothing warms the cache
  std::shared_ptr<std::atomic<std::uint64_t>> invalidations_ =
      std::make_shared<std::atomic<std::uint64_t>>(0);
  // Releasing the handle of an ingress may lose requests, which are then counted while `lock_` is held.
  // So `sla_` is written with both locks, and may be read with either.
  mutable std::mutex sla_lock_;
  sla_route sla_;
  std::optional<new_rate_limits> rate_limits_;  // `nullopt` until a reload has changed them
  std::vector<coordinator_actor> coordinators_;
  ingress_actor ingress_;
  ingress_state::router_handle coordinator_router_;
};

}  // namespace troupe::detail
