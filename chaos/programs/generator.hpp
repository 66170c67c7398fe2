#pragma once

#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

inline constexpr std::uint64_t first_with_families = 404'200;
inline constexpr std::uint64_t first_with_commit_options = 408'200;
inline constexpr std::uint64_t first_with_idempotence = 412'000;
inline constexpr std::uint64_t first_with_ledgers = 416'000;
inline constexpr std::uint64_t first_with_large_requests = 418'001;

/// The same seed gives the same program. A right runtime keeps all general rules with it.
[[nodiscard]] program draw_program(std::uint64_t seed);
/// The same without local keys and `actors`, which are drawn last.
[[nodiscard]] program draw_program_without_actors(std::uint64_t seed);

}  // namespace troupe::chaos::programs
