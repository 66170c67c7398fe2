#pragma once

#include <troupe/support/mix.hpp>

#include <map>

#include "messages/span.hpp"

namespace troupe::tracing {

[[nodiscard]] inline trace_id numbered_trace(std::uint64_t number) {
  return {number, mix(7, number)};
}

/// Makes spans from rows, and owns their operations. Trace N begins N seconds after a fixed time.
class span_maker {
 public:
  struct row {
    std::uint64_t id = 1;
    std::uint64_t parent = 0;
    std::string service = "shop";
    int start_ms = 0;
    int end_ms = 1;
    errc code = errc::none;
    std::string node = "n1";
    span_kind kind = span_kind::internal;
    span_role role = span_role::other;
  };

  [[nodiscard]] span make(std::uint64_t trace, const row& from) {
    operation& source = operations_[{from.service, from.node, from.kind, from.role}];
    if (!source.process) {
      source = {.name = from.service,
                .kind = from.kind,
                .role = from.role,
                .service = from.service,
                .process = std::make_shared<resource>(resource{.node = from.node})};
    }
    const duration begin = std::chrono::hours(1) + std::chrono::seconds(trace);
    span out{.trace = numbered_trace(trace),
             .parent = from.parent,
             .start = begin + std::chrono::milliseconds(from.start_ms),
             .end = begin + std::chrono::milliseconds(from.end_ms),
             .source = &source,
             .code = from.code,
             .parent_at = from.parent == 0 ? parent_place::none : parent_place::node};
    out.trace.position.span = from.id;
    return out;
  }

  void add(std::uint64_t trace, const std::vector<row>& rows, float probability = 1) {
    for (const row& each : rows)
      spans.emplace_back(make(trace, each)).trace.position.probability = probability;
  }

  std::vector<span> spans;

 private:
  std::map<std::tuple<std::string, std::string, span_kind, span_role>, operation> operations_;
};

}  // namespace troupe::tracing
