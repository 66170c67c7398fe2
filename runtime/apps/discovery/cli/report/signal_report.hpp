#pragma once

#include <string>

#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// Returns "4-13": the bits of a signal, counted from the highest bit of byte 0 if it is big-endian, and
/// else from the lowest.
[[nodiscard]] std::string bit_span_text(const signals::bit_range& bits);

/// Returns how the bits are read: "u10 be /2".
[[nodiscard]] std::string signal_notation(const signals::bit_signal& source);

/// Returns the table of the signals of a group, or "". Groups other than those of CAN only have it with
/// `style::show_all`, or if a signal is stated for them.
[[nodiscard]] std::string signals_section(const traffic_group& group,
                                          const signals::stated_signals& stated,
                                          const style& style);

}  // namespace troupe::cli
