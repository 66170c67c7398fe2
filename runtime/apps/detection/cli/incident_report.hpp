// Incidents as text for a terminal.
#pragma once

#include "actors/apps/detection/pipeline.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::detection {

[[nodiscard]] std::string long_span(traffic_time span);
/// For example "source_failed_ports 40, limit 24".
[[nodiscard]] std::string measurement_text(const measurement& each);

/// Returns a line for each incident, with a bar from its first to its last evidence.
[[nodiscard]] std::string time_line_text(std::span<const incident> alerts,
                                         const pipeline_counts& counts, const cli::style& style);
[[nodiscard]] std::string incident_text(const incident& alert, const cli::style& style,
                                        bool explains = false);
/// Says how many records each engine suspected, and on how many it abstained.
[[nodiscard]] std::string engines_text(const pipeline_counts& counts, const cli::style& style);

}  // namespace troupe::detection
