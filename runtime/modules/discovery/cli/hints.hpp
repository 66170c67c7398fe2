#pragma once

#include <span>
#include <string>
#include <utility>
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

/// Finds the hints that fit no traffic group. A hint is usually meant for one group of several.
class hint_usage {
 public:
  explicit hint_usage(std::vector<field_hint> hints) : unused_(std::move(hints)) {}

  /// Notes the hints from which the format of a group has a field.
  void add(const format& inferred);

  /// Returns a text for the user about each hint that no format has used. Without formats there are none.
  [[nodiscard]] std::vector<std::string> errors() const;

 private:
  std::vector<field_hint> unused_;
  bool has_format_ = false;
  bool has_binary_format_ = false;
};

}  // namespace troupe::cli
