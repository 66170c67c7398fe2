#pragma once

#include <troupe/ids.hpp>

#include <functional>
#include <optional>

namespace troupe::chaos {

/// What the membership of a cluster costs. A time is `nullopt` if two minutes were not enough.
struct scale_report {
  std::optional<duration> first_view = {};   // from the start of the first node until all agree
  std::optional<duration> after_join = {};   // the same when one more node joins
  std::optional<duration> after_crash = {};  // and when one is killed
  // These are for one node of an idle cluster.
  double messages_per_second = 0;
  double bytes_per_second = 0;
  double heap_bytes = 0;
  std::uint64_t false_evictions = 0;
};

/// Starts the nodes within a second, all with the first one as their seed, and each with three services.
[[nodiscard]] scale_report measure_scale(std::size_t nodes, std::uint64_t seed,
                                         const std::function<std::uint64_t()>& heap_in_use);

}  // namespace troupe::chaos
