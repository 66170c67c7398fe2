#pragma once

#include <troupe/module.hpp>

#include <optional>
#include <string>

#include "actors/modules/rollouts/plan.hpp"

// What speaks against a rollout on this node, apart from the outcomes of its calls.

namespace troupe::rollouts {

/// Returns `bad_input` if the node lacks an objective or a rule of these options, or if one is in trouble already.
[[nodiscard]] error check_bindings(const module_context& node, const rollout_options& options);

// These return an empty text if they have no objection.

[[nodiscard]] std::string troubled_binding(const module_context& node,
                                           const rollout_options& options);
/// A rollout that began after this start of the node is a new attempt.
[[nodiscard]] std::string crash_by(const std::string& service, const rollout& running,
                                   const std::optional<process_crash>& crash,
                                   store_time node_start);

}  // namespace troupe::rollouts
