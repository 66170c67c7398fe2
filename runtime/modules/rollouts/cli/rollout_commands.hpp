#pragma once

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {

void add_gate_command(command_table& program);
/// Makes an option of each parameter of a route.
[[nodiscard]] parameter_list options_of(const std::vector<http_parameter>& parameters);

/// Gives an order such as "activate" with these parameters, waits until its version is loaded, and prints the
/// state of the service.
[[nodiscard]] exit_code order_rollout(invocation& call, const std::string& order,
                                      const http_fields& parameters, console& io);

// These print responses of the node.
void print_rollouts(const nlohmann::json& overview, console& io);
void print_examples(const nlohmann::json& response, console& io);
void print_history(const nlohmann::json& response, console& io);
/// One line about the latest rollout of a service.
[[nodiscard]] std::string headline_of(const nlohmann::json& rollout);

}  // namespace troupe::cli
