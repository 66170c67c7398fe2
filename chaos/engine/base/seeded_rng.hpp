#pragma once

#include <troupe/module/child_spec.hpp>
#include <troupe/rng.hpp>

#include <string_view>

namespace troupe::chaos {

/// The random numbers of a run for one purpose. Each purpose has its own generator, so that an
/// additional number for one purpose does not change the others.
class seeded_rng : public rng {
 public:
  seeded_rng(std::uint64_t seed, std::string_view purpose)
      : rng(supervision::seed_for(seed, purpose)) {}

  std::uint64_t next() noexcept { return (*this)(); }
};

}  // namespace troupe::chaos
