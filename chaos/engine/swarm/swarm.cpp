#include "chaos/engine/swarm/swarm.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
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

fault_settings random_settings(const fault_family& family, seeded_rng& rng) {
  fault_settings out;
  for (const auto& parameter : family.parameters) {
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

constexpr std::array<std::string_view, 10> discovery_paths{
    "*/workers/*",      "*/resilience/*", "*/grammar/*", "*/statistics/*", "*/router",
    "*/coordinators/*", "*/cache/*",      "*/gateway/*", "*/entrance",     "*"};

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
  const auto families = fault_families();
  fault_plan out;
  out.family = &families[rng.below(families.size())];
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

namespace {

/// Only workers crash, at any rate. The product promises that no client notices this.
scenario with_worker_crashes(scenario out, seeded_rng& rng) {
  out.overrides.emplace_back("supervision.max_restarts", "100000");
  out.load.deadline = 100ms;
  // Random crashes may hit one input so often that it is quarantined, and clients do notice that.
  out.overrides.emplace_back("compute.quarantine_time", "0s");
  std::erase(out.drills, "poison");
  out.good_during = 0.98;
  out.never = {"deadline", "unavailable", "overloaded"};
  for (const auto* cause : {"kill", "exception"}) {
    fault_plan plan;
    plan.family = find_family("crash");
    plan.name = cause;
    plan.targets.path = "*/workers/*";
    plan.settings.words["how"] = cause;
    plan.settings.numbers["share"] = 0.03 * rng.uniform();
    plan.settings.numbers["count"] = 1;
    plan.until = out.during;
    if (plan.name == "kill") plan.every = rng.between(50ms, 500ms);
    out.faults.push_back(std::move(plan));
  }
  return out;
}

/// The workers of one stage fail often, and so do their callers. This tests what protects a stage.
scenario with_failing_stage(scenario out, seeded_rng& rng) {
  static constexpr std::array stages{"statistics", "grammar", "parser", "classifier", "validator"};
  static constexpr std::array families{"hang", "latency", "crash"};
  const auto stage = concat({"*/", stages[rng.below(stages.size())], "/workers/"});
  out.load.fresh = 1;
  out.overrides = {{"supervision.max_restarts", "100000"},
                   {"supervision.root_max_restarts", "100000"},
                   {"compute.quarantine_time", "1s"}};  // shorter than the phase after the faults
  if (rng.chance(0.5)) out.overrides.emplace_back("cache.late_time", "0s");
  if (rng.chance(0.5)) out.overrides.emplace_back("breaker.enabled", "false");
  if (rng.chance(0.5)) out.overrides.emplace_back("bulkhead.concurrent", "2");
  if (rng.chance(0.5)) out.overrides.emplace_back("compute.waiting_limit", "4");
  const auto add = [&](std::string_view family, std::string target) {
    fault_plan plan;
    plan.family = find_family(family);
    plan.name = concat({family, "_", std::to_string(out.faults.size())});
    plan.targets.path = std::move(target);
    plan.until = out.during;
    plan.every = rng.between(1s, 3s);
    plan.lasts = plan.every / 2;
    if (family == "latency") plan.settings = random_settings(*plan.family, rng);
    if (family == "crash") {
      plan.settings.words["how"] = "exception";
      plan.settings.numbers["share"] = 0.5 * rng.uniform();
      plan.settings.numbers["count"] = 1;
    }
    out.faults.push_back(std::move(plan));
  };
  add(families[rng.below(families.size())], stage + (rng.chance(0.5) ? "*" : "detached-1"));
  if (rng.chance(0.5)) add("crash", "*/coordinators/*");
  return out;
}

void add_operations(scenario& out, seeded_rng& rng) {
  if (rng.chance(0.5)) out.load.visitors = 5;
  for (const auto name : drill_names) {
    if (rng.chance(0.12)) out.drills.emplace_back(name);
  }
  for (auto left = out.drills.size(); left > 1; --left)
    std::swap(out.drills[left - 1], out.drills[rng.below(left)]);
}

/// Nothing happens, so each answer can be predicted. The load is low enough for every setting.
scenario without_faults(scenario out, seeded_rng& rng) {
  out.load.rate = 10.0 * out.nodes;
  out.load.deadline = 1s;
  out.predictable = true;
  out.steady = {1, 200ms};
  out.good_during = 1;
  const auto choose = [&](const char* key, std::initializer_list<const char*> values) {
    if (rng.chance(0.5)) return;
    out.overrides.emplace_back(key, *(values.begin() + rng.below(values.size())));
  };
  choose("breaker.enabled", {"false"});
  choose("bulkhead.concurrent", {"4", "8"});
  choose("cache.enabled", {"false"});
  choose("cache.jitter", {"0", "0.2"});
  choose("cache.near_bytes", {"0B"});
  choose("cache.shards", {"1", "3", "7"});
  choose("cache.time_to_live", {"700ms", "3s"});
  choose("compute.workers_per_stage", {"2", "3"});
  choose("discovery.coordinators", {"1", "3"});
  return out;
}

/// Some drills wait until entries and failures are forgotten. Short times make that cheap.
scenario with_short_expiry_times(scenario out) {
  const auto shorten = [&](std::string_view drill, const char* key, const char* value) {
    const bool is_set =
        std::ranges::any_of(out.overrides, [&](const auto& set) { return set.first == key; });
    if (!is_set && std::ranges::count(out.drills, drill) > 0)
      out.overrides.emplace_back(key, value);
  };
  for (const auto* drill : {"expiry", "cache_history", "cache_counts"}) {
    shorten(drill, "cache.time_to_live", "20s");
    shorten(drill, "cache.stale_while_revalidate", "6s");
  }
  shorten("deadlines", "sla.window", "12s");
  shorten("poison", "compute.quarantine_time", "5s");
  return out;
}

scenario random_base_scenario(std::uint64_t seed) {
  seeded_rng rng(seed, "swarm");
  scenario out;
  out.name = "swarm-" + std::to_string(seed);
  out.about = "Drawn by the swarm from seed " + std::to_string(seed) + ".";
  out.nodes = static_cast<std::uint32_t>(1 + rng.below(5));
  out.load.rate = 20.0 * static_cast<double>(out.nodes) * static_cast<double>(1 + rng.below(5));
  out.load.contents = 1 + rng.below(40);
  out.load.fresh = rng.chance(0.5) ? 0.2 : 0.8;
  out.load.forwarded = out.nodes > 1 ? 0.3 * rng.uniform() : 0;
  out.load.deadline = rng.chance(0.7) ? 100ms : 30ms;
  out.before = 2s;
  out.during = 6s;
  out.after = 8s;
  out.recovery = 6s;
  out.steady = {0.9, out.load.deadline * 2};
  if (rng.chance(0.5)) out.load.other_modes = 0.3;
  if (rng.chance(0.5)) out.load.varied = 0.3;
  add_operations(out, rng);
  if (rng.chance(0.2)) return without_faults(std::move(out), rng);
  if (rng.chance(0.2)) return with_worker_crashes(std::move(out), rng);
  if (rng.chance(0.2)) return with_failing_stage(std::move(out), rng);
  // With the default restart intensity, supervisors give up soon. Both behaviours shall be tested.
  if (rng.chance(0.5)) {
    out.overrides.emplace_back("supervision.max_restarts", "1000");
    out.overrides.emplace_back("supervision.root_max_restarts", "1000");
  }
  if (rng.chance(0.3)) out.overrides.emplace_back("supervision.period", "1s");
  if (rng.chance(0.3)) out.overrides.emplace_back("cache.near_bytes", "0B");
  if (rng.chance(0.2)) out.overrides.emplace_back("cache.bytes", "16KiB");
  if (rng.chance(0.3)) {
    out.overrides.emplace_back("cache.time_to_live", "500ms");
    out.overrides.emplace_back("cache.stale_while_revalidate", rng.chance(0.5) ? "200ms" : "0s");
  }
  if (rng.chance(0.4)) {
    out.overrides.emplace_back("cache.tier", rng.chance(0.5) ? "hybrid" : "redis");
  }
  if (rng.chance(0.2)) out.overrides.emplace_back("discovery.coordinators", "3");
  if (rng.chance(0.2)) out.overrides.emplace_back("compute.workers_per_stage", "3");
  if (rng.chance(0.2)) out.overrides.emplace_back("compute.waiting_limit", "4");
  if (rng.chance(0.2)) out.overrides.emplace_back("bulkhead.concurrent", "4");
  if (rng.chance(0.2)) out.overrides.emplace_back("breaker.minimum_calls", "5");
  if (rng.chance(0.2)) out.overrides.emplace_back("cache.warm_from", "http://peer");
  if (rng.chance(0.2)) out.load.strict = 0.2;
  if (rng.chance(0.2)) {  // enough for all clients, as long as tokens come back
    const auto rate = static_cast<std::uint64_t>(2 * out.load.rate);
    out.overrides.emplace_back("rate_limit.total", std::to_string(rate));
    out.overrides.emplace_back("rate_limit.total_burst", std::to_string(rate));
    out.drills.clear();  // They send more than that.
  }
  add_random_faults(out, discovery_paths, rng);
  return out;
}

}  // namespace

scenario random_scenario(std::uint64_t seed) {
  return with_short_expiry_times(random_base_scenario(seed));
}

scenario varied(scenario base, std::uint64_t seed) {
  seeded_rng rng(seed, "variation of a scenario");
  base.name = "swarm-" + std::to_string(seed);
  base.about = "Varied by the swarm with seed " + std::to_string(seed) + ".";
  if (base.faults.empty()) return random_scenario(seed);
  base.never.clear();  // these are promises about certain faults only
  base.good_during = 0;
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
    case 3:
      fault.targets.path = random_target(*fault.family, discovery_paths, base.nodes, rng);
      break;
    case 4: fault.settings = random_settings(*fault.family, rng); break;
    case 5: {
      auto added = random_fault(base, discovery_paths, base.faults.size(), rng);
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
    if (best.reproducer.nodes > 1 && best.reproducer.load.forwarded == 0) {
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
