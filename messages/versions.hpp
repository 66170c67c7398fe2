#pragma once

#include <algorithm>
#include <cctype>
#include <string_view>

// The names of the versions of services and models.

namespace troupe {

inline constexpr std::string_view default_version = "1.0";
inline constexpr std::string_view best_version = "best";  // asks the node to choose
inline constexpr std::string_view configured_version =
    "configured";  // a model of the keys models.*

inline constexpr const char* plain_name_rule =
    "use 1 to 64 letters, digits and ._+-, with a letter or a digit first and without '..'";

/// Whether a text is safe in paths, headers and labels.
[[nodiscard]] inline bool is_plain_file_name(std::string_view text) {
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '.' || letter == '_' || letter == '+' ||
           letter == '-';
  };
  return !text.empty() && text.size() <= 64 && std::ranges::all_of(text, is_allowed) &&
         std::isalnum(static_cast<unsigned char>(text.front())) != 0 &&
         text.find("..") == std::string_view::npos;
}

[[nodiscard]] inline bool is_version_name(std::string_view text) {
  return is_plain_file_name(text) && text != best_version;
}

}  // namespace troupe
