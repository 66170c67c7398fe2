#pragma once

#include "actors/apps/explanation/flow_case.hpp"

namespace troupe::explanation {

/// Does for a classifier that is a network what `explain_ensemble` does.
[[nodiscard]] std::string explain_network(const flow_case& flow, decision& out);

}  // namespace troupe::explanation
