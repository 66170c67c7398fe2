#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// If an earlier release had the key `name`, returns a text that says what to do instead. The keys of a service are
/// named like "services.<name>.direct". Thread-safe.
[[nodiscard]] std::optional<std::string> upgrade_step_of(std::string_view name);

}  // namespace troupe
