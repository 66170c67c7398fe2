#include "chaos/engine/scenario/scenario_writer.hpp"

#include <yaml-cpp/yaml.h>

#include <sstream>
#include <utility>

namespace troupe::chaos {

namespace {

std::string format_duration(duration value) { return std::to_string(value.count()) + "ns"; }

std::string format_parameter(const parameter& parameter, const fault_settings& settings) {
  if (parameter.unit == parameter_unit::word) return settings.word(parameter.name);
  const auto value = settings.number(parameter.name);
  std::ostringstream out;
  out.precision(17);
  if (parameter.unit == parameter_unit::time) {
    out << static_cast<std::int64_t>(value * 1e9) << "ns";
  } else if (parameter.unit == parameter_unit::bytes) {
    out << static_cast<std::uint64_t>(value) << "B";
  } else {
    out << value;
  }
  return out.str();
}

void write_callers(const caller_expectations& callers, std::ostream& out) {
  if (callers.invariants.empty()) return;
  out << "  invariants: [" << join(callers.invariants, ", ")
      << "]\n  capacity_left: " << callers.capacity_left << "\n  goodput: " << callers.goodput
      << "\n  tolerance: " << callers.tolerance << "\n  grace: " << format_duration(callers.grace)
      << '\n';
  if (callers.capacity > 0) out << "  capacity: " << callers.capacity << '\n';
}

}  // namespace

std::string to_yaml(const scenario& scenario) {
  std::ostringstream out;
  out.precision(17);
  YAML::Emitter about;
  about << YAML::DoubleQuoted << scenario.about;
  out << "name: " << scenario.name << "\nabout: " << about.c_str()
      << "\nworkload: " << scenario.workload->name << "\nnodes: " << scenario.nodes
      << "\nload:\n  rate: " << scenario.load.rate
      << "\n  deadline: " << format_duration(scenario.load.deadline);
  for (const auto& parameter : scenario.workload->load_parameters)
    out << "\n  " << parameter.name << ": " << format_parameter(parameter, scenario.load.settings);
  out << "\ntime:\n  before: " << format_duration(scenario.before)
      << "\n  during: " << format_duration(scenario.during)
      << "\n  after: " << format_duration(scenario.after)
      << "\nexpect:\n  good: " << scenario.steady.good
      << "\n  p99: " << format_duration(scenario.steady.p99)
      << "\n  good_during: " << scenario.good_during << "\n  heap_growth: " << scenario.heap_growth
      << "\n  abort_below: " << scenario.abort_below
      << "\n  recovery: " << format_duration(scenario.recovery)
      << "\n  predictable: " << (scenario.predictable ? "true" : "false") << '\n';
  write_callers(scenario.callers, out);
  if (scenario.replay) {
    out << "replay:\n  version: " << scenario.replay->saved_version
        << "\n  seed: " << scenario.replay->seed
        << "\n  last_request: " << scenario.replay->last_request
        << "\n  interleaving: " << scenario.replay->interleaving << '\n';
  }
  if (!scenario.overrides.empty()) {
    out << "config:\n";
    for (const auto& [key, value] : scenario.overrides) {
      YAML::Emitter quoted;
      quoted << YAML::DoubleQuoted << value;
      out << "  " << key << ": " << quoted.c_str() << '\n';
    }
  }
  if (!scenario.faults.empty()) out << "faults:\n";
  for (const auto& fault : scenario.faults) {
    out << "  - fault: " << fault.family->name << "\n    name: " << fault.name << "\n    target: \""
        << fault.targets.path << "\"\n    of_targets: " << fault.targets.fraction
        << "\n    from: " << format_duration(fault.from)
        << "\n    until: " << format_duration(fault.until)
        << "\n    every: " << format_duration(fault.every)
        << "\n    lasts: " << format_duration(fault.lasts)
        << "\n    ramp: " << format_duration(fault.ramp) << '\n';
    if (fault.targets.kind) out << "    kind: " << to_string(*fault.targets.kind) << '\n';
    if (fault.at != nullptr) out << "    at: " << fault.at->name << '\n';
    if (!fault.after.empty()) out << "    after: " << fault.after << '\n';
    for (const auto& parameter : fault.family->parameters) {
      out << "    " << parameter.name << ": " << format_parameter(parameter, fault.settings)
          << '\n';
    }
  }
  if (!scenario.drills.empty()) out << "drills:\n";
  for (const auto& drill : scenario.drills) out << "  - " << drill << '\n';
  if (!scenario.never.empty()) out << "never:\n";
  for (const auto& case_name : scenario.never) out << "  - " << case_name << '\n';
  if (!scenario.sometimes.empty()) out << "sometimes:\n";
  for (const auto& case_name : scenario.sometimes) out << "  - " << case_name << '\n';
  return std::move(out).str();
}

}  // namespace troupe::chaos
