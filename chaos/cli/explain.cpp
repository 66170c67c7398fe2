#include "chaos/cli/explain.hpp"

#include <algorithm>
#include <iomanip>
#include <ostream>

#include "chaos/engine/history/sometimes.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/live_run.hpp"
#include <troupe/support/clean_lines.hpp>
#include <troupe/tables/saved_text.hpp>

namespace troupe::chaos {

namespace {

std::string_view name_of(parameter_unit unit) {
  switch (unit) {
    case parameter_unit::time: return "a time: 5ms";
    case parameter_unit::fraction: return "a share: 5%";
    case parameter_unit::number: return "a number";
    case parameter_unit::bytes: return "a size: 1MiB";
    case parameter_unit::word: return "a word";
  }
  return "";
}

std::string_view name_of(fault_scope scope) {
  switch (scope) {
    case fault_scope::messages: return "messages to actors, and between nodes";
    case fault_scope::links: return "messages between nodes";
    case fault_scope::workers: return "computations";
    case fault_scope::actors: return "actors";
    case fault_scope::nodes: return "nodes";
  }
  return "";
}

std::string_view name_of(live_mode mode) {
  switch (mode) {
    case live_mode::unsupported: return "in a simulation only";
    case live_mode::own_process: return "in a simulation; live inside the own process";
    case live_mode::child_process: return "in a simulation; live to child processes";
    case live_mode::both: return "in a simulation; live anywhere";
  }
  return "";
}

void explain_parameters(const std::vector<parameter>& parameters, std::ostream& out) {
  for (const auto& parameter : parameters) {
    out << "  " << std::left << std::setw(12) << parameter.name << parameter.meaning << " ("
        << name_of(parameter.unit);
    if (parameter.unit == parameter_unit::word) {
      for (const auto word : parameter.words)
        out << (word == parameter.words.front() ? ": " : ", ") << word;
    } else {
      out << "; else " << parameter.default_value
          << (parameter.unit == parameter_unit::time ? " s" : "");
    }
    out << ")\n";
  }
}

void explain_fault(const fault_family& family, std::ostream& out) {
  const std::string_view effect = effect_on_processes(family.name);
  const bool needs_clients = family.live == live_mode::unsupported && !effect.empty();
  out << family.name << ": " << family.about << "\n  touches: " << name_of(family.scope)
      << "\n  happens: " << (needs_clients ? "in a simulation" : name_of(family.live))
      << "\n  live, in `check` and in workloads with clients: " << (effect.empty() ? "never" : effect)
      << '\n';
  explain_parameters(family.parameters, out);
}

void explain_workload(const workload& explained, std::ostream& out) {
  out << explained.name << ": " << explained.about << '\n';
  explain_parameters(explained.load_parameters, out);
  if (!explained.drills.empty()) out << "  drills: " << join(explained.drills, ", ") << '\n';
}

void explain_schedule(std::ostream& out) {
  out << "Every fault also takes:\n"
         "  name        needed if there are two faults of one kind\n"
         "  target      paths, such as n1/compute/grammar/workers/pool-1; * is any text (else *)\n"
         "  kind        only targets of this kind: supervisor, router, coordinator, worker,\n"
         "              shard, breaker, monitor, entrance, program or link (else all)\n"
         "  of_targets  fraction of these targets, always the same ones\n"
         "  from until  begin and end, counted from the end of the undisturbed phase\n"
         "  every lasts time from one repetition to the next, and how long each one lasts\n"
         "  ramp        time in which the fraction of affected messages grows to 100 %\n"
         "  after       the fault that causes this one; `from` counts from its first effect\n"
         "  at          begins at this moment, and at the next after `every`; it aims at its actor "
         "or node:\n";
  for (const auto& known : all_moments)
    out << "                " << std::left << std::setw(14) << known.name << known.about << '\n';
}

}  // namespace

void list_scenarios(const std::vector<std::filesystem::path>& files, const workload_list& workloads,
                    std::ostream& out) {
  for (const auto& file : files) {
    const auto loaded = load_scenario(file, workloads);
    out << std::left << std::setw(24) << clean_text(file.stem().string())
        << (loaded ? loaded->about : "cannot be read: " + loaded.error().text) << '\n';
  }
}

bool explain(const std::string& topic, const std::vector<std::filesystem::path>& scenarios,
             const workload_list& workloads, std::ostream& out) {
  if (topic == "workloads" && !workloads.empty()) {
    for (const auto& known : workloads) explain_workload(*known, out);
    return true;
  }
  if (topic == "faults") {
    for (const auto& family : fault_families()) {
      out << std::left << std::setw(18) << family.name << family.about << '\n';
    }
    out << '\n';
    explain_schedule(out);
    return true;
  }
  if (topic == "sometimes") {
    for (const auto& sometimes : sometimes_cases()) {
      out << std::left << std::setw(14) << sometimes.name << sometimes.meaning << '\n';
    }
    return true;
  }
  if (const auto* family = find_family(topic)) {
    explain_fault(*family, out);
    return true;
  }
  const auto file = std::ranges::find_if(scenarios, [&](const auto& scenario) {
    return scenario.stem().string() == topic || scenario == topic;
  });
  if (file == scenarios.end()) return false;
  const auto text = tables::read_text_file(*file, std::size_t{1} << 20U, "a scenario");
  out << clean_lines(text ? *text : text.error().text + '\n');
  return true;
}

}  // namespace troupe::chaos
