#pragma once

#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Looks after the store for the keys of all services: it has missing indexes built, and the rows of vacant keys
/// deleted. One member does the latter.
class key_janitor {
 public:
  static constexpr duration sweep_period = std::chrono::minutes(1);

  explicit key_janitor(cluster_parts parts) : parts_(parts) {}

  /// For a node that has stored keys.
  void tick();

 private:
  void build_indexes();
  void sweep();

  cluster_parts parts_;
  time_point next_run_;  // `time_point::max()` during one
  bool has_indexes_ = false;
  std::uint32_t failed_builds_ = 0;
  std::string cursor_;
};

}  // namespace troupe::cluster
