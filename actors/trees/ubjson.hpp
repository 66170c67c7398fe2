#pragma once

#include <nlohmann/json.hpp>

#include <string_view>

namespace troupe::trees {

/// Whether the bytes begin as an object of Universal Binary JSON does, and no text of JSON.
[[nodiscard]] bool is_ubjson(std::string_view bytes);

/// Reads a document within the limits of JSON, and with no more values than bytes. Throws
/// std::invalid_argument.
[[nodiscard]] nlohmann::json read_ubjson(std::string_view bytes);

}  // namespace troupe::trees
