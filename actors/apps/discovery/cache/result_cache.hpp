#pragma once

#include <troupe/cache/expiring_cache.hpp>
#include <troupe/discovery/request.hpp>

#include <cstdint>
#include <utility>
#include <vector>

#include "messages/discovery/warming.hpp"

namespace troupe::cache {

/// The cache of whole results, which can also be filled from another one.
///
/// The key is a hash of input, plan and model versions, so an entry never answers for another
/// version. Callers must not insert partial results.
class result_cache : public expiring_cache<discovery_result_ptr> {
 public:
  using expiring_cache::expiring_cache;

  /// Inserts an entry from another cache as the least recently used one. It neither evicts an entry
  /// nor replaces a fresh one.
  warm_outcome warm(const content_hash& key, cached_value value, time_point now,
                    double random = 0.5);

  /// Skips the `first` most recently used entries and returns the fresh results among the next
  /// `count`, each with its rank in the order of use. Changes neither the counts nor that order.
  [[nodiscard]] std::vector<std::pair<std::uint64_t, cached_entry>> sample(std::uint64_t first,
                                                                           std::uint64_t count,
                                                                           time_point now) const;
};

/// Estimated memory of a result or error in bytes, for the bound of the cache. Linear in its parts.
[[nodiscard]] std::uint64_t weight_of(const discovery_result& result);
[[nodiscard]] std::uint64_t weight_of(const error& error);

/// Makes the cache's value of a whole result, including its weight in bytes.
[[nodiscard]] result_cache::cached_value make_cached_value(discovery_result_ptr result,
                                                           std::uint64_t model_version,
                                                           time_point begun,
                                                           duration age = duration{0});

}  // namespace troupe::cache
