#pragma once

#include <troupe/module.hpp>

#include "actors/rollouts/judge.hpp"

// Where one node cannot follow the stored plan of a service, or must not.

namespace troupe::rollouts {

/// A rollback that an operator has ordered for this node alone. It needs no store.
class local_rollback {
 public:
  /// Fails like `roll_back`.
  [[nodiscard]] static result<local_rollback> of(plan stored);

  /// It ends when the stored plan has left the same versions.
  [[nodiscard]] bool is_needed(const plan& stored) const;
  [[nodiscard]] bool rejects(const rollout& latest) const;
  [[nodiscard]] plan apply(plan stored) const;
  [[nodiscard]] std::string text(const std::string& service) const;
  [[nodiscard]] bool has_left(const std::string& version) const;
  /// "done" once `serving` is none of the versions that it leaves. Until then "loading" or "failed".
  [[nodiscard]] std::string_view progress(const std::string& serving,
                                          const service_report& own) const;

 private:
  std::string version_;
  std::vector<std::string> left_;
};

/// Whether each other member that runs the service has reported its versions.
[[nodiscard]] bool have_members_reported(const cluster_view& cluster, const node_reports& others,
                                         const std::string& service);

}  // namespace troupe::rollouts
