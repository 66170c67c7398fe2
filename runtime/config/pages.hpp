#pragma once

#include <string>

namespace troupe {

// Files that are generated from the table of keys. A test compares each with the file in the source
// tree.

/// The text of config/default.yaml: every key with its default and meaning.
[[nodiscard]] std::string default_yaml();

/// The text of docs/reference/configuration.md: every key with its default, allowed values and meaning.
[[nodiscard]] std::string configuration_page();

}  // namespace troupe
