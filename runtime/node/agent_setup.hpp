#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/options.hpp>

#include <optional>
#include <string>
#include <vector>

namespace troupe::detail {

/// What a chaos harness tells a program that it starts. It is one variable of the environment, so it passes
/// wrapper scripts and reaches worker processes.
struct agent_setup {
  static constexpr const char* variable = "TROUPE_CHAOS_AGENT";
  static constexpr int version = 1;  // of this and of the messages of `fault_agent`
  using key_values = std::vector<std::pair<std::string, std::string>>;

  std::string socket = {};  // of the harness, in the abstract namespace
  bool intercepts_store = false;
  bool intercepts_timers = false;
  bool confines = false;      // The settings may be those of production.
  key_values overrides = {};  // of the user; the confinement wins over them
  key_values placement = {};  // the files and ports of this node; they win over the confinement

  [[nodiscard]] std::string text() const;
  /// Empty in production. Throws std::runtime_error if the variable is of no harness of this version.
  [[nodiscard]] static const std::optional<agent_setup>& of_this_process();
};

/// Changes nothing unless the setup of this process `confines`. Throws std::runtime_error for a wrong key.
[[nodiscard]] options confined_for_harness(options settings,
                                           const std::vector<const module_declaration*>& modules);

}  // namespace troupe::detail
