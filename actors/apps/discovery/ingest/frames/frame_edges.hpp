// Without a checksum, only the bytes at the edges of frames say where one ends and the next begins.
#pragma once

#include "actors/apps/discovery/ingest/frames/trial.hpp"

namespace troupe::frames {

/// Whether the end mark is a line end, a flag or a control character that many protocols use.
[[nodiscard]] bool is_usual_end(const framing& rule);

/// Returns the escape that goes with the flag of a rule without a length, or else its own.
[[nodiscard]] escaping usual_escape(const framing& rule);

/// Whether the frames begin within or before a CR LF that ends them.
[[nodiscard]] bool tears_line_end(const trial& cut);

/// Whether frames begin with a mark twice, although one of the two may end the frame before.
[[nodiscard]] bool may_tear_flags(const trial& cut);

/// Whether the byte behind the checksum stands before frames more often than at their ends, as noise shows.
[[nodiscard]] bool ends_with_next_mark(const trial& cut, const trial_input& input);

/// Whether all bytes are in frames that are a text between two control characters.
[[nodiscard]] bool encloses_text(const trial& cut);

/// Returns the rule with a longer mark, if the stream begins with two bytes or more that end every frame. A
/// recording begins with a frame more often than with exactly such an end.
[[nodiscard]] std::optional<framing> with_leading_bytes(const trial& cut, const trial_input& input);

/// Whether the stream begins within a frame, and frames end with a constant that may as well begin the next.
[[nodiscard]] bool has_constant_edge(const trial& cut, const trial_input& input);

}  // namespace troupe::frames
