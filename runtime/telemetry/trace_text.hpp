#pragma once

#include <string>
#include <vector>

#include "actors/modules/tracing/waterfall.hpp"

namespace troupe::tracing {

/// The waterfall of the spans of one trace, or nothing without spans. It needs the library troupe_core_tracing.
[[nodiscard]] inline std::string text_of_trace(std::vector<span> spans) {
  return spans.empty() ? "" : waterfall_text(assemble(std::move(spans)).front());
}

}  // namespace troupe::tracing
