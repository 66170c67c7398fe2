#pragma once

#include "chaos/check/service_profile.hpp"
#include "chaos/check/started_program.hpp"

namespace troupe::chaos {

/// Starts the program, tries its samples for up to 20 s, and measures its capacity. `deadline` is that of the user,
/// if there is one. Throws std::runtime_error if the program does not start, or does not serve a sample.
[[nodiscard]] service_profile calibrate(const checked_program& program, const scenario& played,
                                        std::optional<duration> deadline);

/// The worker that gets a request while all are free. Under a light load, the others may get none.
[[nodiscard]] std::optional<fault_target> preferred_worker(started_program& running);

/// Gives each worker about one request, and waits for the responses.
void warm_up(started_program& running, const service_profile& profile);

}  // namespace troupe::chaos
