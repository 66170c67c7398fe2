#include "tests/support/paths.hpp"

namespace troupe {

std::string source_path(std::string_view relative) {
  return relative.empty() ? TROUPE_SOURCE_DIR : TROUPE_SOURCE_DIR "/" + std::string(relative);
}

std::string binary_path(std::string_view relative) {
  return relative.empty() ? TROUPE_BINARY_DIR : TROUPE_BINARY_DIR "/" + std::string(relative);
}

}  // namespace troupe
