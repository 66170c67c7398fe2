#include "chaos/known_failures/known_failures.hpp"

#include <troupe/support/text.hpp>

#include <array>
#include <iomanip>
#include <sstream>

namespace troupe::chaos {

std::map<std::string_view, std::string_view> known_failure_files();  // see troupe_embed

namespace {

constexpr std::array<std::string_view, 4> suites{"simulate", "check", "matrix", "programs"};

bool remove_matches(const known_failure& failure, run_report& report) {
  const auto removed = std::erase_if(report.violations, [&](const violation& found) {
    if (!failure.matches(found)) return false;
    std::erase(report.reasons, concat({found.invariant, ": ", found.text}));
    return true;
  });
  if (report.violations.empty()) report.verdict = report.verdict_without_violations;
  return removed > 0;
}

}  // namespace

known_failure_list read_known_failures(std::string_view text, std::string_view suite) {
  known_failure_list known;
  std::istringstream lines{std::string(text)};
  std::size_t number = 1;
  for (std::string line; std::getline(lines, line); ++number) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string first_word;
    if (!(words >> first_word)) continue;
    known_failure failure;
    words >> failure.scenario_name >> failure.invariant >> std::quoted(failure.text);
    for (std::string name; words >> name;) failure.faults.push_back(name);
    if (std::ranges::count(suites, first_word) == 0 || failure.invariant.empty()) {
      throw std::invalid_argument(
          concat({"known_failures.txt:", std::to_string(number), ": expected `", join(suites, "|"),
                  " NAME RULE [\"TEXT\" [WORD...]]`"}));
    }
    if (first_word == suite) known.push_back(std::move(failure));
  }
  return known;
}

known_failure_list known_failures(std::string_view suite) {
  return read_known_failures(known_failure_files().at("known_failures.txt"), suite);
}

std::set<std::string> known_failures_of(const std::string& scenario_name) {
  std::set<std::string> invariants;
  for (const known_failure& failure : known_failures()) {
    if (failure.scenario_name == scenario_name) invariants.insert(failure.invariant);
  }
  return invariants;
}

std::vector<std::string> surprises(const known_failure_list& known,
                                   const std::string& scenario_name, run_report report) {
  for (const known_failure& failure : known) {
    if (failure.scenario_name != scenario_name || remove_matches(failure, report)) continue;
    report.reasons.push_back(
        concat({failure.invariant, " \"", failure.text,
                "\" no longer fails: delete its line in chaos/known_failures.txt"}));
  }
  return std::move(report.reasons);
}

std::set<std::string> remove_known_failures(const known_failure_list& known, const scenario& drawn,
                                            run_report& report) {
  std::set<std::string> names;
  if (drawn.callers.invariants.empty()) return names;  // Other workloads have no known failure.
  for (const known_failure& failure : known) {
    const bool has_cause = std::ranges::any_of(report.faults, [&](const auto& fired) {
      // The swarm numbers its short faults: "pause_2".
      const std::string name =
          fired.first.substr(0, fired.first.find_last_not_of("_0123456789") + 1);
      return fired.second > 0 && std::ranges::count(failure.faults, name) > 0;
    });
    if (has_cause && remove_matches(failure, report)) names.insert(failure.scenario_name);
  }
  return names;
}

}  // namespace troupe::chaos
