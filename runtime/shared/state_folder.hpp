#pragma once

#include <troupe/support/text.hpp>

#include <cstdlib>
#include <filesystem>
#include <string_view>

namespace troupe {

/// The folder in which the programs of this user keep what outlasts them, by the XDG Base Directory Specification:
/// $XDG_STATE_HOME/troupe or ~/.local/state/troupe. The arguments are the values of these two variables, of which only
/// an absolute path counts. The result is empty if neither is one. Nothing is created.
[[nodiscard]] inline std::filesystem::path state_folder(std::string_view state_home,
                                                        std::string_view home) {
  if (state_home.starts_with('/')) return concat({state_home, "/troupe"});
  if (home.starts_with('/')) return concat({home, "/.local/state/troupe"});
  return {};
}

/// The same for the environment of this process. Without a home it is the working directory.
[[nodiscard]] inline std::filesystem::path state_folder() {
  const auto value_of = [](const char* variable) -> std::string_view {
    const char* const value = ::secure_getenv(variable);
    return value != nullptr ? value : "";
  };
  const std::filesystem::path folder = state_folder(value_of("XDG_STATE_HOME"), value_of("HOME"));
  return folder.empty() ? std::filesystem::current_path() : folder;
}

}  // namespace troupe
