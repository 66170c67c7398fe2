#pragma once

#include <array>
#include <string>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/work.hpp>
#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "chaos/engine/base/seeded_rng.hpp"

namespace troupe::chaos {

/// The cost of each stage: quantiles by stage, mode and number of messages, as measured by
/// `bench_stage_costs` on the real stages.
class cost_table {
 public:
  static constexpr std::array quantiles{0.0, 0.1, 0.5, 0.9, 0.99, 1.0};

  struct row {
    stage_id stage = stage_id::statistics;
    quality_mode mode = quality_mode::balanced;
    std::size_t messages = 0;
    std::array<duration, quantiles.size()> costs{};
  };

  /// The built-in table. It was measured on the machine on which this project is developed.
  [[nodiscard]] static const cost_table& built_in();

  /// Reads a table. Each line is a row: stage, mode, number of messages, and the quantiles in
  /// nanoseconds. Lines that begin with `#` are comments. The error contains `name` and the line.
  [[nodiscard]] static result<cost_table> read(const std::string& text, const std::string& name);

  explicit cost_table(std::vector<row> rows) : rows_(std::move(rows)) {}

  /// A random cost from the measured distribution. It is interpolated between measured numbers of
  /// messages and grows in proportion beyond the largest one.
  [[nodiscard]] duration sample(stage_id stage, quality_mode mode, std::size_t messages,
                                seeded_rng& rng) const;

 private:
  std::vector<row> rows_;  // sorted by stage, mode and messages
};

}  // namespace troupe::chaos
