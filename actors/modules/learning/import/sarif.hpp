#pragma once

#include "actors/modules/learning/import/json_record.hpp"

namespace troupe::learning {

/// Visits the results of all runs of a log in SARIF 2.1.
void read_sarif(const json_record& log, const record_visitor& visit);

}  // namespace troupe::learning
