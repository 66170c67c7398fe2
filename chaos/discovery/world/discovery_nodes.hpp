#pragma once

#include <troupe/discovery.hpp>
#include <troupe/interface.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace troupe::chaos {

/// Called with the outcome of a request and the time at which it arrived.
using outcome_callback = std::function<void(discovery_outcome outcome, time_point time)>;

/// What a `world` whose nodes discover protocols offers to its clients.
class discovery_nodes : public interface {
 public:
  /// A client of `node` sends a request to it. `done` is called in
  /// `run_until` for each answer. There should be exactly one.
  virtual void submit(std::uint32_t node, discovery_request request, outcome_callback done) = 0;

  /// By how much retries and hedges exceed the budget, at the router where this is worst. Also 0 if
  /// the world cannot measure it.
  [[nodiscard]] virtual double extra_attempts() { return 0; }
  /// How many answers were "whole", "partial", "cached", "failed" and "in time", by the metrics of
  /// the nodes. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::map<std::string, double> answer_counts() { return {}; }
  /// The total time of the requests for pages of a cache. A node cannot know when its peer has read
  /// the ages in a page, and so adds the whole time of the request to them (RFC 9111, 4.2.3).
  [[nodiscard]] virtual duration page_request_time() const { return {}; }
};

}  // namespace troupe::chaos
