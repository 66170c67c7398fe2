#pragma once

#include "chaos/discovery/drills/node_session.hpp"

// A drill is something that an operator tries on a node that is at rest, with random numbers and with the
// settings of the scenario. It says what must happen, and leaves the node as it has found it. What earlier
// faults have left behind in the node makes it fail.

namespace troupe::chaos {

/// Compares the pages of the node with the history of the run, and finds the connections, slots, buffers and jobs
/// that faults have leaked.
void inspect(node_session& node);

void drill_reload(node_session& node);
void drill_stop(node_session& node);

}  // namespace troupe::chaos
