#pragma once

// Only paths.cpp is compiled with absolute paths, so that checkouts share all other objects in ccache.

#include <string>
#include <string_view>

namespace troupe {

/// The absolute path of a file in the checkout, or of the checkout itself.
[[nodiscard]] std::string source_path(std::string_view relative = "");

/// The absolute path of a file in the build folder, or of that folder itself.
[[nodiscard]] std::string binary_path(std::string_view relative = "");

}  // namespace troupe
