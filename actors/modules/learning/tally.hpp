#pragma once

#include <compare>
#include <map>

#include "actors/modules/learning/finding.hpp"

// All that is learned follows from sums of integers, so the order of arrival cannot change a figure.
// Their number grows with the rules and groups, and not with the judgements.

namespace troupe::learning {

/// Stored tallies of another version must be computed anew.
inline constexpr int tally_version = 1;
inline constexpr int half_life_days = 90;
inline constexpr int confidence_bins = 10;
inline constexpr unix_seconds day_in_seconds = 86'400;

enum class tally_scope : std::uint8_t {
  kind,        // weights in an era; `detail` is the person if the kind is critical
  confidence,  // weights in an era; `detail` is the bin of the stated confidence
  group,       // weights in an era; `detail` is the key of the group
  week,        // counts in a week
  delay,       // findings first judged in a week; `detail` is the bin of their wait
};

struct tally_key {
  tally_scope scope = tally_scope::kind;
  std::int64_t period = 0;  // an era or a week
  std::string rule = {};
  std::string category = {};
  severity level = severity::info;
  std::string detail = {};

  // NOLINTNEXTLINE(modernize-use-nullptr): a false alarm of clang-tidy 14
  friend std::strong_ordering operator<=>(const tally_key&, const tally_key&) = default;
};

struct tally {
  std::int64_t right = 0;
  std::int64_t wrong = 0;
  std::int64_t duplicate = 0;
  std::int64_t not_worth_it = 0;
  std::int64_t findings = 0;
  std::int64_t open = 0;  // findings without a judgement
  std::int64_t repeats = 0;

  void add(const tally& other);
  [[nodiscard]] std::int64_t rejected() const { return wrong + not_worth_it; }
  [[nodiscard]] std::int64_t judgements() const { return right + duplicate + rejected(); }
  friend bool operator==(const tally&, const tally&) = default;
};

/// The tallies of one project, or a change of them. No entry is all zeros.
using tallies = std::map<tally_key, tally>;

/// Adds what a finding contributes, or takes it away if `sign` is -1. To change a finding or its
/// feedback, take the old state away and add the new one. No judgement may lie in the future.
void add_tallies(tallies& sums, const judged_finding& record, int sign = 1);

/// Days are those of UTC, and weeks begin on Monday.
[[nodiscard]] std::int64_t day_of(unix_seconds time);
[[nodiscard]] std::int64_t week_of(unix_seconds time);
[[nodiscard]] unix_seconds start_of_week(std::int64_t week);

/// A weight grows with the day of its judgement within an era, so that stored sums never need to be
/// aged. Returns the factor that turns a sum of that era into findings as they count today.
[[nodiscard]] double fading(std::int64_t era, unix_seconds now);

/// Returns the wait in seconds that a bin of `tally_scope::delay` stands for, within a tenth.
[[nodiscard]] double delay_of_bin(int bin);
[[nodiscard]] int confidence_bin(double confidence);
/// Returns the bin that `detail` names.
[[nodiscard]] int bin_of(const tally_key& key);

}  // namespace troupe::learning
