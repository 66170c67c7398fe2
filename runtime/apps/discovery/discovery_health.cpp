#include "runtime/apps/discovery/discovery_health.hpp"

namespace troupe::detail {

std::vector<component_health> evaluate_discovery(const discovery_condition& condition) {
  const auto degraded_if = [](bool problem) {
    return problem ? health::degraded : health::healthy;
  };
  const bool late = !condition.deadlines_met;
  const bool overloaded = condition.overloaded;
  std::vector<component_health> report{
      {"deadlines", degraded_if(late),
       late ? "the share of answers in time is below its objective" : ""},
      {"load", degraded_if(overloaded),
       overloaded ? "a tenth of the requests and more had to be refused" : ""}};
  if (condition.all_stages_reject) {
    report.push_back({"stages", health::unhealthy, "the breakers of all stages are open"});
  }
  if (const auto& problem = condition.warming_problem) {
    report.push_back({"warming", degraded_if(static_cast<bool>(*problem)), problem->text});
  }
  const auto& note = condition.model_note;
  report.push_back({"models", degraded_if(!note.empty()), note});
  return report;
}

}  // namespace troupe::detail
