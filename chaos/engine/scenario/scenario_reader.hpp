#pragma once

#include <filesystem>
#include <string>

#include <troupe/result.hpp>
#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// Reads a scenario. The error lists all problems with file and line.
[[nodiscard]] result<scenario> read_scenario(const std::string& text, const std::string& file);
[[nodiscard]] result<scenario> load_scenario(const std::filesystem::path& file);

}  // namespace troupe::chaos
