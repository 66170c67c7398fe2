#pragma once

#include <troupe/node.hpp>
#include <troupe/rng.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "chaos/engine/simulator/simulation.hpp"

namespace troupe::chaos {

/// A `troupe::node` in virtual time, with all that an operator can do to it. The nodes of
/// `troupe::simulation` have only its groups.
class operated_node final : public node {
 public:
  /// What a history observes and changes of the node. It must outlive the node.
  struct observer {
    std::map<std::string, caf::actor> actors;  // the latest one of each path
    // Is called during a stop, when the node takes no new requests and waits for the open ones.
    std::function<void()> on_drain;
    duration clock_offset{0};  // Work that takes time adds to it.
  };

  operated_node(simulation& world, const options& settings, observer& observed);
};

/// Checks health checks, groups that restart and periodic tasks, and then stops the node under requests.
/// Throws std::runtime_error if a rule does not hold.
void check_operated_node(simulation& world, operated_node& node, operated_node::observer& observed,
                         rng& random);

}  // namespace troupe::chaos
