#pragma once

#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/result.hpp>

namespace troupe::cli {

/// Reads a text file of at most 4 MiB. The error names it.
[[nodiscard]] result<std::string> read_small_file(const std::string& path);

/// Parses the lines of `file`, unless it is empty, and then `texts`. Lines may be empty or begin with #.
[[nodiscard]] result<std::vector<field_hint>> load_hints(const std::vector<std::string>& texts,
                                                         const std::string& file);

/// Appends hints to a file that `load_hints` reads.
[[nodiscard]] error save_hints(std::span<const field_hint> hints, const std::string& file);

/// Whether the format has a field that comes from the hint.
[[nodiscard]] bool is_applied(const field_hint& hint, const format& inferred);

}  // namespace troupe::cli
