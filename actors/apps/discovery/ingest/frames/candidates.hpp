#pragma once

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

// These functions only propose rules. Whether one is right shows when it cuts the samples.

namespace troupe::frames {

/// Returns rules from recurring bytes: marks alone, with an end mark, with a length and with a fixed size.
[[nodiscard]] std::vector<framing> marked_candidates(const stream_sample& sample);

/// Returns rules in which a length leads from one of a few first bytes to the next.
[[nodiscard]] std::vector<framing> typed_candidates(std::string_view bytes);

/// Returns the usual delimiters that occur: line ends, and the flags of HDLC, SLIP, COBS and DLE.
[[nodiscard]] std::vector<framing> delimited_candidates(std::string_view bytes);

/// Returns the time that separates the short distances of pieces from the long ones, if there are both.
[[nodiscard]] piece_time separating_pause(std::span<const stream_sample> streams);

/// Returns lengths behind pairs of bytes that seldom occur apart. In long frames, data recurs more than the mark.
[[nodiscard]] std::vector<framing> rare_mark_candidates(std::string_view bytes);

}  // namespace troupe::frames
