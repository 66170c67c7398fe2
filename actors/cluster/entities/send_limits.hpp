#pragma once

#include "actors/cluster/entities/key_limits.hpp"
#include "actors/cluster/entities/key_outbox.hpp"

namespace troupe::cluster {

/// Decides whether a request may add its sends to an outbox. Callers may fill `max_outbox`. Work that was accepted
/// before may also fill the backlog, so it never waits for the room that callers have taken.
struct send_limits {
  const key_limits& limits;
  const cluster_section& settings;
  bool is_accepted = false;
  std::uint32_t depth = 0;  // the number of sends that have led to the request

  /// It is `overloaded` if only the room is missing.
  [[nodiscard]] error check(const key_outbox& outbox, const key_state& state) const;
};

}  // namespace troupe::cluster
