// Frames of a few types need no length and no checksum: the mark of each type says how long it is.
#pragma once

#include "actors/apps/discovery/ingest/frames/trial.hpp"

namespace troupe::frames {

/// Proposes sets of marks. It begins with one, or with those that begin pieces, and adds what follows the shortest
/// frames of each.
[[nodiscard]] std::vector<framing> sized_mark_candidates(const stream_sample& sample);

/// What the marks of a rule without a checksum say about the frames and the pieces.
struct mark_evidence {
  /// Each mark has few sizes, and begins frames of its own: it begins pieces, or follows several types.
  bool predicts_ends = false;
  /// The pieces are no messages, if the rule is right: a first byte comes alone, or the same mark stands both at
  /// their beginnings and within them.
  bool contests_pieces = false;
  /// Frames also go on in the next piece, which records within messages do not.
  bool refutes_pieces = false;
  std::string doubt = {};  // a clause for a warning
  double weight = 1;       // for its score, so that a rule without such a doubt wins
};

/// A single mark only has such evidence if its first byte often comes alone.
[[nodiscard]] mark_evidence weigh_marks(const trial& cut, const trial_input& input);

/// Whether a rule has several marks and nothing else.
[[nodiscard]] bool has_only_several_marks(const framing& rule);

}  // namespace troupe::frames
