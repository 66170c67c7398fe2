#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Adds and removes services and nested groups at random, with few names, and kills their supervisors and
/// the node in between. After each step, the actors, objectives and breakers of the node must be those of
/// a model, which is a list of paths. Then it tries what careless workers and callers do.
[[nodiscard]] simulation_report play_random_tree(const simulation_options& options);

}  // namespace troupe::chaos
