#pragma once

#include <troupe/cache/single_flight.hpp>

#include <map>
#include <unordered_map>

#include "runtime/interceptors/response_cache.hpp"
#include "runtime/interceptors/shared_tier.hpp"

namespace troupe::interceptors {

/// Fills the cache of one service, for one incarnation of its actor. Of the calls that miss with one key, the first
/// leads: it asks Redis and then the workers, and the others wait for its response. If it fails, or its key is
/// invalidated, the next one leads. Only the response of a call that still leads is kept.
///
/// In Redis, the responses that a request has for single callers cannot be found to be removed. So the key of such a request
/// holds a random stamp, which is part of their keys. An invalidation removes the stamp, and nobody finds them again.
///
/// Without a time to live, all calls pass, and responses are only kept for `find_stale`.
class response_shard {
 public:
  /// `to_self` is called on any thread, and must lead to a later call of `receive`.
  response_shard(std::shared_ptr<response_cache> published, response_cache::sender to_self);
  ~response_shard();
  response_shard(const response_shard&) = delete;
  response_shard& operator=(const response_shard&) = delete;

  void receive(const cache_miss& missed, time_point now);
  void receive(const miss_ended& report, time_point now);
  void receive(const tier_reply& message, time_point now);
  void receive(const keys_invalidated& message);
  /// Must precede each `receive`.
  void apply_invalidations(time_point now);

  [[nodiscard]] std::size_t open_misses() const noexcept { return misses_.size(); }

 private:
  struct miss {
    response_key key;
    std::shared_ptr<waiting_call> call;
    std::uint64_t redis_call = 0;            // while it waits for Redis
    std::optional<duration> redis_age = {};  // of the response, if that came from there
    std::optional<content_hash> redis_key =
        {};  // of the response; `nullopt` while the stamp is not known
  };
  struct leader {
    std::uint64_t miss_id = 0;
    std::uint64_t ticket = 0;
  };

  [[nodiscard]] interception lead(std::uint64_t id, std::uint64_t ticket, time_point now);
  void replace_leader(response_key key, time_point now);
  void take_stamp(std::uint64_t id, const store_reply& reply, time_point now);
  void keep(const miss& ended, const detail::any_value& value, time_point now);
  [[nodiscard]] std::optional<std::string> encode(const detail::any_value& value) const;
  [[nodiscard]] detail::any_value decode(const std::string& bytes) const;

  const std::shared_ptr<response_cache> cache_;
  const response_cache::dependencies& deps_ = cache_->deps_;
  const std::shared_ptr<const response_cache::sender> to_self_;
  std::unique_ptr<store_io> connection_;
  std::optional<shared_tier> redis_;
  cache::single_flight flights_{{}};
  std::unordered_map<std::uint64_t, miss> misses_;
  std::map<response_key, leader> leaders_;
  std::unordered_map<std::uint64_t, std::uint64_t> miss_by_redis_call_;
  std::shared_ptr<const void> stop_delay_;  // until Redis has confirmed the invalidations
};

}  // namespace troupe::interceptors
