#pragma once

#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

namespace troupe::cli {

/// Reads a text file of at most 4 MiB. The error names it.
[[nodiscard]] result<std::string> read_small_file(const std::string& path);

struct loaded_hints {
  std::vector<field_hint> fields = {};
  signals::stated_signals signals = {};
};

/// Parses the lines of `file`, unless it is empty, and then `texts`. Lines may be empty or begin with #.
/// The file may also be a DBC file.
[[nodiscard]] result<loaded_hints> load_hints(const std::vector<std::string>& texts,
                                              const std::string& file);

/// Appends hints to a file that `load_hints` reads.
[[nodiscard]] error save_hints(std::span<const std::string> hints, const std::string& file);

/// Finds the hints that fit no traffic group. A hint is usually meant for one group of several.
class hint_usage {
 public:
  hint_usage(std::vector<field_hint> hints, signals::stated_signals stated)
      : unused_(std::move(hints)), stated_(std::move(stated)) {}

  /// Notes the hints from which the format of a group has a field.
  void add(const format& inferred);

  /// Notes the stated signals that fit a group, and those of its own that do not.
  void add(const traffic_group& group);

  /// Returns a text for the user about each hint that no format has used. Without formats there are none.
  [[nodiscard]] std::vector<std::string> errors() const;

 private:
  [[nodiscard]] std::vector<std::string> signal_errors() const;

  std::vector<field_hint> unused_;
  signals::stated_signals stated_;
  std::set<std::string> seen_groups_;  // keys of `stated_`
  std::set<std::string> used_names_;   // of signals
  std::set<std::string> left_out_;
  bool has_group_ = false;
  bool has_format_ = false;
  bool has_binary_format_ = false;
};

}  // namespace troupe::cli
