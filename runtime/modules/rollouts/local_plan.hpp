#pragma once

#include <troupe/module.hpp>

#include "actors/modules/rollouts/judge.hpp"

// Where one node cannot follow the stored plan of a service, or must not.

namespace troupe::rollouts {

/// A rollback that an operator has ordered for this node alone. It needs no store.
struct local_rollback {
  /// Fails like `roll_back`.
  [[nodiscard]] static result<local_rollback> of(plan stored);

  /// It ends when the stored plan has left the same versions.
  [[nodiscard]] bool is_needed(const plan& stored) const;
  /// For a node that was down, and has not seen the plans in between: a later activation is a new attempt.
  [[nodiscard]] bool concerns(const plan& stored) const;
  [[nodiscard]] bool rejects(const rollout& latest) const;
  [[nodiscard]] plan apply(plan stored) const;
  [[nodiscard]] std::string text(const std::string& service, bool is_durable) const;
  [[nodiscard]] bool has_left(const std::string& other) const;
  /// "done" once `serving` is none of the versions that it leaves. Until then "loading" or "failed".
  [[nodiscard]] std::string_view progress(const std::string& serving,
                                          const service_report& own) const;

  std::string version;
  std::vector<std::string> left;
  // These two are of the plan at the time of the command.
  std::uint64_t rollout_id = 0;
  store_time primary_since{0};
};

/// Whether each other member that runs the service has reported its versions.
[[nodiscard]] bool have_members_reported(const cluster_view& cluster, const node_reports& others,
                                         const std::string& service);

}  // namespace troupe::rollouts
