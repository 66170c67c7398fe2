#pragma once

#include <cstdint>
#include <optional>

namespace troupe::resilience {

/// Learns which fraction of calls fails normally, and derives the threshold above which it is
/// abnormal:
///
///   threshold = clamp(mean + sigmas * deviation, floor, ceiling)
///
/// Each batch of calls gives one sample of the fraction. The mean and variance of the samples are
/// exponentially weighted (Finch, "Incremental calculation of weighted mean and variance", 2009,
/// section 9). Without the ceiling, a dependency that slowly gets worse would be considered normal
/// forever. Pure.
class failure_baseline {
 public:
  struct options {
    double sigmas = 3;
    double floor = 0.1;
    double ceiling = 0.9;
    double weight = 0.1;              // of the newest batch
    std::uint32_t batch_calls = 100;  // calls per sample
    std::uint32_t batches = 10;       // samples that are needed for a threshold
  };

  explicit failure_baseline(options settings) : settings_(settings) {}

  void record(bool wrong);
  /// Discards the calls since the last complete batch, because they did not belong to normal
  /// operation.
  void drop_batch() noexcept;
  /// Returns `nullopt` until there are enough samples.
  [[nodiscard]] std::optional<double> threshold() const;

 private:
  options settings_;
  std::uint32_t calls_ = 0;
  std::uint32_t wrong_ = 0;
  std::uint32_t batches_ = 0;
  double mean_ = 0;
  double variance_ = 0;
};

}  // namespace troupe::resilience
