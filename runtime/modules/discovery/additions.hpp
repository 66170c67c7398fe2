#pragma once

#include <troupe/interface.hpp>

#include <functional>
#include <map>
#include <memory>

#include "runtime/modules/discovery/wire/discover_response.hpp"

// Steps after the pipeline, which add a member to the result of a group. What they make is not cached.

namespace troupe {
struct finding;
}  // namespace troupe

namespace troupe::detail {

class model_calls;

struct addition_request {
  traffic_group_ptr original;  // as it was before `prepare`
  wire::group_result group;    // It has a result, and the additions of earlier steps.
  time_point deadline;
  std::uint64_t seed = 0;
  std::shared_ptr<const model_calls> versions = {};  // null without the registry
  std::function<void(finding)> report = {};          // empty unless findings are kept
  std::string caller = {};
  // A node waits for the step until then, or until the deadline if that is later.
  time_point last_moment = {};
};

using addition_callback = std::function<void(result<wire::addition>)>;

/// Both functions are called on several threads at once.
struct addition_step {
  /// Calls back exactly once, on any thread and by the deadline. In a node it runs on a worker of an
  /// `addition_service`, so it may compute, but must not wait. The request is valid until it returns.
  std::function<void(const addition_request&, addition_callback)> run = {};
  /// Returns the traffic that discovery and all outputs get instead. It may be empty.
  std::function<traffic_group_ptr(traffic_group_ptr)> prepare = {};
};

using addition_steps = std::map<wire::addition_kind, addition_step>;

/// What the module "discovery" offers to other modules: `node.find<addition_hook>()`.
class addition_hook : public interface {
 public:
  /// Call it in the constructor of a module, or in its `add_services`.
  virtual void set_addition(wire::addition_kind kind, addition_step step) = 0;
};

/// Returns what a step has made, or else an addition whose member `missing` has the error.
[[nodiscard]] wire::addition addition_or_missing(wire::addition_kind kind,
                                                 result<wire::addition> outcome);

}  // namespace troupe::detail
