#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>
#include <troupe/rollouts.hpp>

#include <string>
#include <vector>

// The options of a rollout as texts. Each is a parameter of the route, and an option of the command.

namespace troupe::rollouts {

[[nodiscard]] std::vector<http_parameter> start_parameters();

/// Reads the values; their ranges are for `start` to check. The error names the parameter.
[[nodiscard]] result<rollout_options> options_in(const http_request& request);

/// Those of them that a gate takes to open in steps.
[[nodiscard]] std::vector<http_parameter> opening_parameters();
/// The order `share`, without its tenants.
[[nodiscard]] result<gate_order> share_order_in(const http_request& request);

[[nodiscard]] std::vector<std::string> split_at(std::string_view text, char separator);
/// Takes "25" and "25%".
[[nodiscard]] std::optional<double> parse_percent(std::string_view text);

}  // namespace troupe::rollouts
