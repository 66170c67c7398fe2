#pragma once

#include "actors/modules/learning/patterns.hpp"
#include "runtime/modules/learning/learning_health.hpp"

// The JSON of routes and commands.

namespace troupe::learning {

[[nodiscard]] std::string json_text(const shown_finding& shown);
[[nodiscard]] std::string json_text(const finding_page& page, const std::string& project);
[[nodiscard]] std::string json_text(const finding_details& details);
[[nodiscard]] std::string feedback_json_text(const finding_details& details);
[[nodiscard]] std::string json_text(const finding_feedback& feedback, std::string_view action);
[[nodiscard]] std::string json_text(const std::vector<project_row>& projects,
                                    const learning_settings& settings);
[[nodiscard]] std::string json_text(const insights& figures);
[[nodiscard]] std::string json_text(const learning_health& report);
/// Leaves out the figures and jobs, which are those of all projects.
[[nodiscard]] std::string states_json_text(const learning_health& report);
/// The maps are by project.
[[nodiscard]] std::string json_text(const knowledge& learned,
                                    const std::map<std::string, threshold_table>& thresholds);
[[nodiscard]] std::string json_text(const std::map<std::string, std::vector<pattern>>& patterns);

/// Such as 2025-03-01T12:00:00Z.
[[nodiscard]] std::string utc_text(unix_seconds time);

}  // namespace troupe::learning
