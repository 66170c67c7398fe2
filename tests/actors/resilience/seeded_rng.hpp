#pragma once

#include <cstdint>
#include <initializer_list>
#include <random>

#include <troupe/ids.hpp>

namespace troupe::test {

/// Random choices from a seed that the test prints.
class seeded_rng {
 public:
  explicit seeded_rng(std::uint64_t seed) : random_(seed) {}

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  bool one_in(std::uint64_t chances) { return below(chances) == 0; }
  double uniform() { return static_cast<double>(random_() >> 11U) * 0x1p-53; }  // U(0, 1)
  duration up_to(duration max) {
    return duration{static_cast<duration::rep>(below(static_cast<std::uint64_t>(max.count()) + 1))};
  }
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[below(choices.size())];
  }

 private:
  std::mt19937_64 random_;
};

}  // namespace troupe::test
