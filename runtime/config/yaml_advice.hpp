#pragma once

#include <string_view>

#include <troupe/tables/saved_text.hpp>

namespace troupe {

/// Returns what to add to an error of YAML in `line`, which counts from 1, if that line or the one before
/// it has a cause that is hard to see. Otherwise it returns an empty text.
[[nodiscard]] inline std::string_view yaml_advice(std::string_view text, std::size_t line) {
  for (std::size_t number = 1; number <= line; ++number) {
    const std::string_view row = tables::take_line(text);
    if (number + 1 < line) continue;
    if (row.starts_with("```")) return "; remove the code fence";
    if (row.substr(0, row.find_first_not_of(" \t")).find('\t') != row.npos)
      return "; indent with spaces, not with tabs";
    if (row.find("\xc2\xa0") != row.npos) return "; replace the no-break spaces by plain ones";
  }
  return {};
}

}  // namespace troupe
