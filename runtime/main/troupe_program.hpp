#pragma once

#include <troupe/program.hpp>

namespace troupe::app {

/// The program `troupe`, with the only list of its modules.
[[nodiscard]] program troupe_program();

}  // namespace troupe::app
