#pragma once

#include <troupe/command.hpp>

namespace troupe::app {

/// `troupe demo`. It becomes the program troupe-demo beside this one, because no node of the product has code for faults.
[[nodiscard]] command demo_command();

}  // namespace troupe::app
