#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <random>

#include "actors/apps/discovery/cache/result_cache.hpp"

namespace troupe::cache {

using namespace std::chrono_literals;

/// The decision classes of the cache are compared with slow, obvious models under random operations.
/// Times and sizes come from small ranges, so that the operations often meet an exact edge.
/// The parameter is the seed.
class random_operations : public ::testing::TestWithParam<unsigned> {
 protected:
  std::uint64_t below(std::uint64_t limit) { return rng_() % limit; }
  duration time_below(std::uint64_t limit) {
    return duration{static_cast<duration::rep>(below(limit))};
  }

  time_point now_{1h};

 private:
  std::mt19937_64 rng_{GetParam()};
};

}  // namespace troupe::cache
