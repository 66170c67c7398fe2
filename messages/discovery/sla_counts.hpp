#pragma once

#include <troupe/module/caf.hpp>

#include <cstdint>

namespace troupe {

/// The number of requests that were answered since the previous message of this type.
struct sla_counts {
  std::uint64_t in_time = 0;
  std::uint64_t missed = 0;  // late, or answered with an error that the caller did not cause

  friend bool operator==(const sla_counts&, const sla_counts&) = default;
};

using sla_monitor_actor = caf::typed_actor<caf::reacts_to<sla_counts>, caf::reacts_to<tick_atom>>;

/// Tells the receiver which actor counts the answers from now on.
struct sla_route {
  sla_monitor_actor actor;
};

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::sla_counts)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::sla_route)
