#pragma once

#include <string>

#include "actors/modules/tracing/trace_tree.hpp"

namespace troupe::tracing {

inline constexpr std::size_t max_shown_spans = 2000;

/// Three digits and a unit: "12.3 ms".
[[nodiscard]] std::string time_text(duration time);
/// A count that may be an estimate, without a fraction: "1,204".
[[nodiscard]] std::string count_text(double count);

/// What a row calls a span: "stock", "attempt 2", "hedge" or "to node-2".
[[nodiscard]] std::string title_of(const tree_span& shown);
/// Its error, its events, its time in the queue and, where they change, its node and version.
[[nodiscard]] std::string notes_of(const trace_tree& tree, std::size_t index);

/// One line for each span, in ASCII apart from the names.
[[nodiscard]] std::string waterfall_text(const trace_tree& tree);

}  // namespace troupe::tracing
