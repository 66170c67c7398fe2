#pragma once

#include <optional>

#include "actors/apps/discovery/pipeline/signals/bit_history.hpp"

// What some bits are for, judged by their history alone.

namespace troupe::signals {

/// Whether the bits take the same step in at least 85 % of 8 or more steps.
[[nodiscard]] bool is_counter(const bit_history& history, const bit_range& range);

/// Finds the counters within a byte that rise by 1 and wrap around. Each of their bits is so regular by
/// itself that `partition_bits` has no reason to join them.
[[nodiscard]] std::vector<bit_range> find_short_counters(const bit_history& history, bit_set taken);

/// Whether the number passes from 0 to -1 rather than through the middle of its range.
[[nodiscard]] bool is_twos_complement(const bit_history& history, const bit_range& range);

/// Finds a byte anywhere that is the sum or XOR of the others. Else it finds a byte or half a byte at either
/// end that the other bits determine by any rule, and that changes whenever they do. That needs messages that
/// come again.
[[nodiscard]] std::optional<bit_range> find_checksum_bits(const bit_history& history,
                                                          const bit_set& taken);

/// Finds up to 8 bits of one byte that choose among 2 to 64 pages: the rest of a message is much more
/// like the last message of the same page than like the last message.
[[nodiscard]] std::optional<bit_range> find_multiplexer(const bit_history& history,
                                                        const bit_set& taken);

}  // namespace troupe::signals
