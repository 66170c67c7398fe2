#pragma once

#include "runtime/modules/learning/upkeep.hpp"

// What /health/learning says.

namespace troupe::learning {

struct learning_component {
  std::string_view name;
  std::string_view state = "healthy";  // or degraded, unhealthy, or off while its gate is closed
  std::string reason = {};
};

struct learning_health {
  bool is_enabled = false;
  std::string_view state = "healthy";
  std::vector<std::string> problems = {};
  std::size_t backlog = 0;
  upkeep_status stored = {};
  std::vector<job_status> jobs = {};
  std::vector<learning_component> components = {};  // each `learning_part`, and then the store
};

struct health_facts {
  const learning_settings& settings;
  std::size_t backlog = 0;
  std::string store_problem;  // of the last write
  result<upkeep_status> stored;
  result<std::vector<job_status>> jobs;  // of all modules
};

[[nodiscard]] learning_health evaluate_health(const health_facts& facts);

}  // namespace troupe::learning
