#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// Generates a random scenario from a seed: some nodes, some load, and one to six faults of any
/// family with parameters and schedules within their limits. It only expects that the invariants
/// hold and that the system is steady again in the end.
[[nodiscard]] scenario random_scenario(const workload_ptr& played, std::uint64_t seed);

/// Random parameters for a fault, around their defaults.
[[nodiscard]] fault_settings random_settings(const fault_family& family, seeded_rng& rng);

/// Changes a scenario a little: one fault begins earlier or later, lasts longer or shorter, goes to other
/// actors or is added, or nothing but the seed of the run differs.
[[nodiscard]] scenario varied(scenario base, std::uint64_t seed);

/// Adds one to six random faults of any family to a scenario. Most of those that affect actors have
/// one of `paths` as their target, the others all actors of one node or of all nodes.
void add_random_faults(scenario& out, std::span<const std::string_view> paths, seeded_rng& rng);

/// For 40 % of the seeds, adds a fault of one of these families, with its defaults and for at least a quarter of
/// the disturbed phase.
void add_partial_failure(scenario& out, std::uint64_t seed,
                         const std::vector<std::string_view>& families = {
                             "sick_worker", "poison_request", "overload", "impatient_caller",
                             "server_stall"});

/// Whether a run broke what holds for every run: the invariants and the return to the steady state.
/// It is no failure if a random fault found nothing to affect.
[[nodiscard]] bool is_failure(const run_result& result);

/// The smallest scenario that still fails in the same way: with fewer faults, a shorter time or
/// fewer requests. `shrink` plays at most `max_runs` runs and calls `on_smaller` for each smaller
/// scenario.
struct shrink_result {
  scenario reproducer;
  std::uint64_t last_request = 0;
  run_result result;
  std::size_t runs = 0;
};
[[nodiscard]] shrink_result shrink(const scenario& failing, const run_options& options,
                                   std::size_t max_runs,
                                   const std::function<void(const std::string&)>& on_smaller);

}  // namespace troupe::chaos
