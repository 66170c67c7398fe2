#pragma once

#include <troupe/personal_data.hpp>

namespace troupe::rollouts {

/// Where rollouts and gates keep personal data, and how they are erased.
[[nodiscard]] std::vector<data_declaration> data_declarations();

}  // namespace troupe::rollouts
