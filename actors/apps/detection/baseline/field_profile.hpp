#pragma once

#include <optional>
#include <set>
#include <string>

#include "actors/apps/detection/base/address.hpp"
#include "actors/apps/discovery/pipeline/parser/parse_tree.hpp"

namespace troupe::detection {

/// Whether a rule can be relied on: it was tried 30 times, and last failed in the first third of them.
class track_record {
 public:
  void add(bool has_failed) {
    ++trials_;
    if (!has_failed) return;
    ++failures_;
    last_failure_ = trials_;
  }
  [[nodiscard]] bool is_settled() const { return trials_ >= 30 && 3 * last_failure_ <= trials_; }
  /// For a list to which each failure adds an entry: it also had 30 trials for each entry.
  [[nodiscard]] bool is_closed() const { return is_settled() && trials_ >= 30 * failures_; }
  [[nodiscard]] std::uint64_t trials() const { return trials_; }

 private:
  std::uint64_t trials_ = 0;
  std::uint64_t failures_ = 0;
  std::uint64_t last_failure_ = 0;
};

/// The values that one field has had. Unlike the validator, it knows their order in time, and so tells
/// a range that is complete from one that is still growing.
class field_profile {
 public:
  explicit field_profile(const field& source) : field_(source) {}

  void add(byte_view value);
  /// Returns what was expected instead of the value, or nothing if it is usual.
  [[nodiscard]] std::string objection(byte_view value) const;

  /// Returns by how much a carry out of this field may change the byte beside it.
  [[nodiscard]] int max_carry() const;
  /// Whether the value is a known one but for so much in its first and its last byte.
  [[nodiscard]] bool is_near_known(byte_view value, int first_slack, int last_slack) const;

 private:
  [[nodiscard]] std::optional<double> number_in(byte_view value) const;
  [[nodiscard]] bool is_within(double number, double widths) const;
  [[nodiscard]] bool has_trend() const;

  const field& field_;
  std::set<std::string, std::less<>> values_;  // the first few
  track_record listed_;                        // "the value is one of these"
  track_record close_;                         // "the number is in or right beside the range"
  track_record near_;                          // "the number is not far from the range"
  double low_ = 0;
  double high_ = 0;
  double previous_ = 0;
  std::uint64_t rises_ = 0;
  std::uint64_t falls_ = 0;
};

}  // namespace troupe::detection
