#pragma once

#include <string>
#include <vector>

#include "actors/modules/tracing/trace_tree.hpp"

// Where the time of requests goes. All figures are weighted by the probabilities of the traces.

namespace troupe::tracing {

struct operation_latency {
  std::string service;
  std::string name;
  double count = 0;
  double failed = 0;
  duration p50{0};
  duration p90{0};
  duration p99{0};
  // These three means add up to that of its duration, unless attempts ran at the same time.
  duration own{0};
  duration queued{0};
  duration waiting{0};        // for its children
  double critical_ratio = 0;  // of the time of all requests, what is its own or in its queue
};

/// What tells the slow requests of one operation from the others.
struct slow_requests {
  struct extra_time {
    std::string place;  // "stock" or "the queue of stock"
    duration time{0};   // more than in the others, on the critical path
  };
  struct trait {
    std::string text;  // "stock in version 2.0"
    double among_slow = 0;
    double among_others = 0;
  };

  std::string name;
  duration threshold{0};  // twice the median, or the 95th percentile if that is less
  double ratio = 0;       // of the requests above it
  std::vector<extra_time> times = {};
  std::vector<trait> traits = {};
};

struct latency_report {
  std::vector<operation_latency> operations;  // by `critical_ratio`
  std::vector<slow_requests> slow;  // for the five most frequent roots with ten traces or more
};

[[nodiscard]] latency_report analyse_latency(const trace_sequence& traces);

}  // namespace troupe::tracing
