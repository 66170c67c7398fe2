#include "chaos/engine/scenario/scenario_reader.hpp"

#include <troupe/load_options.hpp>
#include <troupe/module_declaration.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <ranges>

#include <troupe/tables/saved_text.hpp>
#include "chaos/engine/history/sometimes.hpp"
#include "chaos/engine/scenario/yaml_fields.hpp"
#include "chaos/engine/scenario/yaml_limits.hpp"
#include "runtime/config/keys.hpp"
#include "runtime/config/yaml_advice.hpp"

namespace troupe::chaos {

namespace {

std::vector<std::string_view> family_names() {
  std::vector<std::string_view> out;
  for (const auto& family : fault_families()) out.push_back(family.name);
  return out;
}

/// Whether the workload has retired this name, which is then left out of a stored replay and a problem elsewhere.
bool report_if_retired(const std::string& name, const YAML::Node& node, scenario& scenario,
                       problems& problems) {
  if (!scenario.workload || !scenario.workload->retired.contains(name)) return false;
  if (scenario.replay && scenario.replay->saved_version < replay_info::version) {
    scenario.replay->left_out.push_back(name);
  } else {
    problems.add(node, concat({"the workload '", scenario.workload->name, "' has no ", name, ": ",
                               scenario.workload->retired.at(name)}));
  }
  return true;
}

void read_phases(const YAML::Node& node, scenario& scenario, problems& problems) {
  yaml_fields fields(node, "time", problems);
  fields.time("before", scenario.before);
  fields.time("during", scenario.during);
  fields.time("after", scenario.after);
  fields.finish();
}

void read_invariants(const YAML::Node& node, scenario& scenario, problems& problems) {
  if (!node.IsSequence())
    return problems.add(node, "this must be a list of names: [goodput, full_recovery]");
  std::vector<std::string>& chosen = scenario.callers.invariants;
  for (const auto& entry : node) {
    const std::string& name = entry.Scalar();
    if (std::ranges::count(caller_invariant_names, name) == 0) {
      problems.add(entry, concat({"there is no invariant '", name, "'; there are ",
                                  join(caller_invariant_names, ", ")}));
    }
    if (name == "goodput" && scenario.callers.capacity == 0)
      problems.add(entry,
                   "goodput needs expect.capacity: the requests a second that all nodes can serve");
    if (std::ranges::count(chosen, name) == 0) chosen.push_back(name);
  }
  // They replace the check of each second, unless the file asks for that too.
  if (!chosen.empty()) scenario.steady = {.good = 0, .p99 = std::chrono::hours(1)};
}

void read_expectations(const YAML::Node& node, scenario& scenario, problems& problems) {
  yaml_fields fields(node, "expect", problems);
  fields.rate("capacity", scenario.callers.capacity);
  fields.fraction("capacity_left", scenario.callers.capacity_left);
  fields.fraction("goodput", scenario.callers.goodput);
  fields.fraction("tolerance", scenario.callers.tolerance);
  fields.time("grace", scenario.callers.grace);
  fields.section("invariants",
                 [&](const YAML::Node& list) { read_invariants(list, scenario, problems); });
  fields.fraction("good", scenario.steady.good);
  fields.time("p99", scenario.steady.p99);
  fields.fraction("good_during", scenario.good_during);
  fields.fraction("abort_below", scenario.abort_below);
  fields.fraction("heap_growth", scenario.heap_growth);
  fields.time("recovery", scenario.recovery);
  std::string predictable = scenario.predictable ? "true" : "false";
  fields.word("predictable", predictable, {"true", "false"});
  scenario.predictable = predictable == "true";
  fields.finish();
}

void read_overrides(const YAML::Node& node, scenario& scenario, problems& problems) {
  if (!node.IsMap()) return problems.add(node, "config must have lines `section.key: value`");
  const auto modules =
      scenario.workload ? scenario.workload->modules : std::vector<module_definition>();
  const auto keys = config_keys(declarations_of(modules));
  if (!keys) return problems.add(node, keys.error().text);
  std::vector<std::string_view> known;
  for (const auto& known_key : *keys) known.push_back(known_key.name);
  for (const auto& entry : node) {
    const auto key = entry.first.Scalar();
    // A list or a map is passed on as its text, as on the command line.
    YAML::Emitter flow;
    flow << YAML::Flow << entry.second;
    const bool is_collection = entry.second.IsSequence() || entry.second.IsMap();
    config_request request;
    request.overrides = {{key, is_collection ? flow.c_str() : entry.second.Scalar()}};
    request.modules = modules;
    const auto loaded = load_options(request);
    if (loaded) {
      scenario.overrides.push_back(request.overrides.front());
    } else if (std::ranges::count(known, key) > 0) {
      problems.add(entry.second, loaded.error().text);
    } else if (scenario.workload) {  // Otherwise it may be the key of a module.
      auto text = "there is no configuration key '" + key + "'";
      if (const auto suggestion = did_you_mean(key, known))
        text += "; did you mean '" + *suggestion + "'?";
      problems.add(entry.first, text);
    }
  }
}

void read_parameter(yaml_fields& fields, const parameter& parameter, fault_settings& settings) {
  const std::string name(parameter.name);
  settings.set_default(parameter);
  if (parameter.unit == parameter_unit::word) {
    return fields.word(parameter.name, settings.words[name], parameter.words);
  }
  auto& number = settings.numbers[name];
  switch (parameter.unit) {
    case parameter_unit::fraction: return fields.fraction(parameter.name, number);
    case parameter_unit::bytes: return fields.bytes(parameter.name, number);
    case parameter_unit::number:
      return fields.number(parameter.name, number, parameter.min, parameter.max);
    case parameter_unit::time: {
      duration value{static_cast<duration::rep>(number * 1e9)};
      fields.time(parameter.name, value);
      number = std::chrono::duration<double>(value).count();
      return;
    }
    case parameter_unit::word: return;
  }
}

void read_load(const YAML::Node& node, scenario& scenario, problems& problems) {
  yaml_fields fields(node, "load", problems);
  fields.rate("rate", scenario.load.rate);
  fields.time("deadline", scenario.load.deadline);
  if (!scenario.workload) return;
  for (const auto& parameter : scenario.workload->load_parameters)
    read_parameter(fields, parameter, scenario.load.settings);
  constexpr std::string_view prefix = "load.";
  for (const std::string& name : std::views::keys(scenario.workload->retired)) {
    if (!name.starts_with(prefix)) continue;
    fields.section(std::string_view(name).substr(prefix.size()), [&](const YAML::Node& field) {
      report_if_retired(name, field, scenario, problems);
    });
  }
  fields.finish();
}

// Without a workload if there are none, or if the name is unknown.
scenario scenario_of_workload(yaml_fields& fields, const workload_list& workloads) {
  std::string name;
  if (workloads.empty()) {
    fields.text("workload", name);
    return {};
  }
  std::vector<std::string_view> names;
  for (const auto& known : workloads) names.push_back(known->name);
  name = names.front();
  fields.section("workload", [&](const YAML::Node&) { name.clear(); });
  fields.word("workload", name, names);
  const auto found = std::ranges::find(workloads, name, &workload::name);
  return found == workloads.end() ? scenario{} : default_scenario(*found);
}

std::vector<std::string_view> kind_names() {
  std::vector<std::string_view> out;
  for (const auto kind : all_kinds) out.push_back(to_string(kind));
  return out;
}

std::vector<std::string_view> moment_names() {
  std::vector<std::string_view> out;
  for (const auto& known : all_moments) out.push_back(known.name);
  return out;
}

void read_drills(const YAML::Node& node, scenario& scenario, problems& problems) {
  if (!node.IsSequence()) return problems.add(node, "this must be a list of names: [reload, stop]");
  if (!scenario.workload) return;
  const auto& known = scenario.workload->drills;
  for (const auto& name : node) {
    if (report_if_retired("drill " + name.Scalar(), name, scenario, problems)) continue;
    if (std::ranges::count(known, name.Scalar()) == 0)
      problems.add(name, "there is no drill named '" + name.Scalar() + "'; there are " +
                             (known.empty() ? "none" : join(known, ", ")));
    scenario.drills.push_back(name.Scalar());
  }
}

void read_fault(const YAML::Node& node, scenario& scenario, problems& problems) {
  fault_plan plan;
  yaml_fields fields(node, "a fault", problems);
  std::string family;
  fields.word("fault", family, family_names());
  plan.family = find_family(family);
  if (plan.family == nullptr) {
    if (!node.IsMap() || !node["fault"])
      problems.add(node, "a fault must say which: `fault: crash`");
    return;
  }
  if (report_if_retired("fault " + family, node, scenario, problems)) return;
  plan.name = family;
  fields.text("name", plan.name);
  fields.text("target", plan.targets.path);
  std::string kind;
  fields.word("kind", kind, kind_names());
  if (report_if_retired("kind " + kind, node, scenario, problems)) return;
  plan.targets.kind = kind_named(kind);
  fields.fraction("of_targets", plan.targets.fraction);
  fields.time("from", plan.from);
  fields.time("until", plan.until);
  fields.time("every", plan.every);
  fields.time("lasts", plan.lasts);
  fields.time("ramp", plan.ramp);
  fields.text("after", plan.after);
  std::string moment_name;
  fields.word("at", moment_name, moment_names());
  plan.at = find_moment(moment_name);
  if (plan.at != nullptr && (!plan.after.empty() || plan.ramp > duration{0}))
    problems.add(node, "a fault with `at` has neither `after` nor `ramp`");
  for (const auto& parameter : plan.family->parameters)
    read_parameter(fields, parameter, plan.settings);
  fields.finish();
  const auto has_same_name = [&](const fault_plan& other) { return other.name == plan.name; };
  if (std::ranges::any_of(scenario.faults, has_same_name)) {
    problems.add(node, "there are two faults named '" + plan.name + "': give one of them a `name`");
  }
  if (!plan.after.empty() && std::ranges::none_of(scenario.faults, [&](const fault_plan& other) {
        return other.name == plan.after;
      })) {
    problems.add(node, "after: no fault before this one is named '" + plan.after + "'");
  }
  if (plan.until == duration{0}) plan.until = scenario.during;
  if (plan.from > scenario.during || plan.until > scenario.during || plan.until < plan.from) {
    problems.add(node, "a fault's time must lie within time.during, and `from` before `until`");
  }
  scenario.faults.push_back(std::move(plan));
}

void read_replay(const YAML::Node& node, scenario& scenario, problems& problems) {
  yaml_fields fields(node, "replay", problems);
  std::size_t version = 0;
  std::size_t seed = 1;
  std::size_t last_request = 0;
  std::size_t interleaving = 0;
  // A double holds integers exactly up to here.
  constexpr std::size_t max_exact = std::size_t{1} << 53U;
  fields.count("version", version, 0, 1'000'000);
  fields.count("seed", seed, 0, max_exact);
  fields.count("last_request", last_request, 0, max_exact);
  fields.count("interleaving", interleaving, 0, max_exact);
  fields.finish();
  if (version == 0 || version > replay_info::version) {
    problems.add(node, "this is a replay of version " + std::to_string(version) +
                           ", and this program reads 1 to " + std::to_string(replay_info::version) +
                           ": use the release that saved it");
  }
  scenario.replay = {.seed = seed,
                     .last_request = last_request,
                     .interleaving = interleaving,
                     .saved_version = version};
}

void read_cases(const YAML::Node& node, std::vector<std::string>& cases, scenario& scenario,
                problems& problems) {
  if (!node.IsSequence())
    return problems.add(node, "this must be a list of names: [restart, cached]");
  for (const auto& case_name : node) {
    const auto name = case_name.Scalar();
    if (report_if_retired("case " + name, case_name, scenario, problems)) continue;
    if (find_sometimes(name) == nullptr) {
      problems.add(case_name,
                   "there is no case named '" + name + "'; see `troupe-chaos explain sometimes`");
    }
    cases.push_back(name);
  }
}

// Whether the target pattern of a fault can match anything in a scenario with so many nodes. Paths
// begin with the node: "n1/...".
bool can_match(const fault_plan& plan, std::uint32_t nodes) {
  const auto& path = plan.targets.path;
  if (path == "*") return true;
  if (path.starts_with("n") && path.size() > 1 && path[1] >= '0' && path[1] <= '9') {
    const auto number = std::strtoul(path.c_str() + 1, nullptr, 10);
    return number >= 1 && number <= nodes;
  }
  return path.starts_with("n") || path.starts_with("*") || path.starts_with("?");
}

}  // namespace

result<scenario> read_scenario(const std::string& text, const std::string& file,
                               const workload_list& workloads) {
  scenario out;
  problems problems(file);
  YAML::Node root;
  try {
    yaml_limits::check(text);
    root = YAML::Load(text);
  } catch (const YAML::Exception& exception) {
    const std::size_t line = static_cast<std::size_t>(std::max(exception.mark.line, 0)) + 1;
    return error{errc::bad_config, clean_text(concat({file, ":", std::to_string(line), ": ",
                                                      exception.msg, yaml_advice(text, line)}))};
  }
  try {
    yaml_fields fields(root, "a scenario", problems);
    out = scenario_of_workload(fields, workloads);
    out.name = clean_text(std::filesystem::path(file).stem().string());
    fields.text("name", out.name);
    fields.text("about", out.about);
    std::size_t nodes = out.nodes;
    fields.count("nodes", nodes, 1, 32);
    out.nodes = static_cast<std::uint32_t>(nodes);
    fields.section("replay", [&](const YAML::Node& node) { read_replay(node, out, problems); });
    fields.section("load", [&](const YAML::Node& node) { read_load(node, out, problems); });
    fields.section("time", [&](const YAML::Node& node) { read_phases(node, out, problems); });
    fields.section("expect",
                   [&](const YAML::Node& node) { read_expectations(node, out, problems); });
    fields.section("config", [&](const YAML::Node& node) { read_overrides(node, out, problems); });
    fields.section("faults", [&](const YAML::Node& node) {
      if (!node.IsSequence()) return problems.add(node, "faults must be a list");
      for (const auto& fault : node) {
        read_fault(fault, out, problems);
        if (!out.faults.empty() && !can_match(out.faults.back(), out.nodes)) {
          problems.add(fault, "target '" + out.faults.back().targets.path +
                                  "' matches nothing: paths begin with the node, n1 to n" +
                                  std::to_string(out.nodes) + ", or with *");
        }
      }
    });
    fields.section("drills", [&](const YAML::Node& node) { read_drills(node, out, problems); });
    fields.section("sometimes",
                   [&](const YAML::Node& node) { read_cases(node, out.sometimes, out, problems); });
    fields.section("never", [&](const YAML::Node& node) { read_cases(node, out.never, out, problems); });
    fields.finish();
    if (root.IsNull() || out.name.empty()) problems.add(root, "a scenario has at least a name");
    if (out.predictable && !out.faults.empty()) {
      problems.add(root, "expect.predictable is for scenarios without faults");
    }
  } catch (const YAML::Exception& exception) {
    problems.add(root, exception.what());
  }
  if (!problems.empty()) return error{errc::bad_config, problems.text()};
  return out;
}

result<scenario> load_scenario(const std::filesystem::path& file, const workload_list& workloads) {
  const auto text = tables::read_text_file(file, yaml_limits::max_file_bytes, "a scenario");
  if (!text) return error{errc::bad_config, clean_text(text.error().text)};
  return read_scenario(*text, file.string(), workloads);
}

}  // namespace troupe::chaos
