#pragma once

#include <troupe/module_declaration.hpp>

#include <span>
#include <string>

namespace troupe {

// Files that are generated from the declarations. A test compares each with the file in the source
// tree.

/// The text of config/default.yaml: every key with its default and meaning.
[[nodiscard]] std::string default_yaml();

/// The text of docs/reference/configuration.md: every key with its default, allowed values and meaning.
[[nodiscard]] std::string configuration_page(std::span<const config_key> all_keys);

/// The text of docs/reference/modules.md: what each module needs, uses and brings.
[[nodiscard]] std::string modules_page(std::span<const module_declaration* const> modules);

}  // namespace troupe
