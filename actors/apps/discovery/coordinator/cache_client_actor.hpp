#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "messages/discovery/coordinator.hpp"

namespace troupe::discovery {

/// Talks to the cache for a coordinator: looks up results, inserts them, and leads single flights.
/// It is a part of the coordinator's actor, not an actor of its own.
///
/// Each key belongs to one shard. The cache does not serve a key if its shard is down, or if there
/// is no cache at all.
class cache_client {
 public:
  struct options {
    std::uint64_t model_version = 0;
    duration stale_while_revalidate{0};
    duration stale_if_error{0};  // for callers that accept a cached answer as a fallback
  };

  /// The leadership of a key's single flight: other requests wait in the cache for this result. If
  /// the leader is destroyed without a result, one of them leads next.
  class flight_leader {
   public:
    flight_leader() = default;
    flight_leader(cache_client& cache, const content_hash& key, std::uint64_t ticket)
        : cache_(&cache), key_(key), ticket_(ticket) {}
    flight_leader(flight_leader&& other) noexcept { *this = std::move(other); }
    flight_leader& operator=(flight_leader&& other) noexcept;
    ~flight_leader() { abandon(); }

    void abandon();
    /// The result was inserted, which ends the flight.
    void finish() noexcept { ticket_ = 0; }

   private:
    cache_client* cache_ = nullptr;
    content_hash key_;
    std::uint64_t ticket_ = 0;  // 0: there is no flight to lead
  };

  cache_client(coordinator_actor::pointer self, const options& settings,
               std::vector<cache_shard_actor> shards);

  void set_shard(const cache_route& route);

  /// The key of the answer to this job.
  [[nodiscard]] content_hash key_of(const coordinator_job& job) const;
  [[nodiscard]] bool serves(const content_hash& key) const { return shard_of(key) != nullptr; }

  /// Looks up the answer to `request`, whose caller needs it by `deadline`. The key must be served.
  /// Calls `handle_response(const cache_response&)`. If the shard goes down, the response is empty,
  /// so that the request goes on without the cache.
  template <class Handler>
  void look_up(const content_hash& key, const discovery_request& request, time_point deadline,
               time_point now, Handler handle_response) {
    self_->request(*shard_of(key), caf::infinite, make_lookup(key, request, deadline, now))
        .then([handle_response](const cache_response& response) { handle_response(response); },
              [handle_response](const caf::error&) { handle_response(cache_response{}); });
  }

  void insert(cache_insert entry);
  /// Ends a flight without a result. A ticket of 0 stands for no flight.
  void abandon(const content_hash& key, std::uint64_t ticket);

 private:
  [[nodiscard]] const cache_shard_actor* shard_of(const content_hash& key) const;
  [[nodiscard]] cache_lookup make_lookup(const content_hash& key, const discovery_request& request,
                                         time_point deadline, time_point now) const;

  coordinator_actor::pointer self_;
  options settings_;
  std::vector<cache_shard_actor> shards_;  // a shard that is down is an empty handle
};

}  // namespace troupe::discovery
