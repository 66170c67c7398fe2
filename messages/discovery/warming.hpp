#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include <troupe/discovery/request.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>

namespace troupe {

/// A complete cached result that is copied to another cache.
struct cached_entry {
  content_hash key;
  discovery_result_ptr result;
  std::uint64_t model_version = 0;
  duration age{0};          // since the result was computed
  std::uint64_t bytes = 0;  // memory that it takes in a cache
};

/// What happened to an entry that was sent to a cache for warming.
enum class warm_outcome : std::uint8_t {
  kept,
  held,            // the cache already has a fresh entry
  no_room,         // it would have evicted another entry
  expired,         // older than its time to live
  invalidated,     // computed before its model version was invalidated
  another_model,   // not from the model that this node uses
  foreign_format,  // not written by Troupe, or by an incompatible version
  damaged          // truncated, or its checksum is wrong
};
inline constexpr std::size_t warm_outcomes = static_cast<std::size_t>(warm_outcome::damaged) + 1;

[[nodiscard]] constexpr std::string_view to_string(warm_outcome outcome) noexcept {
  switch (outcome) {
    case warm_outcome::kept: return "kept";
    case warm_outcome::held: return "held";
    case warm_outcome::no_room: return "no_room";
    case warm_outcome::expired: return "expired";
    case warm_outcome::invalidated: return "invalidated";
    case warm_outcome::another_model: return "another_model";
    case warm_outcome::foreign_format: return "foreign_format";
    case warm_outcome::damaged: return "damaged";
  }
  return "unknown";
}

/// The number of entries for each outcome.
struct warm_counts {
  std::array<std::uint64_t, warm_outcomes> by_outcome{};

  void add(warm_outcome outcome, std::uint64_t entries = 1) {
    by_outcome[static_cast<std::size_t>(outcome)] += entries;
  }
  [[nodiscard]] std::uint64_t of(warm_outcome outcome) const {
    return by_outcome[static_cast<std::size_t>(outcome)];
  }

  friend bool operator==(const warm_counts&, const warm_counts&) = default;
};

/// One batch of entries for warming a cache.
struct warm_batch {
  std::vector<cached_entry> entries;
  warm_counts rejected;       // entries that could not be read
  std::uint64_t bytes = 0;    // number of bytes that were read
  error first_error = {};     // the first error, with its position
  bool last = true;           // there are no more batches
  time_point delivered = {};  // set by the warmer; the entries had their ages then
};

/// Returns the index of the shard that stores `key`.
[[nodiscard]] constexpr std::size_t shard_of(const content_hash& key, std::size_t shards) noexcept {
  return key.high % shards;
}

/// Reads the next batch and passes it to `deliver`. It calls `deliver` exactly once, on any thread,
/// possibly before it returns.
using warm_source = std::function<void(std::function<void(warm_batch)> deliver)>;

}  // namespace troupe
