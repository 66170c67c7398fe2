#pragma once

#include <troupe/simulation.hpp>

#include <nlohmann/json.hpp>

namespace troupe::chaos {

/// Returns the body. Throws std::runtime_error unless the status is 200.
[[nodiscard]] std::string body_of(scenario_clients& clients, const std::string& node,
                                  const http_request& sent);
/// What has become of each rule's alerts, such as " firing sent resolved sent".
[[nodiscard]] std::map<std::string, std::string> alert_courses(scenario_clients& clients,
                                                               const std::string& node);

/// The visitors and operators of an `office_module`, and the invariants that hold whatever fails. A day takes two
/// minutes. It has an erasure, a canary of the bad version, and an outage from its 20th second to its 50th. The
/// first day also has a canary of the good version.
void add_office_days(scenario_clients& clients, const workload_plan& plan);

}  // namespace troupe::chaos
