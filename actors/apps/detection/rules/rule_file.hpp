#pragma once

#include "actors/apps/detection/rules/rule_set.hpp"

namespace troupe::detection {

/// Returns the rules of a YAML text together with the shipped ones. The error and the warnings name
/// the line, behind `prefix`.
[[nodiscard]] result<rule_set_ptr> parse_rules(std::string_view text, std::string_view prefix = {});

/// The same for a file. An empty path gives the shipped rules.
[[nodiscard]] result<rule_set_ptr> load_rules(const std::string& path);

/// Returns an engine that loads the file again when it has changed, and then calls `on_reload`. After
/// an error, the rules stay as they were. `on_warning` gets the warnings of each load.
[[nodiscard]] result<engine> rules_engine(const std::string& path,
                                          const std::function<void(const error&)>& on_reload,
                                          const std::function<void(std::string_view)>& on_warning);

}  // namespace troupe::detection
