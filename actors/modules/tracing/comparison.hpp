#pragma once

#include <functional>
#include <vector>

#include "actors/modules/tracing/surge.hpp"
#include "actors/modules/tracing/visits.hpp"

// Which visits are compared with which.

namespace troupe::tracing {

using visit_series = std::vector<const visit*>;

/// One visit for each request, in their order. A part of the time is compared with the rest.
struct comparison {
  site where;  // Its members are empty where it is not limited to one value.
  visit_series visits;
  /// If it is not 0, so many visits at the front are those of one version, and are compared with those of the others.
  std::size_t fixed_part = 0;
  std::size_t healthy_part = 0;  // So many visits at the front are from the baseline.
};

/// For the whole place and for its parts, since one of many instances may vanish among the others. An instance is compared
/// with its own other times, as instances often differ for good. A new version has no other time. Of the visits of one
/// request, that with the highest `badness` counts, unless it is `not_timed`.
[[nodiscard]] std::vector<comparison> comparisons_of(
    const site& place, const site_entries& entries,
    const std::function<float(const visit&)>& badness);

/// Puts the timed visits of the baseline in front, unless versions are compared.
void add_healthy_visits(comparison& compared, const visit_log& log);

/// Trials, and the position of the visit that each was made of.
class trial_list {
 public:
  void add(std::size_t position, trial outcome);
  /// Their `first` and `last` are positions of visits.
  [[nodiscard]] std::vector<surge> surges_in(const comparison& compared) const;

 private:
  std::vector<trial> trials_;
  std::vector<std::size_t> positions_;
};

}  // namespace troupe::tracing
