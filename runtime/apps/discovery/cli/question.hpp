#pragma once

#include <functional>
#include <span>
#include <string>

#include <troupe/discovery/capture.hpp>
#include "actors/apps/discovery/pipeline/questions/value_series.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

// What `troupe checksum`, `locate` and `compare` share. Each answers one question.
// These functions throw their errors.

namespace troupe::cli {

struct question_request {
  invocation& call;
  log_options log = log_options_of(call);
  bool thorough_checksum_search = false;
  bool has_doubtful_input = false;  // set by `read_all_groups`
};

/// Adds such a command. An answer from an input that may be misread is no plain success.
command& add_question(command_table& program, const std::string& name,
                      const std::string& description, const std::string& examples,
                      const parameter_list& parameters,
                      exit_code (*answer)(question_request&, console&),
                      const std::string& default_groups = "the largest that is no carrier");
[[nodiscard]] parameter save_hints_option();

/// Reads the named group of a capture, or else all but the background and ciphertext, the default group first.
/// What is left out, changed or doubtful is said on the error stream.
[[nodiscard]] std::vector<traffic_group_ptr> read_all_groups(const std::string& path,
                                                             const std::string& name,
                                                             question_request& request,
                                                             console& io);

/// Loads the model once. The function infers the format that `troupe discover` would show, unless a thorough
/// search finds a checksum.
[[nodiscard]] std::function<format(const traffic_group&)> inference_for(
    const question_request& request, console& io);

/// Saves the hints if that was asked for, and in a text report says how to use them.
void offer_hints(std::span<const field_hint> hints, const question_request& request,
                 const std::string& capture, const traffic_group& group, console& io);

/// The same for the texts of hints. `group` is the name for --group, or empty.
void offer_hint_texts(std::span<const std::string> hints, const question_request& request,
                      const std::string& capture, const std::string& group, console& io);

/// Returns the members that an answer has in JSON. `path` and `encoding` are empty outside of an encoding.
[[nodiscard]] nlohmann::ordered_json hint_json(const field_hint& hint,
                                               const questions::value_path& path);

/// Returns the path of a value, or else the position of its bytes.
[[nodiscard]] std::string position_text(const field_hint& hint, const questions::value_path& path);

}  // namespace troupe::cli
