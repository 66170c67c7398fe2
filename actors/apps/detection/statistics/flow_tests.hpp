#pragma once

#include <algorithm>

#include "actors/apps/detection/base/threat_set.hpp"

namespace troupe::detection {

/// A limit that a feature must reach, or stay within. A missing feature does neither.
struct feature_bound {
  feature id;
  float limit;
  bool is_upper = false;
  float usual = missing;
};

[[nodiscard]] inline feature_bound up_to(feature id, float limit) { return {id, limit, true}; }

struct statistic_label {
  threat kind;
  severity level;
  std::string_view detector;
  std::string_view summary;
  bool is_sure = true;
  float max_score = 1;  // It is lower for what honest hosts do too, which then never alerts alone.
};

/// Scores one flow. The first bound of a test is an amount, and counts as the fraction of its limit that it
/// reaches. The others describe the behaviour, and count as the cube of their fraction. The score is the product.
class flow_tests {
 public:
  /// `found` is null if only `kinds` is wanted.
  flow_tests(const measured_flow& flow, std::size_t index, findings* found)
      : flow_(flow), index_(index), found_(found) {}

  /// Runs the tests of one behaviour. If none holds, the best gives weak evidence. `pace` counts the flows of
  /// that behaviour, and weak evidence comes only 8 times while it doubles.
  void run(bool (*tests)(flow_tests&), feature pace);

  /// Returns whether all bounds hold and the score is 1.
  bool test(const statistic_label& label, std::initializer_list<feature_bound> bounds) {
    const auto holds = [&](const feature_bound& bound) {
      return bound.is_upper ? (*this)[bound.id] <= bound.limit : (*this)[bound.id] >= bound.limit;
    };
    if (label.max_score >= 1 && std::ranges::all_of(bounds, holds)) {
      kinds_.add(label.kind);
      if (found_ != nullptr) keep(label, bounds, 1);
      return true;
    }
    if (wants_weak_) grade(label, bounds);
    return false;
  }

  /// The feature must reach `floor`, and five times its usual value if the host has one.
  [[nodiscard]] feature_bound unusual(feature id, float floor, feature usual) const {
    return {.id = id, .limit = std::max(floor, 5 * (*this)[usual]), .usual = (*this)[usual]};
  }
  /// The `max_score` of a behaviour that may alert only once the source was watched for so many hours.
  [[nodiscard]] float score_after(float hours) const {
    return (*this)[feature::source_watched_hours] >= hours ? 1 : 0.6F;
  }
  [[nodiscard]] float operator[](feature id) const { return flow_.features[id]; }
  [[nodiscard]] bool is(feature id) const { return flow_.features[id] == 1; }
  [[nodiscard]] const flow_record& record() const { return flow_.record; }
  /// The evidence that the running tests have given, or null.
  [[nodiscard]] evidence* best() { return best_score_ > 0 ? &found_->suspicions.back() : nullptr; }
  [[nodiscard]] threat_set kinds() const { return kinds_; }

 private:
  void grade(const statistic_label& label, std::initializer_list<feature_bound> bounds);
  void keep(const statistic_label& label, std::initializer_list<feature_bound> bounds, float score);

  const measured_flow& flow_;
  std::size_t index_;
  findings* found_;
  threat_set kinds_;
  bool wants_weak_ = false;
  float best_score_ = 0;
};

// Each has a file for its kind of threat, and returns whether one of its tests holds.
bool test_flood(flow_tests& flow);
bool test_sampled_flood(flow_tests& flow);
bool test_outage(flow_tests& flow);
bool test_scan(flow_tests& flow);
bool test_guessing(flow_tests& flow);
bool test_tunnel(flow_tests& flow);
bool test_large_questions(flow_tests& flow);
bool test_beacon(flow_tests& flow);
bool test_retries(flow_tests& flow);
bool test_exhaustion(flow_tests& flow);
bool test_sweep(flow_tests& flow);
bool test_spraying(flow_tests& flow);
bool test_accounts(flow_tests& flow);
bool test_scattered_tunnel(flow_tests& flow);
bool test_echo_tunnel(flow_tests& flow);
bool test_datagram_beacon(flow_tests& flow);
bool test_polling(flow_tests& flow);
bool test_generated_domains(flow_tests& flow);
bool test_direct_mail(flow_tests& flow);
bool test_upload(flow_tests& flow);
bool test_admin_paths(flow_tests& flow);

}  // namespace troupe::detection
