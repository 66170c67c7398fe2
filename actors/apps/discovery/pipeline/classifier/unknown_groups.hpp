#pragma once

#include <string>

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

namespace troupe::classifier {

/// Flows without a name that probably speak one protocol. Its first flow stands for all.
struct unknown_group {
  std::uint64_t number = 0;  // from 1
  std::uint64_t flows = 0;
  transport l4 = transport::none;
  std::string service;                          // the name of the traffic group
  std::array<std::string, 2> first_bytes = {};  // of each direction
};

/// Groups flows by how they begin, in one pass (the leader algorithm; Hartigan, "Clustering Algorithms", 1975).
/// It keeps 256 groups. Beyond that, a new group replaces the smallest one.
class unknown_groups {
 public:
  /// Returns the number of the flow's group.
  std::uint64_t add(const flow_opening& opening, const std::string& service);

  [[nodiscard]] std::vector<unknown_group> largest_first() const;

 private:
  std::vector<unknown_group> groups_;
  std::uint64_t last_number_ = 0;
};

}  // namespace troupe::classifier
