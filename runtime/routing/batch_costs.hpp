#pragma once

#include <troupe/ids.hpp>

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::routing {

inline constexpr std::uint32_t max_batch_size = 1024;

/// Predicts how long a batch takes from those that have ended. It assumes no formula: it keeps a moving mean for
/// each class of sizes (1, 2, 3 to 4, 5 to 8 and so on), and draws straight lines between them.
///
/// Below the smallest size that it knows, the cost falls to 0. That is too hopeful, so the size gets tried.
class batch_costs {
 public:
  /// A class that none of this many batches has belonged to is forgotten, so that one slow batch does not bar
  /// its size for ever.
  static constexpr std::uint64_t memory = 256;

  /// `size` is 1 to `max_batch_size`.
  void record(std::size_t size, duration elapsed);
  /// Never falls as `size` grows. It is 0 before the first `record`.
  [[nodiscard]] duration estimate(std::size_t size) const;

 private:
  struct point {
    double size = 0;
    double nanoseconds = 0;
  };
  struct size_class {
    point mean = {};
    std::uint64_t known_until = 0;  // a value of `batches_`
  };

  std::array<size_class, 11> classes_ = {};
  std::array<point, 12> curve_ = {};  // from the origin through the known classes
  std::size_t points_ = 1;
  std::uint64_t batches_ = 0;
};

}  // namespace troupe::routing
