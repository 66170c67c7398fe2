#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/interface.hpp>

namespace troupe::discovery {

/// What the calls of one or more coordinators say about a stage.
struct stage_activity {
  time_point last_answered = time_point::min();
  duration max_cost{0};  // the predicted cost of the most expensive open call
};

/// Lets the coordinators of a node see each other's `stage_activity`. They share the workers, so a
/// stage that answers no call of one coordinator may be busy with those of the others.
///
/// This class is the board of a coordinator that is alone. The runtime derives one for several.
class activity_board : public interface {
 public:
  virtual void publish(stage_id /*stage*/, const stage_activity& /*activity*/) {}
  /// Returns the latest answer and the highest cost that the other coordinators have published.
  [[nodiscard]] virtual stage_activity activity_of_others(stage_id /*stage*/) const { return {}; }
};

}  // namespace troupe::discovery
