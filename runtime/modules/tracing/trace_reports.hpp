#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <nlohmann/json_fwd.hpp>

#include <optional>
#include <string>

#include "actors/modules/tracing/trace_index.hpp"
#include "runtime/modules/tracing/otlp.hpp"

// The answers of the routes below /v1/traces. The commands make the same from a file.

namespace troupe::tracing {

enum class report_kind : std::uint8_t { list, show, latency, cause, map };

/// The parameters of a route.
struct trace_query {
  std::optional<duration> last = {};
  trace_id trace = {};
  std::string service = {};  // only traces that reach it
  bool only_failed = false;
  duration slower_than{0};
  std::size_t limit = 20;                     // of a list
  bool is_local = false;                      // Other members of a cluster are not asked.
  bool wants_events = false;                  // and the baseline
  failure_texts texts = failure_texts::omit;  // No parameter sets it, only the role of the caller.
};

[[nodiscard]] result<trace_query> parse_query(const http_fields& parameters);

/// The root cause of the query's trace, or else of all. It uses up the baseline of `rest`, whose spans `traces` has taken.
[[nodiscard]] root_cause explain_traces(const trace_index& traces, span_set& rest,
                                        const trace_query& query);

/// Returns `bad_input` if the query names a trace that is not among the spans.
[[nodiscard]] result<nlohmann::json> make_report(report_kind kind, const trace_query& query,
                                                 span_set spans);

}  // namespace troupe::tracing
