#pragma once

#include <list>
#include <unordered_map>

#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

namespace troupe::classifier {

/// Follows flows through a live stream that is read in windows of time, so that a flow is named by its beginning,
/// and not once more in each window. When it is full, it forgets the flow that was inactive longest.
class flow_tracker {
 public:
  explicit flow_tracker(std::size_t max_flows = 65'536) : max_flows_(max_flows) {}

  /// Takes a group of one window. Returns a group of those flows whose opening has grown, or that a header has
  /// named, with their whole openings and their packets so far.
  [[nodiscard]] traffic_group_ptr update(const traffic_group& window);

  /// Returns whether a label is news: the flow's first one, or a different one. An empty label means unknown.
  [[nodiscard]] bool record_label(const traffic_group& group, const flow& flow,
                                  const std::string& label);

 private:
  struct tracked_flow {
    std::string key;
    std::string client;
    std::uint64_t packets = 0;
    labelled_flow beginning = {};
    std::optional<std::string> reported_label = {};
  };

  tracked_flow& touch(const traffic_group& group, const flow& flow);

  std::size_t max_flows_;
  std::list<tracked_flow> flows_;  // most recently active first
  std::unordered_map<std::string_view, std::list<tracked_flow>::iterator> by_key_;
};

}  // namespace troupe::classifier
