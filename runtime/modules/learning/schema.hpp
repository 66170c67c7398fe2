#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/personal_data.hpp>

namespace troupe::learning {

[[nodiscard]] std::vector<migration> migrations();
/// One for each table. A table stands behind those that it refers to.
[[nodiscard]] std::vector<data_declaration> table_declarations();

}  // namespace troupe::learning
