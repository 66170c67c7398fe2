#pragma once

#include <cstdint>
#include <filesystem>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// The output streams and settings that the program passes to a command.
struct terminal {
  std::ostream& out;
  std::ostream& err;
  bool colors = false;              // `out` is a terminal and NO_COLOR is not set
  bool progress = false;            // `err` is a terminal
  std::filesystem::path scenarios;  // folder of the shipped scenarios
  workload_list workloads;
};

/// 0 for PASS, 1 for FAIL, 2 for wrong usage, 3 for INCONCLUSIVE.
using exit_status = int;

struct simulate_request {
  std::string scenario;  // a file, or the name of a shipped scenario
  std::uint64_t seed = 1;
  bool seed_given = false;
  bool json = false;
  bool real_stages = false;
  // Whether to run the same seed without faults too, for comparison. By default this is done unless
  // only JSON is written.
  std::optional<bool> control;
  std::string costs;   // a cost table file; empty means the built-in table
  std::string report;  // an HTML page to write; empty means none
};

struct live_request {
  std::string scenario;
  std::string mode = "auto";  // own, child, or auto (what the faults need)
  std::string node;           // URL of a running node; empty means that nodes are started
  std::string key_file;       // file with the chaos key of that node
  std::string token_file;     // file with its bearer token; empty means none
  std::vector<std::string> settings;  // KEY=VALUE, after the `config` of the scenario
  std::string folder;                 // keeps the files of the nodes of a workload with clients
  std::uint64_t seed = 1;
  bool seed_given = false;
  bool json = false;
  std::string report;
};

struct swarm_request {
  std::uint64_t seeds = 100;
  std::uint64_t first = 1;
  std::uint32_t jobs = 1;
  bool with_faults = true;
  bool stop_at_failure = false;  // without making it smaller
  bool guided = false;           // varies scenarios that reached something new
  bool shows_coverage = false;   // also without guidance
  std::string folder = "chaos-failures";
  std::string workload;  // empty means the default
};

struct table_request {
  std::vector<std::string> scenarios;  // empty: all shipped ones
  std::string compare_with;            // a table; only rows that differ from it are printed
};

[[nodiscard]] exit_status simulate_command(const simulate_request& request, terminal& terminal);
[[nodiscard]] exit_status run_command(const live_request& request, terminal& terminal);
[[nodiscard]] exit_status swarm_command(const swarm_request& request, terminal& terminal);
/// Prints what clients see in each scenario, as a page. Returns 1 if a row differs from the table that
/// it is compared with.
[[nodiscard]] exit_status table_command(const table_request& request, terminal& terminal);
[[nodiscard]] exit_status validate_command(const std::vector<std::string>& files,
                                           terminal& terminal);
[[nodiscard]] exit_status list_command(terminal& terminal);
[[nodiscard]] exit_status explain_command(const std::string& topic, terminal& terminal);

/// Finds a scenario by its path or by the name of a shipped scenario.
[[nodiscard]] std::filesystem::path find_scenario(const std::string& name_or_file,
                                                  const terminal& terminal);
[[nodiscard]] exit_status status_of(run_verdict verdict) noexcept;
[[nodiscard]] exit_status usage_error(terminal& terminal, const std::string& message);
/// Says what differs from the run that an earlier release has saved.
void warn_if_older(const replay_info& replay, terminal& terminal);
/// Prints a summary of a run for people. `control` may be null.
void summarize(const scenario& scenario, const run_options& options, const run_result& result,
               const run_result* control, terminal& terminal);
/// Writes the page. If that fails, prints a message and returns false.
[[nodiscard]] bool write_page(const std::string& file, const std::string& page, terminal& terminal);

/// The files of the shipped scenarios, sorted by name.
[[nodiscard]] std::vector<std::filesystem::path> shipped_scenarios(const terminal& terminal);

}  // namespace troupe::chaos
