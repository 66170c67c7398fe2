#pragma once

#include <cstdint>
#include <vector>

#include "messages/discovery/warming.hpp"

namespace troupe::cache {

/// Decides which entries a cache is warmed with, and when to stop reading more. The caller passes
/// the time. Whether there is room for an entry is decided by its shard.
class warming {
 public:
  struct options {
    std::uint64_t model_version = 0;
    duration time_to_live = std::chrono::minutes(5);
    // Bytes to read at most. More than the cache can hold would be useless.
    std::uint64_t max_bytes = 64ULL << 20U;
    duration max_time = std::chrono::seconds(2);
  };

  explicit warming(options limits) : limits_(limits) {}

  void begin(time_point now) { ends_ = now + limits_.max_time; }

  /// Returns the entries that may be inserted, one list for each shard, and counts the others.
  [[nodiscard]] std::vector<std::vector<cached_entry>> sort(warm_batch batch, std::size_t shards);

  /// Adds the outcomes that the shards reported.
  void count(const warm_counts& counts);

  /// Whether to stop reading: the last batch or enough bytes were read, or the time is over.
  [[nodiscard]] bool is_over(time_point now) const noexcept {
    return last_ || bytes_ >= limits_.max_bytes || now >= ends_;
  }
  [[nodiscard]] bool has_read_all() const noexcept { return last_; }
  [[nodiscard]] time_point ends() const noexcept { return ends_; }
  [[nodiscard]] const warm_counts& counts() const noexcept { return counts_; }
  /// The first error.
  [[nodiscard]] const error& problem() const noexcept { return problem_; }

 private:
  options limits_;
  time_point ends_;
  std::uint64_t bytes_ = 0;
  bool last_ = false;
  warm_counts counts_;
  error problem_;
};

}  // namespace troupe::cache
