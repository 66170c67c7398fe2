#include "actors/apps/discovery/coordinator/cost_model.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::discovery {

namespace {

struct cost_constants {  // nanoseconds
  double fixed;
  double per_message;
  double per_byte;
  double per_flow;
};

constexpr cost_constants cost_of(stage_id stage) {
  switch (stage) {
    case stage_id::statistics:
      return {.fixed = 5'000, .per_message = 300, .per_byte = 8, .per_flow = 0};
    case stage_id::grammar:
      return {.fixed = 300'000, .per_message = 20'000, .per_byte = 100, .per_flow = 0};
    case stage_id::parser:
      return {.fixed = 5'000, .per_message = 1'000, .per_byte = 5, .per_flow = 0};
    case stage_id::classifier:
      return {.fixed = 5'000, .per_message = 0, .per_byte = 0, .per_flow = 40'000};
    case stage_id::validator:
      return {.fixed = 5'000, .per_message = 1'500, .per_byte = 10, .per_flow = 0};
  }
  return {.fixed = 0, .per_message = 0, .per_byte = 0, .per_flow = 0};
}

// Cost of a mode relative to ACCURATE. The statistics stage saves some work in the other modes as
// well. That is left to the learned corrections, which are kept by mode.
constexpr double mode_factor(stage_id stage, quality_mode mode) {
  if (stage != stage_id::grammar) return 1;
  switch (mode) {
    case quality_mode::fast: return 0.25;
    case quality_mode::balanced: return 0.5;
    case quality_mode::accurate: return 1;
  }
  return 1;
}

constexpr double learning_weight = 1.0 / 8;
constexpr double max_correction = 6;  // log2
// log2. Bounded because the first observations can be far from the constants.
constexpr double max_deviation = 1.5;
constexpr double normal_p95 = 1.645;  // 95th percentile of the standard normal distribution

duration nanoseconds(double value) { return duration(static_cast<duration::rep>(value)); }

double baseline(stage_id stage, quality_mode mode, const work_size& size) {
  const auto cost = cost_of(stage);
  return mode_factor(stage, mode) *
         (cost.fixed + cost.per_message * static_cast<double>(size.messages) +
          cost.per_byte * static_cast<double>(size.bytes) +
          cost.per_flow * static_cast<double>(size.flows));
}

}  // namespace

std::size_t cost_model::index_of(stage_id stage, quality_mode mode, const work_size& size) {
  const auto size_class = std::min<std::size_t>(
      static_cast<std::size_t>(std::bit_width(size.bytes)) / 2, size_classes - 1);
  return (static_cast<std::size_t>(stage) * 3 + static_cast<std::size_t>(mode)) * size_classes +
         size_class;
}

duration cost_model::predict(stage_id stage, quality_mode mode, const work_size& size) const {
  const auto& ratio = log_ratios_[index_of(stage, mode, size)];
  return nanoseconds(baseline(stage, mode, size) * std::exp2(ratio.mean));
}

duration cost_model::predict_p95(stage_id stage, quality_mode mode, const work_size& size) const {
  const auto& ratio = log_ratios_[index_of(stage, mode, size)];
  const auto log_factor = ratio.mean + normal_p95 * std::sqrt(ratio.variance);
  return nanoseconds(baseline(stage, mode, size) * std::exp2(log_factor));
}

void cost_model::observe(stage_id stage, quality_mode mode, const work_size& size,
                         duration elapsed) {
  const auto base = baseline(stage, mode, size);
  if (elapsed.count() <= 0 || base <= 0) return;
  auto& ratio = log_ratios_[index_of(stage, mode, size)];
  const auto deviation = std::log2(static_cast<double>(elapsed.count()) / base) - ratio.mean;
  const auto step = learning_weight * deviation;
  ratio.mean = std::clamp(ratio.mean + step, -max_correction, max_correction);
  const auto variance = (1 - learning_weight) * (ratio.variance + step * deviation);
  ratio.variance = std::min(variance, max_deviation * max_deviation);
}

}  // namespace troupe::discovery
