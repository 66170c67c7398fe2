#include "runtime/modules/alerts/known_names.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "runtime/modules/alerts/rule_settings.hpp"

namespace troupe::alerts {
namespace {

/// Whether at most one letter is added, left out, replaced, or swapped with its neighbour.
bool is_one_edit_away(std::string_view a, std::string_view b) {
  while (!a.empty() && !b.empty() && a.front() == b.front()) {
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
  while (!a.empty() && !b.empty() && a.back() == b.back()) {
    a.remove_suffix(1);
    b.remove_suffix(1);
  }
  return (a.size() <= 1 && b.size() <= 1) ||
         (a.size() == 2 && b.size() == 2 && a[0] == b[1] && a[1] == b[0]);
}

// A program has names of its own, which appear only when something happens. So a pattern that matches
// nothing counts as a mistake only if it is nearly a known name. `kafka/*` stands for a family of names.
std::string misspelling_in(std::string_view pattern, const auto& known) {
  const auto stem_of = [](std::string_view name) {
    return name.substr(0, name.find_first_of("/*"));
  };
  const std::string_view stem = stem_of(pattern);
  std::string_view nearest;
  for (const std::string_view name : known) {
    if (matches_pattern(pattern, name) || matches_pattern(name, pattern)) return {};
    if (stem == stem_of(name) && pattern.substr(stem.size()).starts_with('*')) return {};
    if (nearest.empty() && is_one_edit_away(stem, stem_of(name))) nearest = name;
  }
  if (nearest.empty()) return {};
  return concat({"nothing is known as ", pattern, "; did you mean ", nearest, "?"});
}

}  // namespace

std::string problem_of_event(const std::string& pattern) {
  constexpr std::array<std::string_view, 4> built_in{"learning_report", "restart_after_crash",
                                                     "rollback", "threat"};
  const bool can_match = std::ranges::all_of(pattern, [](char each) {
    return (each >= 'a' && each <= 'z') || (each >= '0' && each <= '9') || each == '_' ||
           each == '*';
  });
  if (!can_match) return "the name of an event has only a-z, 0-9 and _";
  return misspelling_in(pattern, built_in);
}

// Some components are listed only while they have a problem, and services not while the node starts.
std::string problem_of_component(const std::string& pattern,
                                 const std::vector<component_health>& all) {
  if (pattern.starts_with("objective ")) return "objectives need the source `objective`";
  std::vector<std::string_view> known{"alerts",  "breaker/*", "cluster", "deadlines", "detection",
                                      "kafka/*", "learning",  "load",    "models",    "node",
                                      "privacy", "rollouts",  "stages",  "store",     "threads",
                                      "tracing", "warming"};
  for (const component_health& each : all) {
    if (each.name == "node") return {};
    known.emplace_back(each.name);
  }
  return misspelling_in(pattern, known);
}

}  // namespace troupe::alerts
