#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/signals/stated_signals.hpp"

namespace troupe::questions {

/// Reads `[TYPE] OFFSET:WIDTH = NAME [WORD...]`, or the same with the inferred name of a field in the place
/// of offset and width. The words are be, le, signed, bcd, hex, decimal, float, text, flags, id, sequence,
/// timestamp, bytes, and a scale such as /10, *0.5 or -40.
[[nodiscard]] result<field_hint> parse_hint(std::string_view text);

/// Returns the text that `parse_hint` reads.
[[nodiscard]] std::string hint_text(const field_hint& hint);

/// Whether a hint is about bits, and so for `add_signal_hint`.
[[nodiscard]] bool is_signal_hint(std::string_view text);

/// Reads `[GROUP] POSITION [M|mPAGE] = NAME [SCALE...]`, with a position as in a DBC file: 3|10@0+.
[[nodiscard]] error add_signal_hint(std::string_view text, signals::stated_signals& stated);

/// Returns the text that `add_signal_hint` reads. `group` may be empty.
[[nodiscard]] std::string signal_hint_text(std::string_view group,
                                           const signals::bit_signal& source);

}  // namespace troupe::questions
