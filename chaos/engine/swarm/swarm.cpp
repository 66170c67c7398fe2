#include "chaos/engine/swarm/swarm.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

#include "chaos/engine/runner/simulate.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

// If the limits are far apart, the number is log-uniform. In both cases most numbers are small.
double random_between(double min, double max, seeded_rng& rng) {
  const auto uniform = rng.uniform();
  if (min > 0 && max / min > 100) return min * std::pow(max / min, uniform);
  return min + (max - min) * uniform * uniform;
}

std::string random_target(const fault_family& family, std::span<const std::string_view> paths,
                          std::uint32_t nodes, seeded_rng& rng) {
  if (family.scope == fault_scope::nodes || family.scope == fault_scope::links || rng.chance(0.3)) {
    if (rng.chance(0.5)) return "*";
    return concat({"n", std::to_string(rng.below(nodes) + 1), "/*"});
  }
  return std::string(paths[rng.below(paths.size())]);
}

fault_plan random_fault(const scenario& scenario, std::span<const std::string_view> paths,
                        std::size_t number, seeded_rng& rng) {
  std::vector<const fault_family*> families;
  for (const fault_family& family : fault_families()) {
    const bool is_retired =
        scenario.workload && scenario.workload->retired.contains(concat({"fault ", family.name}));
    if (family.is_drawn && !is_retired) families.push_back(&family);
  }
  fault_plan out;
  out.family = families[rng.below(families.size())];
  out.name = std::string(out.family->name) + "_" + std::to_string(number);
  out.targets.path = random_target(*out.family, paths, scenario.nodes, rng);
  out.targets.fraction = rng.chance(0.2) ? 0.5 : 1;
  out.settings = random_settings(*out.family, rng);
  const auto grid = [&](duration max) { return rng.between(0ns, max / 100ms * 1ns) * 100'000'000; };
  out.from = grid(scenario.during / 2);
  out.until = out.from + std::max<duration>(100ms, grid(scenario.during - out.from));
  out.until = std::min(out.until, scenario.during);
  if (rng.chance(0.7)) out.every = std::max<duration>(100ms, grid(2s));
  if (rng.chance(0.5)) out.lasts = std::max<duration>(50ms, grid(1s));
  if (rng.chance(0.2)) out.ramp = grid(1s);
  // The first fault has to cause the moments.
  if (number > 0 && rng.chance(0.3)) out.at = &all_moments[rng.below(all_moments.size())];
  if (out.at != nullptr) out.ramp = duration{0};
  return out;
}

std::string first_violation(const run_result& result) {
  return result.report.violations.empty() ? "" : result.report.violations.front().invariant;
}

bool fails_the_same(const run_result& result, const run_result& reference) {
  return is_failure(result) && first_violation(result) == first_violation(reference);
}

}  // namespace

fault_settings random_settings(const fault_family& family, seeded_rng& rng) {
  fault_settings out;
  for (const auto& parameter : family.parameters) {
    if (!parameter.is_drawn) {
      out.set_default(parameter);
      continue;
    }
    const std::string name(parameter.name);
    if (parameter.unit == parameter_unit::word) {
      out.words[name] = parameter.words[rng.below(parameter.words.size())];
      continue;
    }
    // Numbers are chosen around the default. The limits only exclude nonsense, and runs close to
    // them teach little.
    auto max = std::min(parameter.max, parameter.default_value * 10);
    if (parameter.unit == parameter_unit::fraction)
      max = std::min(0.5, parameter.default_value * 4);
    auto value = random_between(std::max(parameter.min, parameter.default_value / 10),
                                std::max(max, parameter.min), rng);
    if (parameter.unit == parameter_unit::number &&
        parameter.default_value == std::floor(parameter.default_value))
      value = std::ceil(value);
    out.numbers[name] = std::clamp(value, parameter.min, parameter.max);
  }
  return out;
}

scenario random_scenario(const workload_ptr& played, std::uint64_t seed) {
  auto out = default_scenario(played);
  out.name = "swarm-" + std::to_string(seed);
  out.about = "Drawn by the swarm from seed " + std::to_string(seed) + ".";
  played->draw_scenario(out, seed);
  return out;
}

