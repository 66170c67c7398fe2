#pragma once

#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Looks after the store for the keys of all services: it has missing indexes built, and the rows of vacant keys
/// deleted. One member does the latter, and none while a member runs whose leases would begin at 1 again.
class key_janitor {
 public:
  static constexpr duration sweep_period = std::chrono::minutes(1);

  explicit key_janitor(cluster_parts parts) : parts_(parts) {}

  /// For a node that has stored keys.
  void tick();
  /// Whether a member with stored keys knows no backlogs. One that has just gone counts, since a rollback may bring it back.
  [[nodiscard]] bool has_older_member();

 private:
  [[nodiscard]] bool has_member_without(bool (wire::Offer::*ability)() const) const;
  void build_indexes(bool keeps_value_indexes);
  void sweep();

  cluster_parts parts_;
  time_point next_run_;                    // `time_point::max()` during one
  std::optional<bool> has_value_indexes_;  // on purpose; `nullopt` until it has built indexes
  std::uint32_t failed_builds_ = 0;
  std::string cursor_;
  std::optional<std::uint64_t> members_version_;  // for which the next is known
  bool has_older_member_ = false;
};

}  // namespace troupe::cluster
