#pragma once

#include "actors/apps/assessment/byte_run.hpp"
#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// A secret or a personal datum that can be read in the traffic.
struct exposure {
  std::string_view field;  // a constant text, such as "password of MQTT CONNECT"
  std::string_view value;  // a view into the run; never for a report
  severity level = severity::high;
};

using exposure_visitor = std::function<void(const exposure&)>;

/// Finds secrets by the syntax around them, on any port. `peer` is the other side of the flow, or null.
void find_secrets(const byte_run& run, const byte_run* peer, const exposure_visitor& visit);

/// Finds mail addresses, card numbers and positions that are written as text.
void find_personal_data(std::string_view bytes, const exposure_visitor& visit);

}  // namespace troupe::assessment