scenario varied(scenario base, std::uint64_t seed) {
  seeded_rng rng(seed, "variation of a scenario");
  base.name = "swarm-" + std::to_string(seed);
  base.about = "Varied by the swarm with seed " + std::to_string(seed) + ".";
  if (base.faults.empty()) return random_scenario(base.workload, seed);
  const auto& paths = base.workload->fault_targets;
  base.never.clear();  // these are promises about certain faults only
  base.good_during = 0;
  std::erase_if(base.callers.invariants, [](const auto& name) { return name != "full_recovery"; });
  const auto chosen = rng.below(base.faults.size());
  auto& fault = base.faults[chosen];
  switch (rng.below(6)) {
    case 0:
      fault.at = chosen > 0 ? &all_moments[rng.below(all_moments.size())] : nullptr;
      fault.ramp = duration{0};
      break;
    case 1: fault.from = rng.between(0ns, std::max<duration>(fault.until - 100ms, 0ns)); break;
    case 2:
      fault.until = rng.between(std::min(fault.from + 100ms, base.during), base.during);
      break;
    case 3: fault.targets.path = random_target(*fault.family, paths, base.nodes, rng); break;
    case 4: fault.settings = random_settings(*fault.family, rng); break;
    case 5: {
      auto added = random_fault(base, paths, base.faults.size(), rng);
      added.name += "_" + std::to_string(seed);
      base.faults.push_back(std::move(added));
      break;
    }
    default: break;
  }
  return base;
}

void add_random_faults(scenario& out, std::span<const std::string_view> paths, seeded_rng& rng) {
  const auto faults = 1 + rng.below(6);
  for (std::size_t i = 0; i < faults; ++i) out.faults.push_back(random_fault(out, paths, i, rng));
}

// It has random numbers of its own, so it does not change which other faults a seed means.
void add_partial_failure(scenario& out, std::uint64_t seed,
                         const std::vector<std::string_view>& families) {
  seeded_rng rng(seed, "partial failure");
  if (!rng.chance(0.4)) return;
  fault_plan plan;
  plan.family = find_family(families.at(rng.below(families.size())));
  plan.name = plan.family->name;
  for (const parameter& field : plan.family->parameters) plan.settings.set_default(field);
  plan.from = rng.between(0ns, out.during / 2);
  plan.until = rng.between(plan.from + out.during / 4, out.during);
  out.faults.push_back(std::move(plan));
}

bool is_failure(const run_result& result) {
  if (!result.report.violations.empty()) return true;
  return result.report.verdict == run_verdict::fail;
}

shrink_result shrink(const scenario& failing, const run_options& options, std::size_t max_runs,
                     const std::function<void(const std::string&)>& on_smaller) {
  shrink_result best{
      .reproducer = failing, .last_request = 0, .result = simulate(failing, options), .runs = 1};
  const auto original = best.result;
  if (!is_failure(original)) return best;
  const auto attempt = [&](const scenario& smaller, std::uint64_t last_request,
                           const std::string& step) {
    if (best.runs >= max_runs) return false;
    ++best.runs;
    auto attempt_options = options;
    attempt_options.last_request = last_request;
    auto result = simulate(smaller, attempt_options);
    if (!fails_the_same(result, original)) return false;
    best.reproducer = smaller;
    best.last_request = last_request;
    best.result = std::move(result);
    on_smaller(step);
    return true;
  };
  bool smaller = true;
  while (smaller && best.runs < max_runs) {
    smaller = false;
    for (std::size_t i = 0; i < best.reproducer.faults.size();) {
      auto without = best.reproducer;
      const auto name = without.faults[i].name;
      without.faults.erase(without.faults.begin() + static_cast<std::ptrdiff_t>(i));
      for (auto& fault : without.faults) {
        if (fault.after == name) fault.after.clear();
      }
      if (attempt(without, best.last_request, "without " + name)) {
        smaller = true;
      } else {
        ++i;
      }
    }
    for (std::size_t i = 0; i < best.reproducer.faults.size(); ++i) {
      auto shorter = best.reproducer;
      auto& fault = shorter.faults[i];
      const auto half = (fault.until - fault.from) / 2;
      if (half < 10ms) continue;
      fault.until = fault.from + half;
      smaller = attempt(shorter, best.last_request, fault.name + " for half the time") || smaller;
    }
    for (std::size_t i = best.reproducer.drills.size(); i-- > 0;) {
      auto without = best.reproducer;
      without.drills.erase(without.drills.begin() + static_cast<std::ptrdiff_t>(i));
      smaller =
          attempt(without, best.last_request, "without the drill " + best.reproducer.drills[i]) ||
          smaller;
    }
    if (best.reproducer.nodes > 1) {
      auto fewer = best.reproducer;
      --fewer.nodes;
      smaller = attempt(fewer, best.last_request, "one node less") || smaller;
    }
    // With fewer requests, the run is the same up to the last request. Then the clients stop.
    const auto request_count = best.result.history.requests.size();
    for (const auto divisor : {2, 4, 8}) {
      const auto fewer = request_count - request_count / static_cast<std::size_t>(divisor);
      if (fewer == 0 || fewer >= request_count) continue;
      if (attempt(best.reproducer, fewer, std::to_string(fewer) + " requests")) {
        smaller = true;
        break;
      }
    }
  }
  return best;
}

}  // namespace troupe::chaos
