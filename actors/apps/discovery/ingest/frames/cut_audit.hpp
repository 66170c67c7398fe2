// A right rule can still give a wrong frame, since noise and data pass a checksum by chance. So all ranges of bytes
// that the rule accepts are weighed, by the bits that hold in them and by how usual their size and first bytes
// are. The sum over all ways to cut the stream into such ranges and noise gives each one a probability.
#pragma once

#include "actors/apps/discovery/ingest/frames/trial.hpp"

namespace troupe::frames {

struct cut_audit {
  std::size_t doubtful_frames = 0;  // that may be false, or lost
  std::size_t first_offset = 0;     // of such a frame, in its stream
};

/// Whether the rule has a checksum, and finds its frames without the help of lines or pauses.
[[nodiscard]] bool is_auditable(const framing& rule);

/// The rule must be auditable.
[[nodiscard]] cut_audit audit(const trial& cut, const trial_input& input);

/// Returns how many frames are expected to end too early in so many bytes. Without a length, the cutter asks the
/// checksum at each mark within the data.
[[nodiscard]] double chance_cuts(const trial& cut);

}  // namespace troupe::frames
