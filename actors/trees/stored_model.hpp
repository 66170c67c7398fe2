#pragma once

#include <string>
#include <string_view>

namespace troupe::trees {

/// Returns the bytes of a version in the registry as `ensemble::read` takes them. Releases up to 0.7.0 also stored
/// models in UTF-16, UTF-32 and Windows-1252, which nobody can convert there.
[[nodiscard]] std::string migrate_stored_model(std::string_view bytes);

}  // namespace troupe::trees
