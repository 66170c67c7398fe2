#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Plays a service with random options, first undisturbed, then with crashes or random faults, and in
/// the end undisturbed again. Undisturbed, each response must be as `service_model` predicts, also
/// after the faults. At any time, no request is executed after its deadline or more often than the
/// options allow.
[[nodiscard]] simulation_report play_random_service(const simulation_options& options);

}  // namespace troupe::chaos
