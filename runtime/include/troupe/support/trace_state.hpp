#pragma once

#include <troupe/ids.hpp>

#include <optional>
#include <string>
#include <string_view>

// The headers of W3C Trace Context, and the probability that OpenTelemetry keeps in `tracestate` as "ot=th:".

namespace troupe::tracing {

[[nodiscard]] std::string traceparent_of(const trace_id& trace);

/// Returns the trace of a `traceparent` header, or an empty id if the header is invalid.
[[nodiscard]] trace_id trace_in(std::string_view header);

/// Returns the members of a `tracestate` header that fit into `max_trace_state_bytes`, or nothing if one is
/// invalid or there are more than 32.
[[nodiscard]] std::string clean_state(std::string_view header);

[[nodiscard]] std::optional<float> probability_in(std::string_view state);

/// The state with the probability of a sampled trace, and without any for others.
[[nodiscard]] std::string outgoing_state(std::string_view state, const trace_position& position);

}  // namespace troupe::tracing
