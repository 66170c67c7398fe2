#include "actors/apps/discovery/coordinator/cache_client_actor.hpp"

#include <algorithm>

#include "actors/apps/discovery/coordinator/cached_answer.hpp"

namespace troupe::discovery {

cache_client::flight_leader& cache_client::flight_leader::operator=(
    flight_leader&& other) noexcept {
  if (this == &other) return *this;
  abandon();
  cache_ = other.cache_;
  key_ = other.key_;
  ticket_ = std::exchange(other.ticket_, 0);
  return *this;
}

void cache_client::flight_leader::abandon() {
  if (ticket_ != 0) cache_->abandon(key_, std::exchange(ticket_, 0));
}

cache_client::cache_client(coordinator_actor::pointer self, const options& settings,
                           std::vector<cache_shard_actor> shards)
    : self_(self), settings_(settings), shards_(std::move(shards)) {}

void cache_client::set_shard(const cache_route& route) {
  if (route.shard < shards_.size()) shards_[route.shard] = route.actor;
}

content_hash cache_client::key_of(const coordinator_job& job) const {
  return cache_key_of(job.input, job.request, settings_.model_version);
}

const cache_shard_actor* cache_client::shard_of(const content_hash& key) const {
  if (shards_.empty()) return nullptr;
  const auto& shard = shards_[troupe::shard_of(key, shards_.size())];
  return shard ? &shard : nullptr;
}

cache_lookup cache_client::make_lookup(const content_hash& key, const discovery_request& request,
                                       time_point deadline, time_point now) const {
  const auto& fallbacks = request.fallbacks;
  const bool accepts_cached = std::ranges::find(fallbacks, fallback::cached) != fallbacks.end();
  return {.key = key,
          .accept_stale_up_to = settings_.stale_while_revalidate,
          // Wait for the result of another request for half of the remaining time. The other half
          // is left to compute it here.
          .wait_until = now + (deadline - now) / 2,
          .deadline = deadline,
          .model_version = settings_.model_version,
          .last_resort_up_to = accepts_cached ? settings_.stale_if_error : duration{0}};
}

void cache_client::insert(cache_insert entry) {
  const auto* shard = shard_of(entry.key);
  if (shard == nullptr) return;
  entry.model_version = settings_.model_version;
  self_->send(*shard, std::move(entry));
}

void cache_client::abandon(const content_hash& key, std::uint64_t ticket) {
  const auto* shard = shard_of(key);
  if (ticket != 0 && shard != nullptr) self_->send(*shard, cache_abandon{key, ticket});
}

}  // namespace troupe::discovery
