#pragma once

#include <string>
#include <vector>

#include "actors/modules/tracing/trace_tree.hpp"

namespace troupe::tracing {

/// The calls from one service to another, weighted by the probabilities of their traces.
struct service_link {
  std::string caller;  // empty for the roots of traces
  std::string callee;
  double calls = 0;
  double failed = 0;
};

/// In the order of caller and callee.
[[nodiscard]] std::vector<service_link> map_services(const trace_sequence& traces);

}  // namespace troupe::tracing
