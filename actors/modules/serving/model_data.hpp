#pragma once

#include <troupe/error.hpp>

#include <string_view>

namespace troupe::serving {

/// Returns `bad_input` with advice if loading this file could run code that it brings: a pickle, a program, or an
/// archive that may hide either. It goes by the bytes, and also by the name.
[[nodiscard]] error check_is_data(std::string_view name, std::string_view bytes);

}  // namespace troupe::serving
