#pragma once

#include "runtime/apps/assessment/report.hpp"

// Reports for programs.

namespace troupe::assessment {

[[nodiscard]] std::string json_text(const group_assessment& report, const control_list& controls);
[[nodiscard]] std::string json_text(const summary& written);
[[nodiscard]] std::string json_text(const full_report& report);
/// SARIF 2.1.0. What was not assessed is a notification, so that it raises no alert and counts as no pass.
[[nodiscard]] std::string sarif_text(const full_report& report);

}  // namespace troupe::assessment
