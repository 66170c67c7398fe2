#include "chaos/discovery/random_scenarios.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include "chaos/engine/swarm/swarm.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

double& load_field(scenario& drawn, const char* name) {
  return drawn.load.settings.numbers.at(name);
}

/// Only workers crash, at any rate. The product promises that no client notices this.
scenario with_worker_crashes(scenario out, seeded_rng& rng) {
  out.overrides.emplace_back("supervision.max_restarts", "100000");
  out.load.deadline = 100ms;
  // Random crashes may hit one input so often that it is quarantined, and clients do notice that.
  out.overrides.emplace_back("compute.quarantine_time", "0s");
  out.good_during = 0.98;
  out.never = {"deadline", "unavailable", "overloaded"};
  for (const auto* cause : {"kill", "exception"}) {
    fault_plan plan;
    plan.family = find_family("crash");
    for (const parameter& field : plan.family->parameters) plan.settings.set_default(field);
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
  load_field(out, "fresh") = 1;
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
    for (const parameter& field : plan.family->parameters) plan.settings.set_default(field);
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
  if (rng.chance(0.5)) load_field(out, "visitors") = 5;
  for (const auto& name : out.workload->drills) {
    if (rng.chance(0.25)) out.drills.emplace_back(name);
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

void add_cache_settings(scenario& out, seeded_rng& rng) {
  if (rng.chance(0.3)) out.overrides.emplace_back("cache.near_bytes", "0B");
  if (rng.chance(0.2)) out.overrides.emplace_back("cache.bytes", "16KiB");
  if (rng.chance(0.3)) {
    out.overrides.emplace_back("cache.time_to_live", "500ms");
    out.overrides.emplace_back("cache.stale_while_revalidate", rng.chance(0.5) ? "200ms" : "0s");
  }
  if (rng.chance(0.4)) {
    out.overrides.emplace_back("cache.tier", rng.chance(0.5) ? "hybrid" : "redis");
  }
}

void add_limits(scenario& out, seeded_rng& rng) {
  if (rng.chance(0.2)) out.overrides.emplace_back("discovery.coordinators", "3");
  if (rng.chance(0.2)) out.overrides.emplace_back("compute.workers_per_stage", "3");
  if (rng.chance(0.2)) out.overrides.emplace_back("compute.waiting_limit", "4");
  if (rng.chance(0.2)) out.overrides.emplace_back("bulkhead.concurrent", "4");
  if (rng.chance(0.2)) out.overrides.emplace_back("breaker.minimum_calls", "5");
  if (rng.chance(0.2)) out.overrides.emplace_back("cache.warm_from", "http://peer");
  if (rng.chance(0.2)) load_field(out, "strict") = 0.2;
  if (rng.chance(0.2)) {  // enough for all clients, as long as tokens come back
    const auto rate = static_cast<std::uint64_t>(2 * out.load.rate);
    out.overrides.emplace_back("rate_limit.total", std::to_string(rate));
    out.overrides.emplace_back("rate_limit.total_burst", std::to_string(rate));
    out.drills.clear();  // They send more than that.
  }
}

scenario random_base_scenario(scenario out, std::uint64_t seed) {
  seeded_rng rng(seed, "swarm");
  out.nodes = static_cast<std::uint32_t>(1 + rng.below(5));
  out.load.rate = 20.0 * static_cast<double>(out.nodes) * static_cast<double>(1 + rng.below(5));
  load_field(out, "contents") = static_cast<double>(1 + rng.below(40));
  load_field(out, "fresh") = rng.chance(0.5) ? 0.2 : 0.8;
  out.load.deadline = rng.chance(0.7) ? 100ms : 30ms;
  out.before = 2s;
  out.during = 6s;
  out.after = 8s;
  out.recovery = 6s;
  out.steady = {0.9, out.load.deadline * 2};
  if (rng.chance(0.5)) load_field(out, "other_modes") = 0.3;
  if (rng.chance(0.5)) load_field(out, "varied") = 0.3;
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
  add_cache_settings(out, rng);
  add_limits(out, rng);
  add_random_faults(out, out.workload->fault_targets, rng);
  // Its stages are no services, which the other partial failures need.
  add_partial_failure(out, seed, {"overload", "impatient_caller"});
  return out;
}

}  // namespace

void draw_discovery_scenario(scenario& out, std::uint64_t seed) {
  out = random_base_scenario(out, seed);
}

}  // namespace troupe::chaos
