#pragma once

#include <troupe/discovery/additions.hpp>
#include <troupe/discovery/findings.hpp>

namespace troupe::detail {

/// Reports the servers of a group that speak an unknown protocol, and the violations of its format. No text
/// is taken from the payload, and examples are masked as for an assessment. If discovery has read traffic that
/// `was_masked`, its violations may be those of the mask, and are left out.
void report_findings(const traffic_group& group, const findings& found, bool was_masked,
                     const finding_reporter& report);

}  // namespace troupe::detail
