#pragma once

#include "chaos/cli/commands.hpp"

namespace troupe::chaos {

struct check_request {
  std::vector<std::string> command;
  std::string samples_file;
  std::string route;
  std::string read;         // see `checked_program`
  std::uint32_t nodes = 0;  // 0: one, or those of the scenario
  std::string scenario_file;
  std::vector<std::string> only;
  std::vector<std::string> skipped;
  std::vector<std::string> settings;  // KEY=VALUE
  std::string deadline;               // empty: by the latency
  std::string start_time = "90s";
  std::uint64_t seed = 1;
  bool tries_remedies = true;
  bool is_strict = false;                       // Advisory faults count like the others.
  std::string html_file = "troupe-check.html";  // Empty means none.
  std::string junit_file = "troupe-check.xml";
};

/// Tests the service of a user's program. After the signal N it returns 128 + N.
[[nodiscard]] exit_status check_command(const check_request& request, terminal& terminal);

}  // namespace troupe::chaos
