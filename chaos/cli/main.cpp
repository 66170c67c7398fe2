#include <unistd.h>
#include <CLI/CLI.hpp>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>

#include <troupe/support/clean_lines.hpp>
#include "chaos/check/standard_faults.hpp"
#include "chaos/cli/check_command.hpp"
#include "chaos/cli/cluster_command.hpp"
#include "chaos/cli/commands.hpp"
#include "chaos/cli/workloads.hpp"
#include "chaos/kit/live_node.hpp"
#include "chaos/programs/programs_command.hpp"

namespace troupe::chaos {
namespace {

constexpr const char* examples =
    "Examples:\n"
    "  troupe-chaos check --requests samples.jsonl -- troupe serve model.py:Scorer --workers 4\n"
    "  troupe-chaos list\n"
    "  troupe-chaos simulate one_worker_crash --seed 7 --report crash.html\n"
    "  troupe-chaos run node_gone\n"
    "  troupe-chaos explain faults\n"
    "  troupe-chaos swarm --seeds 1000 --jobs 2\n\n"
    "Exit codes: 0 PASS, 1 FAIL, 2 usage, 3 INCONCLUSIVE (a fault never fired).";

// Looks at TROUPE_CHAOS_SCENARIOS, then beside the installed program, then in the source tree that
// contains the build folder.
std::filesystem::path find_scenarios() {
  if (const char* configured = std::getenv("TROUPE_CHAOS_SCENARIOS")) return configured;
  std::error_code error;
  auto folder = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  const auto installed = folder.parent_path() / "share" / "troupe" / "scenarios";
  if (std::filesystem::is_directory(installed, error)) return installed;
  for (; folder.has_relative_path(); folder = folder.parent_path()) {
    const auto in_source_tree = folder / "chaos" / "scenarios";
    if (std::filesystem::is_directory(in_source_tree, error)) return in_source_tree;
  }
  return "chaos/scenarios";
}

// CLI11 alone would accept -1 as a very large number.
CLI::Validator seed_validator() {
  return {[](const std::string& text) -> std::string {
            const bool digits = !text.empty() && text.find_first_not_of("0123456789") == text.npos;
            return digits ? "" : "'" + text + "' is no seed: it is a number from 0 on";
          },
          "", "seed"};
}

CLI::App& add_cluster_subcommand(CLI::App& program, cluster_request& request) {
  auto& command = *program.add_subcommand(
      "cluster", "Break the membership, calls and leases of simulated clusters");
  command.add_option("--seeds", request.seeds, "How many clusters (100)")
      ->check(CLI::PositiveNumber);
  command.add_option("--first", request.first, "The first seed (1)")->check(seed_validator());
  command.add_option("--rounds", request.rounds, "Scenarios for each cluster (5)")
      ->check(CLI::PositiveNumber);
  command.add_option("--only", request.scenarios, "Only these scenarios")
      ->delimiter(',')
      ->check(CLI::IsMember(request.scenarios));
  command.add_flag("--log", request.shows_log, "Print the logs of all nodes");
  command.add_option("--scale", request.scale, "Measure clusters of these sizes instead")
      ->delimiter(',')
      ->check(CLI::Range(2, 2000));
  command.footer(
      "Examples:\n  troupe-chaos cluster --seeds 2000 --only partition,one-way,isolate\n"
      "  troupe-chaos cluster --seeds 1 --rounds 1 --only pause --log\n  troupe-chaos cluster "
      "--scale 10,100");
  return command;
}

CLI::App& add_check_subcommand(CLI::App& program, check_request& request) {
  auto& command = *program.add_subcommand(
      "check", "Test your service with standard faults: check OPTIONS -- PROGRAM ARGUMENTS");
  command.add_option("--requests", request.samples_file, "A file with a JSON request in each line")
      ->required();
  command.add_option("--route", request.route, "Where to POST them (the only /v1/services/NAME)");
  command.add_option("--nodes", request.nodes, "Run it as a cluster, and break nodes too (1)")
      ->check(CLI::Range(1, 32));
  auto* const file =
      command.add_option("--scenario", request.scenario_file, "Run this file instead");
  for (auto* names : {command.add_option("--only", request.only, "Only these faults, with commas"),
                      command.add_option("--skip", request.skipped, "All faults but these")}) {
    names->delimiter(',')->allow_extra_args(false)->excludes(file);
    names->check(CLI::IsMember(standard_fault_names(true)).description(""));
  }
  command.add_option("--read", request.read, "Shows the state of a key: JSON, or a path to GET")
      ->excludes(file);
  command.add_flag("--strict", request.is_strict, "Let the last four faults fail, not just warn");
  command.add_option("--deadline", request.deadline, "Of the callers (20 latencies, at least 2s)")
      ->excludes(file);
  command.add_option("--set", request.settings, "KEY=VALUE for all nodes")->allow_extra_args(false);
  command.add_option("--start-time", request.start_time, "For the program to get ready (90s)");
  command.add_option("--seed", request.seed, "Of the random load (1)")->check(seed_validator());
  command.add_flag_callback(
      "--quick", [&request] { request.tries_remedies = false; },
      "Do not run a failed fault again with the setting that may help");
  command.add_option("--report", request.html_file, "The HTML page (troupe-check.html)");
  command.add_option("--junit", request.junit_file, "The JUnit XML (troupe-check.xml)");
  command.footer(
      "The program runs on loopback with a temporary store, and sends no notification.\n"
      "Faults: " + join(standard_fault_names(true), ", ") + ".\n\n"
      "Examples:\n"
      "  troupe-chaos check --requests samples.jsonl -- troupe serve model.py:Scorer --workers 4\n"
      "  troupe-chaos check --requests samples.jsonl --nodes 3 --only killed_node -- ./shop\n"
      "  troupe-chaos check --requests adds.jsonl --read '{}' --strict -- ./shop\n\n"
      "Exit codes: 0 PASS, 1 FAIL, 2 usage, a rejected sample or no start, 3 INCONCLUSIVE (a fault\n"
      "could not apply), 128 + N after the signal N.");
  return command;
}

// Returns how many arguments are left. CLI11 would split one such as [1,2] of the checked program.
int take_checked_command(std::span<const char* const> arguments, check_request& request) {
  const auto dashes = std::ranges::find(arguments, std::string_view("--"));
  if (dashes == arguments.end() || std::string_view(arguments[1]) != "check")
    return static_cast<int>(arguments.size());
  request.command.assign(dashes + 1, arguments.end());
  return static_cast<int>(dashes - arguments.begin());
}

int run(int count, char** values) {
  const std::span<const char* const> arguments(values, static_cast<std::size_t>(count));
  if (is_live_node(arguments)) return serve_live_node(arguments, shipped_workloads());
  CLI::App program{"Injects faults into Troupe and checks whether it keeps its guarantees."};
  program.require_subcommand(1);
  program.footer(examples);
  terminal terminal{.out = std::cout,
                    .err = std::cerr,
                    .colors = isatty(STDOUT_FILENO) == 1 && std::getenv("NO_COLOR") == nullptr,
                    .progress = isatty(STDERR_FILENO) == 1,
                    .scenarios = find_scenarios(),
                    .workloads = shipped_workloads()};

  check_request check_args;
  auto& check_subcommand = add_check_subcommand(program, check_args);
  // The command then says that the dashes are missing.
  check_subcommand.allow_extras(std::ranges::count(arguments, std::string_view("--")) == 0);

  simulate_request simulate_args;
  auto& simulate_subcommand =
      *program.add_subcommand("simulate", "Run a scenario in virtual time");
  simulate_subcommand
      .add_option("scenario", simulate_args.scenario, "A file, or the name of a shipped scenario")
      ->required();
  auto* seed_option =
      simulate_subcommand
          .add_option("--seed", simulate_args.seed, "The same seed gives the same run (1)")
          ->check(seed_validator());
  simulate_subcommand.add_flag("--json", simulate_args.json, "Print one JSON object");
  std::string stages = "modelled";
  simulate_subcommand
      .add_option("--stages", stages, "What stages compute: modelled (cheap) or real")
      ->check(CLI::IsMember({"modelled", "real"}));
  simulate_subcommand.add_option("--costs", simulate_args.costs,
                                 "Costs of the stages, written by bench_stage_costs");
  simulate_subcommand.add_option("--report", simulate_args.report, "Write an HTML page here");
  simulate_subcommand.add_flag(
      "--control,!--no-control", simulate_args.control,
      "Also the run of the same seed without faults, to compare (unless --json)");
  simulate_subcommand.footer(
      "Example:\n  troupe-chaos simulate everything_at_once --seed 3 --json");

  live_request live_args;
  auto& run_subcommand =
      *program.add_subcommand("run", "Run a scenario live: real threads and processes");
  run_subcommand
      .add_option("scenario", live_args.scenario, "A file, or the name of a shipped scenario")
      ->required();
  run_subcommand
      .add_option("--in", live_args.mode,
                  "own: nodes in this process; child: `troupe node` processes; auto: what the "
                  "faults need (auto)")
      ->check(CLI::IsMember({"auto", "own", "child"}));
  auto& node_option = *run_subcommand.add_option(
      "--node", live_args.node,
      "URL of a node that runs on this machine; it must have chaos.allowed and chaos.key_file");
  auto& key_option =
      *run_subcommand.add_option("--key-file", live_args.key_file, "The key that it wants to see");
  node_option.needs(&key_option);
  key_option.needs(&node_option);
  run_subcommand
      .add_option("--token-file", live_args.token_file, "Its bearer token, where it has one")
      ->needs(&node_option);
  auto* live_seed_option =
      run_subcommand.add_option("--seed", live_args.seed, "Of the random load and faults (1)")
          ->check(seed_validator());
  run_subcommand.add_option("--set", live_args.settings, "KEY=VALUE for all nodes")
      ->allow_extra_args(false);
  run_subcommand.add_option(
      "--keep", live_args.folder,
      "A new folder that keeps the logs and stores of the workload `modules`");
  run_subcommand.add_flag("--json", live_args.json, "Print one JSON object");
  run_subcommand.add_option("--report", live_args.report, "Write an HTML page here");
  run_subcommand.footer(
      "Every fault is lifted within a second of the end of this program, however it ends.\n"
      "Examples:\n  troupe-chaos run paused_node --report pause.html\n"
      "  troupe-chaos run standstill --node http://127.0.0.1:8080 --key-file key");

  swarm_request swarm_args;
  auto& swarm_subcommand =
      *program.add_subcommand("swarm", "Run scenarios that are drawn from seeds");
  swarm_subcommand.add_option("--seeds", swarm_args.seeds, "How many (100)")
      ->check(CLI::PositiveNumber);
  swarm_subcommand.add_option("--first", swarm_args.first, "The first seed (1)")
      ->check(seed_validator());
  swarm_subcommand.add_option("--jobs", swarm_args.jobs, "At once (1)")->check(CLI::Range(1, 64));
  swarm_subcommand.add_flag("!--without-faults", swarm_args.with_faults,
                            "The same scenarios with nothing broken: no alarm may be raised");
  swarm_subcommand.add_flag("--stop-at-failure", swarm_args.stop_at_failure,
                            "Stop at the first failure, and do not shrink it");
  swarm_subcommand.add_flag(
      "--guided", swarm_args.guided,
      "Vary scenarios that reached something new, and list what was not reached");
  swarm_subcommand.add_flag("--coverage", swarm_args.shows_coverage,
                            "List what was not reached, also without --guided");
  swarm_subcommand.add_option("--workload", swarm_args.workload,
                              "What they run, see `explain workloads` (discovery)");
  swarm_subcommand.add_option("--output", swarm_args.folder,
                              "Folder for failures, shrunk and replayable (chaos-failures)");
  swarm_subcommand.footer("Example:\n  troupe-chaos swarm --seeds 1000 --jobs 2");

  programs::programs_request programs_args{.shows_progress = terminal.progress};
  auto& programs_subcommand = *program.add_subcommand(
      "programs", "Draw whole programs from seeds, and check that accepted work gets done");
  programs_subcommand.add_option("--seeds", programs_args.seeds, "How many (100)")
      ->check(CLI::Range(1, 1'000'000'000));
  programs_subcommand.add_option("--first", programs_args.first, "The first seed (1)")
      ->check(seed_validator());
  programs_subcommand.add_option("--jobs", programs_args.jobs, "At once (1)")
      ->check(CLI::Range(1, 64));
  programs_subcommand.add_flag("--without-faults", programs_args.is_calm,
                               "Only the light, steady loads: no alarm may be raised");
  programs_subcommand.add_flag("--known", programs_args.reports_known,
                               "Also fail for the known failures, and shrink them");
  programs_subcommand.add_flag("--show", programs_args.shows_programs, "Print each program");
  programs_subcommand
      .add_option("--shrink", programs_args.max_shrunk, "How many failures are shrunk (3)")
      ->check(CLI::Range(0, 1'000'000));
  programs_subcommand.footer(
      "Examples:\n  troupe-chaos programs --seeds 2000 --jobs 2\n"
      "  troupe-chaos programs --first 17 --seeds 1 --show --known");

  cluster_request cluster_args;
  cluster_args.shows_progress = terminal.progress;
  const auto& cluster_subcommand = add_cluster_subcommand(program, cluster_args);

  table_request table_args;
  auto& table_subcommand =
      *program.add_subcommand("table", "What clients see in each scenario, as a Markdown table");
  table_subcommand.add_option("scenarios", table_args.scenarios, "Only these (all shipped ones)");
  table_subcommand.add_option("--compare", table_args.compare_with,
                              "Print only rows that differ from this table, and exit with 1");
  table_subcommand.footer("Example:\n  troupe-chaos table --compare chaos/scenario_results.md");

  std::vector<std::string> files;
  auto& validate_subcommand =
      *program.add_subcommand("validate", "Check scenarios and run nothing");
  validate_subcommand.add_option("scenarios", files)->required();
  auto& list_subcommand = *program.add_subcommand("list", "The shipped scenarios");
  std::string topic;
  auto& explain_subcommand = *program.add_subcommand(
      "explain", "A fault, a scenario, `faults`, `workloads` or `sometimes`");
  explain_subcommand.add_option("name", topic)->required();

  try {
    program.parse(take_checked_command(arguments, check_args), values);
  } catch (const CLI::ParseError& error) {
    std::ostringstream complaint;
    const int status = program.exit(error, std::cout, complaint);
    std::cerr << clean_lines(complaint.str());
    return status == 0 ? 0 : 2;
  }
  simulate_args.seed_given = seed_option->count() > 0;
  live_args.seed_given = live_seed_option->count() > 0;
  simulate_args.real_stages = stages == "real";
  if (check_subcommand.parsed()) return check_command(check_args, terminal);
  if (simulate_subcommand.parsed()) return simulate_command(simulate_args, terminal);
  if (run_subcommand.parsed()) return run_command(live_args, terminal);
  if (swarm_subcommand.parsed()) return swarm_command(swarm_args, terminal);
  if (programs_subcommand.parsed())
    return programs::programs_command(programs_args, terminal.out, terminal.err);
  if (cluster_subcommand.parsed()) return cluster_command(cluster_args, terminal.out, terminal.err);
  if (table_subcommand.parsed()) return table_command(table_args, terminal);
  if (validate_subcommand.parsed()) return validate_command(files, terminal);
  if (list_subcommand.parsed()) return list_command(terminal);
  return explain_command(topic, terminal);
}

}  // namespace
}  // namespace troupe::chaos

int main(int count, char** values) {
  std::signal(SIGPIPE, SIG_IGN);  // writing to a closed pipe returns an error instead
  try {
    return troupe::chaos::run(count, values);
  } catch (const std::exception& error) {
    std::cerr << "troupe-chaos: " << troupe::clean_lines(error.what()) << '\n';
    return 2;
  }
}
