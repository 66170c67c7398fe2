#pragma once

#include <troupe/discovery/additions.hpp>

#include <functional>
#include <map>
#include <memory>

#include "runtime/apps/discovery/wire/discover_response.hpp"

namespace troupe::detail {

class model_calls;

/// The steps of a command, which calls them itself.
using addition_steps = std::map<addition_kind, addition_step>;

/// A request for a step in a node.
struct addition_job {
  addition_request request;
  std::shared_ptr<const model_calls> versions = {};  // null without the registry
  std::string caller = {};
  // A node waits for the step until then, or until the deadline if that is later.
  time_point last_moment = {};
};

/// An `addition_step` in a node.
struct node_step {
  std::function<void(const addition_job&, addition_callback)> run = {};
  std::function<traffic_group_ptr(traffic_group_ptr)> prepare = {};
};

using node_steps = std::map<addition_kind, node_step>;

/// For the step of another module, whose JSON goes into responses as it is.
[[nodiscard]] node_step checked_step(addition_step step);

/// Returns what a step has made, or else an addition whose member `missing` has the error.
[[nodiscard]] wire::addition addition_or_missing(wire::addition_kind kind,
                                                 result<wire::addition> outcome);

}  // namespace troupe::detail
