#include <troupe/load_options.hpp>
#include <troupe/result.hpp>
#include <troupe/support/clean_text.hpp>

#include <algorithm>
#include <iomanip>
#include <optional>
#include <ostream>
#include <sstream>

#include <troupe/tables/saved_text.hpp>
#include "chaos/cli/commands.hpp"
#include "chaos/cli/explain.hpp"
#include "chaos/cli/html.hpp"
#include "chaos/cli/json.hpp"
#include "chaos/cli/request_timeline.hpp"
#include "chaos/cli/workloads.hpp"
#include "chaos/discovery/simulator/cost_table.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/known_failures/known_failures.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::chaos {

namespace {

result<cost_table> read_costs(const std::string& file) {
  const auto text = tables::read_text_file(file, std::size_t{1} << 20U, "a table of costs");
  if (!text) return text.error();
  return cost_table::read(*text, file);
}

// Loads the grammar model from the folder where `troupe` finds it.
result<std::shared_ptr<const grammar::grammar_model>> shipped_grammar() {
  const auto program_folder = std::filesystem::read_symlink("/proc/self/exe").parent_path();
  const auto folder = find_config_folder({}, {}, config_folders_beside(program_folder));
  if (!folder) return folder.error();
  options settings;
  settings.config_folder = folder->string();
  return detail::configured_grammar_model(settings);
}

// Repeats the run to trace the first request that violated an invariant, and prints its steps.
void print_timeline(const scenario& scenario, run_options options, const run_result& result,
                    terminal& terminal) {
  const auto traceable = std::ranges::find_if(
      result.report.violations, [](const violation& candidate) { return candidate.request > 0; });
  if (traceable == result.report.violations.end()) return;
  options.trace = traceable->request;
  const auto traced = simulate(scenario, options);
  terminal.out << '\n' << request_timeline(traceable->request, traced.history);
}

}  // namespace

void warn_if_older(const replay_info& replay, terminal& terminal) {
  if (replay.saved_version == replay_info::version) return;
  terminal.err << "troupe-chaos: warning: an earlier release saved this replay. Its load and "
                  "faults are played, but its seed gives other random choices here\n";
  if (replay.left_out.empty()) return;
  terminal.err << "troupe-chaos: warning: it is played without what its workload lacks: "
               << join(replay.left_out, ", ") << '\n';
}

std::vector<std::filesystem::path> shipped_scenarios(const terminal& terminal) {
  std::vector<std::filesystem::path> out;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(terminal.scenarios, error)) {
    if (entry.path().extension() == ".yaml") out.push_back(entry.path());
  }
  std::ranges::sort(out);
  return out;
}

exit_status simulate_command(const simulate_request& request, terminal& terminal) {
  stage_setup stages;
  if (!request.costs.empty()) {
    auto costs = read_costs(request.costs);
    if (!costs) return usage_error(terminal, costs.error().text);
    stages.costs = std::make_shared<const cost_table>(*std::move(costs));
  }
  if (request.real_stages) {
    auto model = shipped_grammar();
    if (!model) return usage_error(terminal, model.error().text);
    stages.real_stages = std::make_shared<const worker::stage_table>(
        worker::make_stage_table(nullptr, *std::move(model)));
  }
  auto loaded = load_scenario(find_scenario(request.scenario, terminal), shipped_workloads(stages));
  if (!loaded) return usage_error(terminal, loaded.error().text);
  const auto& loaded_scenario = *loaded;
  run_options options;
  options.seed = request.seed;
  if (loaded_scenario.replay) {
    if (!request.seed_given) options.seed = loaded_scenario.replay->seed;
    options.last_request = loaded_scenario.replay->last_request;
    options.interleaving = loaded_scenario.replay->interleaving;
    warn_if_older(*loaded_scenario.replay, terminal);
  }
  const auto result = simulate(loaded_scenario, options);
  std::optional<run_result> control;
  if (request.control.value_or(!request.json || !request.report.empty())) {
    auto control_options = options;
    control_options.with_faults = false;
    control = simulate(loaded_scenario, control_options);
  }
  const auto* control_result = control ? &*control : nullptr;
  if (request.json) {
    terminal.out << to_json(loaded_scenario, options, result, control_result) << '\n';
  } else {
    summarize(loaded_scenario, options, result, control_result, terminal);
    print_timeline(loaded_scenario, options, result, terminal);
  }
  if (!request.report.empty() &&
      !write_page(request.report, to_html(loaded_scenario, options, result, control_result),
                  terminal)) {
    return 2;
  }
  return status_of(result.report.verdict);
}

exit_status validate_command(const std::vector<std::string>& files, terminal& terminal) {
  exit_status status = 0;
  for (const auto& file : files) {
    const auto loaded = load_scenario(find_scenario(file, terminal), terminal.workloads);
    if (!loaded) {
      terminal.err << loaded.error().text << '\n';
      status = 2;
    } else {
      terminal.out << clean_text(file) << ": holds, " << loaded->faults.size() << " faults\n";
    }
  }
  return status;
}

exit_status list_command(terminal& terminal) {
  const auto files = shipped_scenarios(terminal);
  if (files.empty()) return usage_error(terminal, "no scenarios in " + terminal.scenarios.string());
  for (const auto& file : files) {
    std::ostringstream line;
    list_scenarios({file}, terminal.workloads, line);
    const std::set<std::string> known = known_failures_of(file.stem().string());
    terminal.out << line.view().substr(0, line.view().size() - 1);
    if (!known.empty()) terminal.out << " (known failure: " << join(known, ", ") << ')';
    terminal.out << '\n';
  }
  return 0;
}

exit_status explain_command(const std::string& topic, terminal& terminal) {
  if (explain(topic, shipped_scenarios(terminal), terminal.workloads, terminal.out)) return 0;
  return usage_error(terminal, "there is no fault and no scenario '" + topic +
                                   "'; see `troupe-chaos list` and `troupe-chaos explain faults`");
}

}  // namespace troupe::chaos
