#pragma once

#include <array>
#include <vector>

#include "actors/modules/anomalies/detector_options.hpp"
#include "actors/modules/anomalies/signal_tracker.hpp"

namespace troupe::anomalies {

/// Turns the findings of the members into one strength. A member's support fades over a few points, since
/// the members do not all react to the same point.
class ballot {
 public:
  /// Returns the strength of the vote: 1 is the threshold of an alarm.
  double count(const observation& seen, const detector_options& options);

  /// The members that supported the last vote, also those that the mode gives no say.
  [[nodiscard]] std::vector<member> supporters() const;

  void transfer(state_archive& archive) { archive(support_); }

 private:
  [[nodiscard]] bool has_quorum(const detector_options& options, std::size_t members) const;

  std::array<double, member_count> support_{};
};

/// How many members take part, counted from the first.
[[nodiscard]] std::size_t members_of(const observation& seen);

/// Whether the mode gives a say to the member that has this signal.
[[nodiscard]] bool has_say(std::size_t signal_index, mode voters);

}  // namespace troupe::anomalies
