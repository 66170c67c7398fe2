#pragma once

#include <array>
#include <cstdint>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/work.hpp>
#include <troupe/ids.hpp>

namespace troupe::discovery {

/// The size of a stage's input, in the units that its cost depends on.
struct work_size {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  std::uint64_t flows = 0;
};

/// Predicts how long a stage takes for an input, and learns from the measured durations.
///
///   prediction = correction(stage, mode, size class) * (fixed + per message + per byte + per flow)
///
/// The constants were measured by bench_stage_costs on a 2-core machine. The correction is an
/// exponentially weighted mean of the ratios between measured and predicted durations (weight 1/8),
/// kept within 1/64 and 64. Size classes are powers of four of the input's bytes.
///
/// Durations of the same work are nearly log-normal. The 95th percentile is therefore 1.645
/// standard deviations above the mean of the logarithm. The deviation is exponentially weighted as
/// well (Finch 2009, section 9).
class cost_model {
 public:
  /// The typical duration. It decides where a job runs, and how long a queue of jobs takes.
  [[nodiscard]] duration predict(stage_id stage, quality_mode mode, const work_size& size) const;
  /// The 95th percentile of the duration. It decides whether a stage fits before a deadline.
  [[nodiscard]] duration predict_p95(stage_id stage, quality_mode mode,
                                     const work_size& size) const;

  /// Learns from a run that took `elapsed`. Ignores runs of zero duration (the clock stood still)
  /// and predictions of zero.
  void observe(stage_id stage, quality_mode mode, const work_size& size, duration elapsed);

 private:
  static constexpr std::size_t size_classes = 16;

  [[nodiscard]] static std::size_t index_of(stage_id stage, quality_mode mode,
                                            const work_size& size);

  // Statistics of log2(measured / predicted by the constants). With the logarithm, twice and half
  // the prediction are equally far away from it.
  struct log_ratio {
    double mean = 0;
    double variance = 0;
  };

  std::array<log_ratio, all_stages.size() * 3 * size_classes> log_ratios_{};
};

}  // namespace troupe::discovery
