#pragma once

#include <cstdint>
#include <stop_token>
#include <string_view>

namespace troupe {

/// How much effort a request may cost. All modes run the same stages, but in the faster ones, the
/// statistics and grammar stages examine fewer messages.
enum class quality_mode : std::uint8_t { fast, balanced, accurate };

[[nodiscard]] std::string_view to_string(quality_mode mode) noexcept;

/// The parameters of a long computation: its effort, the seed of its random numbers, and when to
/// stop.
///
/// Decision classes check `stop` at least every 50 us of work (one check costs 1.5 ns) and then
/// return their best result so far, marked as cut short. They never read a clock.
struct work_context {
  quality_mode effort = quality_mode::balanced;
  std::uint64_t seed = 0;
  std::stop_token stop = {};
  bool thorough_checksum_search = false;  // It may then take seconds instead of milliseconds.
};

}  // namespace troupe
