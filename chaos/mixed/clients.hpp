#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos::mixed {

/// The application with its clients, which report to the ledger what has become of each request and item.
[[nodiscard]] workload_definition application_with_clients();

}  // namespace troupe::chaos::mixed
