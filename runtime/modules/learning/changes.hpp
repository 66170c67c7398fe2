#pragma once

#include "runtime/modules/learning/workspace.hpp"

// What people change. Each is one transaction, which also keeps the tallies right.

namespace troupe::learning {

/// See `learning_handle`. Retracting what is not there does nothing, and returns false. `author` is
/// who does it in the name of the user; empty stands for that user. It is audited if the verdict of
/// anybody but the author is replaced, taken back or contradicted.
[[nodiscard]] error store_feedback(const workspace& team, finding_feedback feedback,
                                   std::string author = {});
[[nodiscard]] result<bool> remove_feedback(const workspace& team, std::int64_t id, std::string user,
                                           std::string author = {});

/// Deletes a finding, or a whole project if `id` is 0, unless a legal hold is in force.
[[nodiscard]] error delete_findings(const workspace& team, const std::string& project,
                                    std::int64_t id, const std::string& user);

/// Computes all tallies and counts of a project anew from its findings and feedback, beside other
/// writers. Returns how many were wrong, and records that as a failed check. Tallies that an erasure has
/// dropped are not wrong.
[[nodiscard]] result<std::size_t> recompute_project(const workspace& team,
                                                    const std::string& project);

}  // namespace troupe::learning
