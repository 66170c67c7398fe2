#pragma once

#include <span>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

namespace troupe::frames {

/// Proposes the bare lengths and delimiters whose frames end with the packets, in several sizes and far more often
/// than by chance. Frames may have megabytes, so it reads whole streams, and those of both directions together.
/// Of rules that fit equally well, the likeliest is the first.
[[nodiscard]] std::vector<packet_fit> packet_candidates(std::span<const stream_sample> streams);

}  // namespace troupe::frames
