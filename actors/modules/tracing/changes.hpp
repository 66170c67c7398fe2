#pragma once

#include <vector>

#include "actors/modules/tracing/visits.hpp"

// Compares the visits of each part of the time with those of the rest.

namespace troupe::tracing {

/// A failed request weighs as much as one whose time has doubled so often.
inline constexpr double doublings_of_failure = 4;

/// A time in which a service, a link, or one of their instances or versions was slower or failed more often.
struct change {
  site where;  // Its members are empty where it is not limited to one value.
  bool is_failure = false;
  bool is_passive = false;  // a queue, rejections or an open breaker
  bool is_steady = false;   // There is no better time to compare it with.
  bool is_brief = false;    // It is no longer than the stalls that every system has.
  bool is_over = false;     // Later visits were good.
  // More good visits came before it, or after it, than chance explains.
  bool has_start = false;
  bool has_end = false;
  std::size_t first_trace = 0;
  std::size_t last_trace = 0;
  double strength =
      0;  // grows with the part of the visits that it hits, their delay, and its length
  origin_list origins = {};
  // The rest is about slowness.
  double before_ms = 0;  // the median of the other time
  double during_ms = 0;  // the median of the slow visits
  /// For each of the `origins`, the part of its request's time that the change has added.
  std::vector<double> added = {};
};

/// A slowdown needs `min_rare_visits` slow requests even if they wait very long, or if their operation has too few
/// visits for a scan and all lie far beyond its baseline.
[[nodiscard]] std::vector<change> find_slowdowns(const visit_log& log, std::size_t min_rare_visits);
[[nodiscard]] std::vector<change> find_failures(const visit_log& log);

}  // namespace troupe::tracing
