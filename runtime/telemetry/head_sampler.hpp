#pragma once

#include <cstdint>
#include <unordered_map>

#include "messages/span.hpp"

namespace troupe::tracing {

/// Decides about a trace when it begins. `adaptive` shares its rate between the operations so that the rare
/// ones are all kept and the others get equal parts. `errors` does the same, and leaves the other traces to
/// the `tail_sampler`.
class head_sampler {
 public:
  void configure(const sampling_rules& rules) { rules_ = rules; }

  /// The position of the result has no span.
  [[nodiscard]] trace_position decide(const trace_id& trace, const operation& root, time_point now);

 private:
  struct traffic {
    double rate = 0;   // in a second
    double count = 0;  // in this window
  };

  [[nodiscard]] double adaptive_probability(const operation& root, time_point now);
  void end_window(time_point now);

  sampling_rules rules_;
  std::unordered_map<const operation*, traffic> traffic_;
  time_point window_start_;
  double allowance_ = 0;  // the rate that each operation may have
};

}  // namespace troupe::tracing
