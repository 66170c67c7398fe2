#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/signals/bit_history.hpp"

namespace troupe::signals {

/// Divides the varying bits that are not `taken` into numbers of at most 32 bits, all in one byte order.
///
/// The division with the shortest description wins (J. Rissanen's minimum description length). A number is
/// described by its steps from message to message. Bits that belong together are cheap together, because a
/// carry explains when the higher ones change. Bits that never change leave no trace, so they go to the
/// number above whose top they stand if that gives it a usual shape, such as a whole byte. A whole byte may
/// also be described as a code, by which of its values follows which.
[[nodiscard]] std::vector<bit_range> partition_bits(const bit_history& history,
                                                    const bit_set& taken);

}  // namespace troupe::signals
