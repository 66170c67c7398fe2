#pragma once

#include <troupe/group.hpp>
#include <troupe/options.hpp>

#include <vector>

namespace troupe::detail {

/// Throws std::invalid_argument if an option is set that would have no effect on this service. `settings` are the keys
/// of the configuration. One that switches a feature off leaves the options of that feature alone.
void require_applicable_options(const service_definition& definition,
                                const std::vector<service_setting>& settings);

}  // namespace troupe::detail
