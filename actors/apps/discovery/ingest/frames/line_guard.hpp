#pragma once

#include "actors/apps/discovery/ingest/frames/trial.hpp"

namespace troupe::frames {

/// Whether frames are cut as Bluetooth cuts them: into full pieces and a shorter rest.
[[nodiscard]] bool has_full_pieces(const trial& cut);

/// Returns the fraction of joined frames whose second pieces begin alike, as responses to the first would.
[[nodiscard]] double alike_second_pieces(const trial& cut);

/// Speaks for the lines or packets as they are. Whole messages of several kinds also follow each other regularly,
/// and may have records in them, so a rule that explains their bytes does not always show their frames.
class line_guard {
 public:
  /// `input` must outlive the guard.
  line_guard(const trial_input& input, bool may_be_frames);

  [[nodiscard]] const trial& cut() const { return lines_; }
  [[nodiscard]] double likeness_bits() const { return likeness_bits_; }
  /// Whether they begin or end as messages do.
  [[nodiscard]] bool are_alike() const { return are_alike_; }

  /// Lines that are alike are not changed by a rule that only takes bytes from their ends.
  [[nodiscard]] bool are_changed_by(const trial& cut) const;
  /// Whether the rule only leads from the middle of one message to that of the next.
  [[nodiscard]] bool contain_marks_of(const trial& cut) const;
  /// Whether frames begin with lines but for accidents. Then a line that fits no frame is not searched for one.
  [[nodiscard]] bool begin_frames_of(const trial& cut) const;
  /// Whether a rule with a checksum or predicted ends may join and split them.
  [[nodiscard]] bool yield_to(const trial& cut) const;

 private:
  [[nodiscard]] bool are_ignored_by(const trial& cut) const;

  const trial_input& input_;
  trial lines_;
  bool may_be_frames_;
  double likeness_bits_;
  bool are_alike_;
};

}  // namespace troupe::frames
