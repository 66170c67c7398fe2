#include <cstdio>
#include <ostream>
#include <set>
#include <vector>

#include <troupe/tables/saved_text.hpp>
#include "chaos/cli/commands.hpp"
#include "chaos/engine/runner/simulate.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/known_failures/known_failures.hpp"

#include <troupe/support/clean_text.hpp>

namespace troupe::chaos {

namespace {

constexpr const char* page_start =
    "# What clients see in each scenario\n\n"
    "Each [scenario](../docs/guides/chaos.md) is simulated with seed 1. The columns count its requests "
    "by their\n"
    "answers: complete, partial or cached, or an error. The latencies are those while the faults\n"
    "last. The run is the same on every machine, so a difference means that the behaviour of "
    "Troupe\n"
    "has changed. A test compares this page. If the change is intended, write the page again:\n"
    "`troupe-chaos table > chaos/scenario_results.md`.\n\n"
    "| scenario | requests | whole | partial | cached | errors | p50 | p99 | restarts | steady "
    "after "
    "|\n|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n";

std::string milliseconds(duration time) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f ms",
                std::chrono::duration<double, std::milli>(time).count());
  return text;
}

std::string row_of(const std::string& name, const run_result& result) {
  const auto& report = result.report;
  std::vector<duration> latencies;
  for (const auto& request : result.history.requests) {
    const bool is_disturbed =
        request.intended >= report.phases.disturbed && request.intended < report.phases.healed;
    if (is_disturbed && request.answer_count > 0) latencies.push_back(request.latency());
  }
  std::uint64_t errors = report.accepted;
  const auto count_of = [&](const char* outcome) {
    const auto found = report.outcomes.find(outcome);
    const auto count = found == report.outcomes.end() ? 0 : found->second;
    errors -= count;
    return std::to_string(count);
  };
  std::string row = "| " + name + " | " + std::to_string(report.accepted);
  for (const auto* outcome : {"whole", "partial", "cached"}) row += " | " + count_of(outcome);
  row += " | " + std::to_string(errors);
  for (const auto fraction : {0.5, 0.99})
    row += " | " + milliseconds(quantile(latencies, fraction));
  return row + " | " + std::to_string(report.restarts) + " | " + milliseconds(report.steady_after) +
         " |";
}

result<std::set<std::string>> read_lines(const std::string& file) {
  std::set<std::string> out;
  if (file.empty()) return out;
  const auto text = tables::read_text_file(file, std::size_t{1} << 20U, "a table of results");
  if (!text) return text.error();
  for (std::string_view rest = *text; !rest.empty();) out.emplace(tables::take_line(rest));
  if (out.empty()) return error{errc::bad_input, file + ": is empty"};
  return out;
}

}  // namespace

exit_status table_command(const table_request& request, terminal& terminal) {
  const auto lines = read_lines(request.compare_with);
  if (!lines) return usage_error(terminal, lines.error().text);
  const std::set<std::string>& known = *lines;
  std::vector<std::filesystem::path> files;
  for (const auto& name : request.scenarios) files.push_back(find_scenario(name, terminal));
  if (files.empty()) files = shipped_scenarios(terminal);
  if (known.empty()) terminal.out << page_start;
  exit_status status = 0;
  auto stale = known;  // rows of no scenario
  for (const auto& file : files) {
    const auto loaded = load_scenario(file, terminal.workloads);
    if (!loaded) return usage_error(terminal, loaded.error().text);
    const auto result = simulate(*loaded, {.seed = 1});
    if (!surprises(known_failures(), loaded->name, result.report).empty()) {
      terminal.out << "FAIL " << loaded->name
                   << ": its results are not worth a row; see `troupe-chaos simulate "
                   << loaded->name << "`\n";
      return 1;
    }
    const auto row = row_of(loaded->name, result);
    stale.erase(row);
    if (known.contains(row)) continue;
    terminal.out << row << '\n';
    if (!known.empty()) status = 1;
  }
  if (!request.scenarios.empty()) return status;
  for (const auto& row : stale) {
    if (!row.starts_with("| ") || row.starts_with("| scenario ")) continue;
    terminal.out << "no longer right: " << clean_text(row) << '\n';
    status = 1;
  }
  return status;
}

}  // namespace troupe::chaos
