#pragma once

#include <troupe/cache/single_flight.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/module/held_resources.hpp>
#include <troupe/module/open_requests.hpp>

#include <memory>
#include <random>
#include <set>
#include <utility>
#include <variant>

#include "actors/apps/discovery/cache/cache_metrics.hpp"
#include "actors/apps/discovery/cache/result_cache.hpp"
#include "actors/apps/discovery/cache/result_codec.hpp"
#include "messages/discovery/cache.hpp"

namespace troupe::cache {

/// One shard of the result cache. Its entries are in `deps_.cache`, which the supervisor keeps as
/// an heir: a restarted shard goes on with what its predecessor held. A store that several nodes
/// share can be asked after the entries, or before them (`store_first`); while the store fails, the
/// entries serve alone.
///
/// A lookup that no entry answers leads the flight of its key or follows it (see single_flight):
///
///   leader ----> fetching ---the store has the result--> result
///                   |
///                   +---no result, or no reply in time--> miss with a ticket: the caller computes
///
///   follower --> following --the leader has the result--> result
///                   |
///                   +---the leader gives up--> miss with a ticket for the first follower
///                   +---it has waited long enough--> miss: the caller computes for itself only
///
/// Without a store, leaders get their ticket at once. Callers that die lose their place in all flights.
/// If the shard dies, the waiting lookups get an error, and their callers compute the result themselves.
class cache_shard_state {
 public:
  using handle = cache_shard_actor;
  static constexpr const char* name = "cache_shard";

  struct dependencies {
    std::shared_ptr<result_cache> cache;
    std::shared_ptr<cache_metrics> metrics;
    actor_clock time;
    std::uint64_t seed = 1;
    single_flight::options flight = {};
    // Ask the shared store first; the entries then answer only while the store does not.
    bool store_first = false;
    // A requester that has waited this long for the store computes the result itself.
    duration store_timeout = std::chrono::milliseconds(10);
  };

  cache_shard_state(handle::pointer self, dependencies deps);
  ~cache_shard_state();
  cache_shard_state(const cache_shard_state&) = delete;
  cache_shard_state& operator=(const cache_shard_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const {
    held.add("lookups", lookups_.size());
    held.add("flights", flights_.flights());
    held.add("followers", flights_.waiting());
  }

 private:
  /// The lookup leads the flight of its key and waits for the shared store.
  struct fetching {
    std::uint64_t ticket = 0;
  };
  /// The lookup waits for the result of the flight leader.
  struct following {
    content_hash key;
  };
  struct waiting_lookup {
    caf::typed_response_promise<cache_response> promise;
    std::variant<fetching, following> phase;
    // The response if there is no result. It can hold an old one as the last resort.
    cache_response miss;
    time_point arrived;

    template <class Response>
    void deliver(Response&& response) {
      promise.deliver(std::forward<Response>(response));
    }
  };

  caf::result<cache_response> look_up(const cache_lookup& lookup);
  caf::result<cache_response> handle_miss(const cache_lookup& lookup, time_point now);
  /// Asks the shared store on behalf of the leader of a flight.
  void fetch(const cache_lookup& lookup, std::uint64_t id);
  void handle_fetched(const content_hash& key, std::uint64_t id, const cache_response& response);
  [[nodiscard]] cache_response accept(const cache_lookup& lookup, const store_value& value);
  [[nodiscard]] cache_response find_without_store(const cache_lookup& lookup);
  void insert(const cache_insert& request);
  [[nodiscard]] cache_sample_response sample(const cache_sample_request& query) const;
  [[nodiscard]] warm_counts warm(const cache_warm& batch);
  void answer_followers(const content_hash& key, const cache_response& response);
  void answer_miss(std::uint64_t id, std::uint64_t ticket);
  void promote(const single_flight::successor& leader);
  /// Monitors the sender of the current message, and returns its id; 0 if it has no sender.
  single_flight::caller_id watch_sender();
  void caller_gone(const caf::down_msg& message);
  void stop_waiting(std::uint64_t id);
  [[nodiscard]] double next_random();
  void tick();
  void arm(time_point now);

  handle::pointer self_;
  dependencies deps_;
  std::mt19937_64 rng_;
  single_flight flights_;
  open_requests<waiting_lookup> lookups_;
  std::set<caf::actor_addr> watched_callers_;
  cache_store_actor store_;  // empty: there is no shared store
  alarm alarm_;
  time_point last_flush_;
};

}  // namespace troupe::cache
