#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Plays a group with random rules and random actors, which crash, end and are removed one after another.
/// A model of OTP's rules, which knows only the public interface, says who must be stopped and started after
/// each of these, in which order and when.
[[nodiscard]] simulation_report play_random_group(const simulation_options& options);

}  // namespace troupe::chaos
