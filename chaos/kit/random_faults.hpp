#pragma once

#include <troupe/simulation.hpp>

#include <array>
#include <functional>
#include <string_view>

namespace troupe::chaos {

/// Where random faults aim.
inline constexpr std::array<std::string_view, 3> service_paths{"*/services/*", "*/workers/*",
                                                               "*/router"};

/// Plays a simulation with one to six random faults, which depend on the seed only.
[[nodiscard]] simulation_report play_with_random_faults(
    const simulation_options& options, const std::function<void(troupe::simulation&)>& install);

}  // namespace troupe::chaos
