#pragma once

#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include "runtime/config/keys.hpp"

namespace troupe {

struct reload_plan {
  options settings;  // the current ones, with the wanted values of everything that is reloadable
  reload_report report;
};

/// Compares the settings of a running node with new ones. Returns `bad_config` if a value that would
/// change is not allowed.
[[nodiscard]] result<reload_plan> plan_reload(const options& current, const options& wanted,
                                              std::span<const config_key> keys = config_keys());

}  // namespace troupe
