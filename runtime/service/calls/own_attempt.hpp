#pragma once

#include <string>
#include <variant>
#include <vector>

#include "messages/span.hpp"
#include "runtime/service/calls/service_job.hpp"

// What the router of a keyed service learns of the messages that its workers take from mailboxes.

namespace troupe::detail {

using attempt_outcome = std::variant<any_value, caf::error>;

/// An attempt that a worker has begun without the router, and that has failed or was slow.
struct own_attempt {
  std::string worker;  // its path
  time_point start;
  attempt_outcome outcome;
  std::vector<tracing::span> spans;  // see `call_spans::begin_alone`
};

/// Those that have succeeded quickly.
struct own_successes {
  std::uint64_t count = 0;
  duration run_time{0};     // the usual one
  bool has_caller = false;  // Otherwise all were background work.
};

}  // namespace troupe::detail
