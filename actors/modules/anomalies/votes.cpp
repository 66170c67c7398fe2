#include "actors/modules/anomalies/votes.hpp"

#include <algorithm>

namespace troupe::anomalies {
namespace {

constexpr std::array<member, signals::count> member_of_signal{member::quartile_fence,
                                                              member::quartile_fence,
                                                              member::moving_average,
                                                              member::moving_average,
                                                              member::adaptive_threshold,
                                                              member::season,
                                                              member::season,
                                                              member::season,
                                                              member::season,
                                                              member::adaptive_threshold,
                                                              member::adaptive_threshold,
                                                              member::outlier_factor,
                                                              member::outlier_factor,
                                                              member::isolation_forest};

constexpr std::size_t statistics_members = 2;
constexpr double support_fade = 0.8;
constexpr double min_support = 0.01;

// The evidence that raises an alarm, by mode. The fewer signals have a say, the less is asked.
constexpr std::array mode_thresholds{0.15, 0.11, 0.18, 0.08};
constexpr double outvoted_strength = 0.9;

bool may_vote(member voter, mode voters) {
  const bool is_statistic = static_cast<std::size_t>(voter) < statistics_members;
  return voters != (is_statistic ? mode::ensemble : mode::statistics);
}

/// The mean evidence of the two strongest signals that have a say.
double evidence_of(const observation& seen, mode voters) {
  std::array<double, 2> strongest{};
  for (std::size_t index = 0; index < signals::count; ++index) {
    double evidence = seen.findings[index].evidence;
    if (evidence == 0 || !may_vote(member_of_signal[index], voters)) continue;
    for (double& rank : strongest)
      if (evidence > rank) std::swap(evidence, rank);
  }
  return (strongest[0] + strongest[1]) / 2;
}

}  // namespace

std::size_t members_of(const observation& seen) {
  return seen.knows_shapes ? member_count : static_cast<std::size_t>(member::outlier_factor);
}

bool has_say(std::size_t signal_index, mode voters) {
  return may_vote(member_of_signal[signal_index], voters);
}

double ballot::count(const observation& seen, const detector_options& options) {
  for (double& support : support_) support = support < min_support ? 0 : support * support_fade;
  for (std::size_t index = 0; index < signals::count; ++index) {
    double& support = support_[static_cast<std::size_t>(member_of_signal[index])];
    support = std::max(support, seen.findings[index].support);
  }
  const double evidence =
      options.voters == mode::both
          ? std::min(evidence_of(seen, mode::statistics), evidence_of(seen, mode::ensemble))
          : evidence_of(seen, options.voters);
  const double strength =
      options.sensitivity * evidence / mode_thresholds[static_cast<std::size_t>(options.voters)];
  return has_quorum(options, members_of(seen)) ? strength : std::min(strength, outvoted_strength);
}

bool ballot::has_quorum(const detector_options& options, std::size_t members) const {
  if (options.rule == vote::weighted) return true;
  std::size_t voters = 0;
  std::size_t in_favour = 0;
  for (std::size_t index = 0; index < members; ++index) {
    if (!may_vote(static_cast<member>(index), options.voters)) continue;
    ++voters;
    if (support_[index] >= min_support) ++in_favour;
  }
  return options.rule == vote::majority ? 2 * in_favour > voters : in_favour == voters;
}

std::vector<member> ballot::supporters() const {
  std::vector<member> members;
  for (std::size_t index = 0; index < member_count; ++index)
    if (support_[index] >= min_support) members.push_back(static_cast<member>(index));
  return members;
}

}  // namespace troupe::anomalies
