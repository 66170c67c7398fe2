#pragma once

#include <span>
#include <string>

#include <troupe/discovery/capture.hpp>
#include "runtime/modules/discovery/cli/commands.hpp"

// What `troupe checksum`, `locate` and `compare` share. Each answers one question about one group.
// These functions throw their errors.

namespace troupe::cli {

struct question_request {
  invocation& call;
  log_options log = log_options_of(call);
  bool thorough_checksum_search = false;
  bool has_doubtful_input = false;  // set by `read_group`
};

/// Adds such a command. An answer from an input that may be misread is no plain success.
command& add_question(command_table& program, const std::string& name,
                      const std::string& description, const std::string& examples,
                      const parameter_list& parameters,
                      exit_code (*answer)(question_request&, console&));
[[nodiscard]] parameter save_hints_option();

/// Reads one group of a capture. What is left out, changed or doubtful is said on the error stream.
[[nodiscard]] traffic_group_ptr read_group(const std::string& path, const std::string& name,
                                           question_request& request, console& io);

/// Infers the format that `troupe discover` would show, unless a thorough search finds a checksum.
[[nodiscard]] format infer_for_question(const traffic_group& group, const question_request& request,
                                        console& io);

/// Saves the hints if that was asked for, and in a text report says how to use them.
void offer_hints(std::span<const field_hint> hints, const question_request& request,
                 const std::string& capture, const traffic_group& group, console& io);

[[nodiscard]] nlohmann::ordered_json hint_json(const field_hint& hint);

}  // namespace troupe::cli
