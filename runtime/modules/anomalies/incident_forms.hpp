#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/learning.hpp>

#include <nlohmann/json_fwd.hpp>

#include "actors/modules/anomalies/correlator.hpp"

// Incidents as programs, routes and commands get them, whether they come from a node or from a file.

namespace troupe::anomalies {

[[nodiscard]] std::string summary_of(const incident& found, const anomaly& leading);
/// Leaves out what only a node knows: signals, services, labels, changes and the root cause.
[[nodiscard]] node_incident public_form(const incident& found);
/// Its location is the series that leads the incident.
[[nodiscard]] troupe::finding finding_of(const node_incident& found);
[[nodiscard]] nlohmann::json incidents_json(const std::vector<node_incident>& incidents);

}  // namespace troupe::anomalies
