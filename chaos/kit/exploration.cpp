#include <troupe/simulation.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <ostream>

#include "chaos/kit/rule_verdicts.hpp"

namespace troupe {

namespace {

constexpr const char* seed_variable = "TROUPE_SEED";

using play_function = std::function<simulation_report(const simulation_options&)>;

// The violation of a general rule has other numbers in a smaller run.
std::string rule_of(const std::string& violation) {
  const std::string name = violation.substr(0, violation.find(':'));
  return std::ranges::count(chaos::general_rule_names, name) > 0 ? name : violation;
}

bool has_violation(const simulation_report& report, const std::string& rule) {
  return std::ranges::count(report.violations, rule_of(rule), rule_of) > 0;
}

/// Makes a failed run smaller as long as it violates the same rule.
void shrink(const play_function& play, exploration& found) {
  simulation_options options{.seed = found.failure.seed};
  const auto rule = found.failure.violations.front();
  const auto still_fails = [&](const simulation_options& smaller) {
    auto report = play(smaller);
    if (!has_violation(report, rule)) return false;
    options = smaller;
    found.failure = std::move(report);
    return true;
  };
  const auto faults = found.failure.faults;
  for (const auto& [name, times] : faults) {
    auto smaller = options;
    smaller.without_faults.insert(name);
    if (still_fails(smaller)) found.without_faults.insert(name);
  }
  constexpr duration min_time = std::chrono::milliseconds(10);
  auto smaller = options;
  do {
    smaller.max_time = found.failure.time / 2;
  } while (smaller.max_time >= min_time && still_fails(smaller));
}

/// A fault whose target matches nothing would make every test pass.
void check_faults(const std::map<std::string, std::uint64_t>& effects, exploration& found) {
  for (const auto& [fault, times] : effects) {
    if (times > 0) continue;
    found.failure.violations.push_back("the fault '" + fault +
                                       "' had no effect in any run: check its target and times");
  }
}

}  // namespace

exploration explore(std::uint64_t seeds, const play_function& play) {
  exploration found;
  std::uint64_t first = 1;
  const char* text = std::getenv(seed_variable);
  if (text) {
    const auto seed = parse_number<std::uint64_t>(text);
    if (!seed) {
      found.failure.violations.push_back(std::string(seed_variable) + " is not a seed: " + text);
      return found;
    }
    first = seeds = *seed;
  }
  std::map<std::string, std::uint64_t> effects;  // of each fault, in all runs
  for (auto seed = first; seed <= seeds; ++seed) {
    auto report = play({.seed = seed});
    ++found.runs;
    for (const auto& [fault, times] : report.faults) effects[fault] += times;
    if (report.passed()) continue;
    found.failure = std::move(report);
    shrink(play, found);
    return found;
  }
  if (!text) check_faults(effects, found);  // a fault may miss the requests of one seed
  return found;
}

std::ostream& operator<<(std::ostream& out, const exploration& found) {
  if (found.passed()) return out << found.runs << " seeds passed\n";
  out << found.failure;
  for (const auto& fault : found.without_faults) {
    out << "  it also fails without the fault " << fault << '\n';
  }
  if (found.failure.seed == 0) return out;  // it is about all runs together
  return out << "  to replay it: " << seed_variable << "=" << found.failure.seed << '\n';
}

}  // namespace troupe
