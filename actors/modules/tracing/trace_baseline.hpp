#pragma once

#include <map>
#include <string>

#include "actors/modules/tracing/root_cause.hpp"

namespace troupe::tracing {

/// What a node remembers as normal: a sample of healthy traces for each operation and link, and the causes that it has
/// seen lately. It neither encodes nor stores them. All times count from 1970.
///
/// A trace that reaches a slow service is not learned. Once all open slowdowns have lasted for `accept_after`, the traces
/// that reach their services are forgotten, and learning goes on.
struct trace_baseline {
  static constexpr std::size_t traces_per_operation = 128;
  static constexpr std::size_t max_bytes = 4U << 20U;
  static constexpr std::size_t max_incidents = 256;
  static constexpr duration max_age = std::chrono::days(30);
  /// An incident is forgotten after so many rounds in which its service was called and was no cause.
  static constexpr int max_quiet_rounds = 10;

  struct encoded_trace {
    std::string names;  // the texts in it, for an erasure to search
    std::string spans;

    [[nodiscard]] std::size_t size() const { return names.size() + spans.size(); }
  };

  struct healthy_trace {
    duration start{0};
    duration priority{0};                          // The highest stay.
    std::shared_ptr<const encoded_trace> content;  // never null
  };

  struct incident {
    duration since{0};
    duration last_seen{0};
    duration slow_since{0};  // 0 if the service has only failed
    int quiet_rounds = 0;
    bool has_start = false;
    bool is_over = false;
  };

  struct round {
    const trace_sequence& healthy;  // `traces`, decoded
    const trace_sequence& latest;
    duration learn_until{0};  // Later traces may be the beginning of an incident.
    duration accept_after{0};
    std::function<encoded_trace(const trace_tree&)> encode;
  };

  /// Returns the services whose slowdown is normal from now on.
  std::vector<std::string> learn(const round& input);

  /// Gives the causes that are older than their traces the start of their incident.
  void date(root_cause& found) const;

  std::map<trace_id, healthy_trace> traces = {};
  std::map<std::string, incident, std::less<>> incidents = {};  // by service
  duration learned_until{0};
};

}  // namespace troupe::tracing
