#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/modules/tracing/otlp.hpp"

// Reads saved traces as a stream, and knows their form by their content. docs/guides/tracing.md lists the forms.

namespace troupe::tracing {

struct trace_file {
  span_set content = {};                   // It has at least one span.
  std::vector<std::string> warnings = {};  // about what is missing in it
};

/// "-" is the standard input. Errors and warnings begin with the path. For `detailed`, see `span_builder`.
[[nodiscard]] result<trace_file> read_trace_file(const std::string& path,
                                                 std::optional<trace_id> detailed = {});
[[nodiscard]] result<trace_file> read_trace_bytes(std::string_view bytes,
                                                  std::optional<trace_id> detailed = {});

}  // namespace troupe::tracing
