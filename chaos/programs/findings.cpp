#include "chaos/programs/findings.hpp"

#include <sstream>

#include "chaos/kit/rule_verdicts.hpp"

namespace troupe::chaos::programs {
namespace {

constexpr int max_shrinking_runs = 100;

// A word lists alternatives, as in "send|publish". "seed=7" names an example.
bool has_features(const known_failure& failure, const std::set<std::string>& features) {
  return std::ranges::all_of(failure.faults, [&](const std::string& word) {
    std::istringstream alternatives(word);
    for (std::string feature; std::getline(alternatives, feature, '|');) {
      if (features.contains(feature)) return true;
    }
    return word.starts_with("seed=");
  });
}

template <class Values>
void erase_at(Values& values, std::size_t index) {
  values.erase(values.begin() + static_cast<std::ptrdiff_t>(index));
}

bool is_complete(const program& smaller) {
  const std::vector<std::size_t> used = smaller.used_operations();
  return (!used.empty() || smaller.actors || smaller.families || smaller.ledgers) &&
         std::ranges::all_of(smaller.troubles, [&](const trouble_plan& trouble) {
           return (!trouble.has_target() || std::ranges::count(used, trouble.target) > 0) &&
                  (!trouble.is_caller() || std::ranges::count(used, trouble.root) > 0);
         });
}

std::vector<std::optional<actor_plan>> smaller_actors(const std::optional<actor_plan>& plan) {
  if (!plan) return {};
  std::vector<std::optional<actor_plan>> variants(1);
  const auto next = [&]() -> actor_plan& { return variants.emplace_back().emplace(*plan); };
  next().service.options.clear();
  next().burst = 1;
  next().keys = 1;
  next().has_caf_actor = false;
  for (std::size_t index = 0; index < plan->actions.size(); ++index)
    erase_at(next().actions, index);
  return variants;
}

/// For families and ledgers.
template <class Plan>
std::vector<std::optional<Plan>> smaller_plans(const std::optional<Plan>& plan) {
  if (!plan) return {};
  std::vector<std::optional<Plan>> variants(1);
  const auto next = [&]() -> Plan& { return variants.emplace_back().emplace(*plan); };
  next().service.options.clear();
  next().has_hooks = false;
  for (std::size_t index = 0; index < plan->actions.size(); ++index)
    erase_at(next().actions, index);
  return variants;
}

/// Those that remove the most come first.
std::vector<program> variants_of(const program& failing) {
  std::vector<program> variants;
  const auto next = [&]() -> program& { return variants.emplace_back(failing); };
  for (std::size_t index = 0; index < failing.troubles.size(); ++index)
    erase_at(next().troubles, index);
  for (std::size_t index = 0; index < failing.loads.size(); ++index) erase_at(next().loads, index);
  for (const auto& smaller : smaller_actors(failing.actors)) next().actors = smaller;
  for (const auto& smaller : smaller_plans(failing.families)) next().families = smaller;
  for (const auto& smaller : smaller_plans(failing.ledgers)) next().ledgers = smaller;
  for (std::uint32_t nodes = 1; nodes < failing.nodes; ++nodes) next().nodes = nodes;
  for (const std::size_t used : failing.used_operations()) {
    for (std::size_t index = 0; index < failing.operations[used].children.size(); ++index)
      erase_at(next().operations[used].children, index);
  }
  for (const std::size_t used : failing.used_services()) next().services[used].options.clear();
  for (const std::size_t used : failing.used_operations()) {
    next().operations[used].count = 1;
    next().operations[used].erases = false;
    next().operations[used].sleep = {};
    next().operations[used].cost = {};
  }
  for (std::size_t index = 0; index < failing.loads.size(); ++index)
    next().loads[index].retries = false;
  for (std::size_t index = 0; index < failing.troubles.size(); ++index)
    next().troubles[index].amount -= failing.troubles[index].amount / 2;
  std::erase_if(variants, [text = describe(failing)](const program& smaller) {
    return !is_complete(smaller) || describe(smaller) == text;
  });
  return variants;
}

}  // namespace

std::vector<program_finding> findings_of(const program& played, const simulation_report& report,
                                         const known_failure_list& known) {
  const std::set<std::string> features = features_of(played);
  std::vector<program_finding> findings;
  for (const std::string& text : report.violations) {
    const std::string rule = text.substr(0, text.find(": "));
    const violation broken = std::ranges::count(general_rule_names, rule) > 0
                                 ? violation{rule, text.substr(rule.size() + 2)}
                                 : violation{"simulation", text};
    const auto line = std::ranges::find_if(known, [&](const known_failure& failure) {
      return failure.matches(broken) && has_features(failure, features);
    });
    findings.push_back({broken, line == known.end() ? "" : line->scenario_name});
  }
  return findings;
}

// After a success it goes on at the same position, and it ends when a whole round has had none.
program shrink_program(program failing, const std::function<bool(const program&)>& still_fails) {
  std::vector<program> variants = variants_of(failing);
  std::size_t position = 0;
  std::size_t misses = 0;
  for (int runs = 0; runs < max_shrinking_runs && misses < variants.size(); ++runs) {
    position %= variants.size();
    if (still_fails(variants[position])) {
      failing = variants[position];
      variants = variants_of(failing);
      misses = 0;
    } else {
      ++position;
      ++misses;
    }
  }
  return failing;
}

}  // namespace troupe::chaos::programs
