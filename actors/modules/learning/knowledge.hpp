#pragma once

#include <unordered_map>

#include "actors/modules/learning/tally.hpp"

namespace troupe::learning {

/// Accepted and rejected findings after fading. The people who judged a finding share its weight.
struct precision {
  double accepted = 0;
  double rejected = 0;

  void add(const precision& other, double factor = 1);
  [[nodiscard]] double weight() const { return accepted + rejected; }
  /// Returns the accepted fraction, with two imagined findings at `prior` added.
  [[nodiscard]] double estimate(double prior = 0.5) const;
  /// The ends of Wilson's interval of 95 %; 0 and 1 without feedback.
  [[nodiscard]] double low() const;
  [[nodiscard]] double high() const;
};

using precision_table = std::map<std::string, precision, std::less<>>;

/// What ranking needs to know of a finding.
struct candidate {
  std::string id = {};
  std::string rule = {};
  std::string category = {};
  severity level = severity::medium;
  std::optional<double> confidence = {};
  std::string group = {};
  unix_seconds created = 0;
  int accepted = 0;  // people who judged this very finding so
  int rejected = 0;
  int duplicate = 0;
  bool is_reopened = false;  // It is critical, and came again after its only judge dismissed it.

  [[nodiscard]] static candidate of(const judged_finding& record);
  [[nodiscard]] bool is_open() const { return is_reopened || accepted + rejected + duplicate == 0; }
};

/// What the feedback of a project says on one day. It is immutable, so threads may share it.
class knowledge {
 public:
  /// Reads the scopes `kind`, `confidence` and `group`. Only `confidence_of` and `of_group` need the
  /// last one, and only for the groups that they are asked about.
  knowledge(const tallies& sums, unix_seconds now);

  [[nodiscard]] const precision_table& by_rule() const { return rules_; }
  [[nodiscard]] const precision_table& by_category() const { return categories_; }
  [[nodiscard]] const precision_table& by_severity() const { return severities_; }
  [[nodiscard]] precision of_rule(std::string_view rule) const;
  [[nodiscard]] precision of_group(const std::string& group) const;

  /// Returns the calibrated confidence: the chance that people accept this finding.
  [[nodiscard]] double confidence_of(const candidate& item, bool counts_rejections = true) const;

  /// Whether at least two people have recently rejected critical findings of this rule.
  [[nodiscard]] bool is_doubted(const std::string& rule) const;

  /// Whether the critical findings of this rule are clearly rejected, whichever person is left out.
  [[nodiscard]] bool is_refuted(const std::string& rule) const;

 private:
  struct rule_details {
    precision all = {};
    std::array<precision, severities.size()> by_level = {};
    std::array<precision, confidence_bins> by_confidence = {};
    precision_table critical_by_person = {};
    precision_table by_category = {};
    bool is_doubted = false;
    bool is_refuted = false;
  };

  precision_table rules_;
  precision_table categories_;
  precision_table severities_;
  std::unordered_map<std::string, rule_details> details_;
  std::unordered_map<std::string, precision> groups_;
};

}  // namespace troupe::learning
