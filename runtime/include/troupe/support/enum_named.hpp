#pragma once

#include <optional>
#include <string_view>

namespace troupe {

/// Returns the value whose `to_string` is `name`, or `nullopt` if there is none.
///
///     enum_named(text, std::array{quality_mode::fast, quality_mode::accurate})
template <class Values>
[[nodiscard]] constexpr auto enum_named(std::string_view name, const Values& values) noexcept
    -> std::optional<typename Values::value_type> {
  for (const auto value : values) {
    if (to_string(value) == name) return value;
  }
  return std::nullopt;
}

}  // namespace troupe
