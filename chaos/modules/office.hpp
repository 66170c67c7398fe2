#pragma once

#include <troupe/module_definition.hpp>

namespace troupe::chaos {

/// An application that gives the modules of `troupe node` work, through POST requests below /v1/office.
///
/// - `price` responds with the number of the version of the service "pricing". 2.0 fails 30 % of its calls.
/// - `model` puts the version 3.0 into the registry.
/// - `visit` keeps its parameter `address` in memory and as a finding. Status 200 says that the finding is durable.
/// - `door` makes the alert "outage" hold while its parameter `closed` is 1.
/// - The job "invoices" writes a row every five seconds.
///
/// GET /v1/office returns what the node knows of all this.
[[nodiscard]] module_definition office_module();

}  // namespace troupe::chaos
