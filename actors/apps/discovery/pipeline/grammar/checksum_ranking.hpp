#pragma once

#include <cstddef>
#include <optional>

#include "actors/apps/discovery/pipeline/grammar/checksum_examples.hpp"
#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"

namespace troupe::grammar {

/// Decides which candidates of a search are believed, and keeps the best of them (docs/guides/checksums.md).
class checksum_ranking {
 public:
  /// Checks a candidate in all examples, and returns the number of bytes that this took. `free_bits` is
  /// the size of the parameters that were fitted to the examples.
  std::size_t consider(const checksum_examples& examples, found_checksum candidate,
                       double free_bits);

  [[nodiscard]] const std::optional<found_checksum>& best() const { return best_; }
  /// The number of examples in which the best candidate holds.
  [[nodiscard]] std::size_t matches() const { return matches_; }

 private:
  std::optional<found_checksum> best_;
  std::size_t matches_ = 0;
  double plausibility_ = 0;    // decides between candidates with equal matches
  double explained_bits_ = 0;  // of all examples, less the parameters and the exceptions
};

}  // namespace troupe::grammar
