#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

// Finds the part of a sequence in which bad outcomes are far more frequent than in the rest.

namespace troupe::tracing {

/// Chance reaches a surprise of x in about one of e^x independent tries. A search among n trials makes about n of them.
inline constexpr double min_surprise = 7;

struct trial {
  double weight = 1;  // how many requests it stands for
  bool is_bad = false;
};

struct surge {
  std::size_t first = 0;
  std::size_t last = 0;
  /// The logarithm of a likelihood ratio, less `min_surprise` and that of the number of trials. Above 0 it is significant.
  double surprise = 0;
  std::size_t count = 0;  // of bad trials in it
  // These two go by the weights, since a sampler prefers bad outcomes.
  double ratio = 0;       // of bad outcomes in it
  double odds_ratio = 0;  // against the rest; it may be infinite
};

/// `nullopt` unless bad outcomes are more frequent from `first` to `last` than in the rest.
[[nodiscard]] std::optional<surge> test_surge(std::span<const trial> trials, std::size_t first,
                                              std::size_t last);

/// Candidates for the part where they are most surprising (Kulldorff's scan statistic), from long and thin ones to short
/// and dense ones. They may lie anywhere from `from` on. The search passes over the trials once for each.
[[nodiscard]] std::vector<surge> find_surges(std::span<const trial> trials, std::size_t from = 0);

}  // namespace troupe::tracing
