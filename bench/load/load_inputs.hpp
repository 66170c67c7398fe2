#pragma once

#include <deque>
#include <memory>
#include <random>
#include <vector>

#include "bench/support/traffic.hpp"

namespace troupe::bench {

/// Generates inputs of 100 messages of 200 bytes. With the probability `hit_ratio` an input repeats
/// one of the last 64, otherwise it is new. A new one overwrites an input that nobody uses any more,
/// because the generator shares its processors with the node, and a copy costs more than a rejection.
class load_inputs {
 public:
  load_inputs(double hit_ratio, std::uint64_t seed);
  [[nodiscard]] traffic_group_ptr next();

 private:
  class recycler;

  static constexpr std::size_t template_count = 16;
  static constexpr std::size_t max_recent = 64;

  double hit_ratio_;
  std::mt19937_64 rng_;
  std::uint64_t number_ = 0;
  std::vector<std::shared_ptr<recycler>> templates_;
  std::deque<traffic_group_ptr> recent_;
};

}  // namespace troupe::bench
