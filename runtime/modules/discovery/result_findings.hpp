#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/http.hpp>
#include <troupe/learning.hpp>

#include <functional>

namespace troupe::detail {

/// It is empty while findings are not kept.
using finding_reporter = std::function<void(finding)>;

/// For the program's own calls. `learning` may be null, also in the next two.
[[nodiscard]] finding_reporter reporter_for(learning_handle* learning);
/// Returns the response to a request whose findings cannot be kept where it asks for that.
[[nodiscard]] std::optional<http_response> project_rejection(const learning_handle* learning,
                                                             const http_request& request);
/// For a request without such a rejection.
[[nodiscard]] finding_reporter reporter_for(learning_handle* learning, const http_request& request);

/// Returns a finding with the location, port and time of a group. It has the server as its target if the group
/// has only one.
[[nodiscard]] finding finding_in(const traffic_group& group, std::string origin, std::string rule);

/// Reports the servers of a group that speak an unknown protocol, and the violations of its format. No text
/// is taken from the payload, and examples are masked as for an assessment. If discovery has read traffic that
/// `was_masked`, its violations may be those of the mask, and are left out.
void report_findings(const traffic_group& group, const findings& found, bool was_masked,
                     const finding_reporter& report);

}  // namespace troupe::detail
