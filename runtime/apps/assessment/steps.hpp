#pragma once

#include <troupe/discovery/additions.hpp>

#include "runtime/apps/assessment/report.hpp"

// The members `assessment` and `summary` of discovery's result. With either, discovery gets traffic whose
// secrets are overwritten, so that its own output cannot show them. `text_of` is empty where only JSON is needed.

namespace troupe::assessment {

[[nodiscard]] addition_step assessment_step(
    const control_list& controls,
    const std::function<std::string(const assessed_group&)>& text_of = {});
[[nodiscard]] addition_step summary_step(
    const summary_writer& writer, const std::function<std::string(const summary&)>& text_of = {});

/// Reports each point as a finding, unless `report` is empty.
void report_points(const traffic_group& group, const group_assessment& assessed,
                   const finding_reporter& report);

}  // namespace troupe::assessment
