#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/module/caf.hpp>

#include <cstdint>
#include <optional>

#include "messages/discovery/cache_store.hpp"
#include "messages/discovery/warming.hpp"

namespace troupe {

/// Looks up a key. The response is a `cache_response`, which comes at once unless the caller is
/// willing to wait.
///
/// If `wait_until` is in the future, the caller takes part in the key's single flight: one caller
/// gets a ticket and computes the result, and the others wait for it. A caller that has waited
/// until `wait_until` gets an empty response and computes the result itself.
struct cache_lookup {
  content_hash key;
  duration accept_stale_up_to{0};  // how long after its time to live an entry may be returned
  time_point wait_until = {};      // how long to wait for the result of another caller
  time_point deadline = {};        // of the caller: it may become flight leader until then
  std::uint64_t model_version = 0;
  // How long after its time to live an entry may still be returned as `last_resort`.
  duration last_resort_up_to{0};
};

/// The response to a lookup: a result with its age, an error that is known for this input, or
/// nothing.
///
/// A response with a ticket makes its receiver the flight leader. It must compute the result and
/// end the flight with `cache_insert` or `cache_abandon`. If the response also has a stale result,
/// the receiver should answer its own caller with that first and recompute it in the background.
struct cache_response {
  discovery_result_ptr result = {};
  troupe::error error = {};  // the input is known to have no result
  duration age{0};           // since the result was computed
  bool stale = false;        // older than its time to live
  std::uint64_t ticket = 0;
  // Too old for a normal answer, but better than an error. Can be null.
  discovery_result_ptr last_resort = {};
  duration last_resort_age{0};

  [[nodiscard]] bool known() const noexcept { return result != nullptr || error; }
};

/// Stores what was computed for a key: a complete result or, if `result` is null, the error that
/// explains why there is none.
struct cache_insert {
  content_hash key;
  discovery_result_ptr result;
  troupe::error error = {};
  std::uint64_t model_version = 0;
  // Start of the computation. The result is discarded if its model version was invalidated after
  // that.
  time_point begun = {};
};

/// The flight leader with this ticket has no result for the others. The next of them becomes the
/// leader.
struct cache_abandon {
  content_hash key;
  std::uint64_t ticket = 0;
};

/// Removes the results of one model version. `nullopt` means all model versions.
struct cache_invalidate {
  std::optional<std::uint64_t> model_version;
};

/// Asks for a copy of cache entries, ordered by their last use, the most recent first. Of the
/// `count` entries after the first `first` ones, the response contains those that are fresh.
struct cache_sample_request {
  std::uint64_t first = 0;
  std::uint32_t count = 0;
};
struct cache_sample_response {
  std::vector<std::pair<std::uint64_t, cached_entry>> entries;  // with their position in that order
  bool more = false;  // there are entries after the requested ones
};

/// Adds entries from another cache while there is space. No fresh entry is evicted for them.
struct cache_warm {
  std::vector<cached_entry> entries;
  std::optional<time_point> delivered = {};  // when the entries had their ages; nullopt: on arrival
};

using cache_shard_actor =
    caf::typed_actor<caf::replies_to<cache_lookup>::with<cache_response>,
                     caf::replies_to<cache_sample_request>::with<cache_sample_response>,
                     caf::replies_to<cache_warm>::with<warm_counts>, caf::reacts_to<cache_insert>,
                     caf::reacts_to<cache_abandon>, caf::reacts_to<cache_invalidate>,
                     caf::reacts_to<store_route>, caf::reacts_to<tick_atom>>;

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_lookup)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_insert)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_abandon)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_invalidate)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_sample_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_sample_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_warm)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::warm_counts)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::discovery_result_ptr)
