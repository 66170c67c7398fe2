#include <troupe/rng.hpp>

#include <troupe/support/mix.hpp>

#include <cmath>

namespace troupe {

rng::result_type rng::operator()() noexcept { return mix(seed_, ++counter_); }

duration rng::exponential(duration mean) noexcept {
  return duration{
      static_cast<duration::rep>(-std::log1p(-uniform()) * static_cast<double>(mean.count()))};
}

}  // namespace troupe
