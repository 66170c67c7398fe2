#pragma once

#include <troupe/log.hpp>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "messages/span.hpp"

namespace troupe::chaos {

/// The latest spans of all nodes of a simulation, for the report of a violation.
class recent_spans {
 public:
  /// Switches the tracer of a node on, and keeps it for the sake of its operations. Its clock is ahead by `clock_lead`.
  void watch(detail::tracer& traces, duration clock_lead);
  [[nodiscard]] std::string waterfall_of(const trace_id& trace) const;

 private:
  // Tracers may outlive the simulation.
  std::shared_ptr<std::deque<tracing::span>> spans_ = std::make_shared<std::deque<tracing::span>>();
  std::vector<std::shared_ptr<const detail::tracer>> tracers_;
};

}  // namespace troupe::chaos
