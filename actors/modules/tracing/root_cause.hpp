#pragma once

#include <troupe/tracing.hpp>

#include <span>

#include "actors/modules/tracing/trace_tree.hpp"

namespace troupe::tracing {

/// What a node knows of its cluster beside the traces.
struct cluster_event {
  enum class kind : std::uint8_t { member_lost, process_restart, rollout };

  kind type = kind::rollout;
  std::string node = {};  // empty for a rollout
  std::vector<std::string> services =
      {};                 // of the member, or the one that has crashed or is rolled out
  std::string text = {};  // of a member, what has become of its services: "was lost ..."
  duration time{0};       // since 1970
  std::string text_of_member =
      {};  // replaces `text` where the member goes by its own name: "is down"
};

inline constexpr std::size_t max_shown_suspects = 10;

/// Ranks the services by the failures and delays that begin there. `traces` are in the order of their start.
///
/// Every system has some errors and stalls, so a service is a cause only if it has changed (changes.hpp), or if it fails a
/// large part of its requests. A queue, a rejection or an open breaker counts for the cause that its service calls, if
/// any. A member that was lost or has crashed is a cause in any case, and a rollout is named with its service.
/// With the `healthy` traces of another time, a slowdown may last through all `traces`.
[[nodiscard]] root_cause find_root_cause(const trace_sequence& traces,
                                         std::span<const cluster_event> events = {},
                                         const trace_sequence& healthy = {},
                                         std::size_t max_suspects = max_shown_suspects,
                                         std::size_t min_rare_visits = 2);

/// The same for one of them. The others tell what is usual.
[[nodiscard]] root_cause find_root_cause(const trace_tree& trace, const trace_sequence& all,
                                         const trace_sequence& healthy = {});

}  // namespace troupe::tracing
