#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>

#include <troupe/discovery/capture.hpp>
#include "runtime/modules/discovery/cli/commands.hpp"

// What `troupe checksum`, `locate` and `compare` share. Each answers one question about one group.

namespace troupe::cli {

inline constexpr const char* question_exit_codes =
    "Exit codes: 0 found, 1 nothing found or a warning, 2 usage, 3 the input cannot be used.";

struct question_request {
  std::string group;  // empty means the one with the most messages
  std::string format = "text";
  std::string hints_file;  // to which the answers are appended
  settings_request settings;
  bool thorough_checksum_search = false;
  log_options log;
  bool has_doubtful_input = false;  // set by `read_group`

  /// An answer from an input that may be misread is no plain success.
  [[nodiscard]] exit_code with_doubts(exit_code code) const {
    return code == exit_code::done && has_doubtful_input ? exit_code::some_rejected : code;
  }
};

void add_question_options(CLI::App& command, question_request& request, bool gives_hints);

/// Reads one group of a capture. What is left out, changed or doubtful is said on the error stream.
[[nodiscard]] result<traffic_group_ptr> read_group(const std::string& path, const std::string& name,
                                                   question_request& request, console& io);

/// Infers the format that `troupe discover` would show, unless a thorough search finds a checksum.
[[nodiscard]] result<format> infer_for_question(const traffic_group& group,
                                                const question_request& request, const console& io);

/// Prints the error and returns its exit code.
[[nodiscard]] exit_code reject_question(console& io, const error& reason);

/// Saves the hints if that was asked for, and in a text report says how to use them.
[[nodiscard]] error offer_hints(std::span<const field_hint> hints, const question_request& request,
                                const std::string& capture, const traffic_group& group,
                                console& io);

[[nodiscard]] nlohmann::ordered_json hint_json(const field_hint& hint);

}  // namespace troupe::cli
