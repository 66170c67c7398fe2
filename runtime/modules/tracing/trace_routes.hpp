#pragma once

#include <troupe/http.hpp>

#include <functional>
#include <vector>

#include "runtime/modules/tracing/trace_reports.hpp"

namespace troupe::tracing {

/// Returns the spans of the query's trace if it names one, and else those of its time. It may block.
using span_search = std::function<span_set(const trace_query&)>;
using size_observer = std::function<void(std::size_t bytes)>;

[[nodiscard]] std::vector<http_route> trace_routes(const span_search& search,
                                                   const size_observer& on_answer);

}  // namespace troupe::tracing
