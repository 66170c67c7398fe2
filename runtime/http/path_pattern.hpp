#pragma once

#include <troupe/http.hpp>

#include <optional>
#include <string_view>

// A pattern is the path of a route. A part such as {id} stands for any one part that is not empty.

namespace troupe::http {

[[nodiscard]] bool is_path_pattern(std::string_view pattern);

/// A declared parameter with a name such as "{id}" describes that part of the path, and is none of the query.
[[nodiscard]] inline bool describes_path(const http_parameter& parameter) {
  return parameter.name.starts_with('{') && parameter.name.ends_with('}');
}

/// Returns the parameters with their decoded values, or `nullopt` if the path does not match. Each
/// pattern matches itself.
[[nodiscard]] std::optional<http_fields> match_path(std::string_view pattern,
                                                    std::string_view path);

}  // namespace troupe::http
