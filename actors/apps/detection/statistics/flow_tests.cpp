#include "actors/apps/detection/statistics/flow_tests.hpp"

#include <bit>

namespace troupe::detection {
namespace {

constexpr float min_weak_score = 0.3F;
constexpr float max_weak_score = 0.99F;

// Whether a count has at most four significant bits: 1 to 16, 18, 20, ... 32, 36, 40, ...
bool is_milestone(float count) {
  if (!(count >= 1 && count < 1e9F)) return false;
  const auto whole = static_cast<std::uint32_t>(count);
  return (whole >> std::countr_zero(whole)) < 16;
}

// It is 0 for a missing value.
float fraction_reached(const feature_bound& bound, float value) {
  if (bound.is_upper ? value <= bound.limit : value >= bound.limit) return 1;
  if (!(value > 0)) return 0;
  return bound.is_upper ? bound.limit / value : value / bound.limit;
}

}  // namespace

void flow_tests::run(bool (*tests)(flow_tests&), feature pace) {
  wants_weak_ = found_ != nullptr && is_milestone((*this)[pace]);
  best_score_ = 0;
  tests(*this);
}

void flow_tests::grade(const statistic_label& label, std::initializer_list<feature_bound> bounds) {
  float score = label.max_score;
  for (const feature_bound& bound : bounds) {
    const float fraction = fraction_reached(bound, (*this)[bound.id]);
    score *= &bound == bounds.begin() ? fraction : fraction * fraction * fraction;
    if (score < min_weak_score) return;
  }
  if (score > best_score_) keep(label, bounds, std::min(score, max_weak_score));
}

void flow_tests::keep(const statistic_label& label, std::initializer_list<feature_bound> bounds,
                      float score) {
  if (best_score_ > 0) found_->suspicions.pop_back();
  best_score_ = score;
  evidence reason{.flow = index_,
                  .engine = engine_kind::statistics,
                  .kind = label.kind,
                  .level = label.level,
                  .is_sure = label.is_sure && score >= 1,
                  .detector = std::string(label.detector),
                  .summary = std::string(label.summary),
                  .score = score};
  reason.measurements.reserve(bounds.size());
  for (const feature_bound& bound : bounds)
    reason.measurements.push_back(
        {std::string(name_of(bound.id)), (*this)[bound.id], bound.limit, bound.usual});
  found_->suspicions.push_back(std::move(reason));
}

}  // namespace troupe::detection
