#include "runtime/cli/settings.hpp"

#include <algorithm>

namespace troupe::cli {

result<loaded_options> load_settings(const settings_request& request, const console& io) {
  std::optional<std::filesystem::path> named;
  if (!request.folder.empty()) named = request.folder;
  std::optional<std::string> variable;
  if (const auto found = io.environment.find("TROUPE_CONFIG_DIR"); found != io.environment.end()) {
    variable = found->second;
  }
  const auto folder = find_config_folder(named, variable, config_folders_beside(io.program_folder));
  if (!folder) return folder.error();

  config_request layers;
  layers.folder = *folder;
  layers.environment = request.environment;
  layers.user_file = request.file;
  layers.variables = io.environment;
  layers.modules = io.modules;
  auto overrides = request.overrides;
  overrides.insert(overrides.end(), request.shortcuts.begin(), request.shortcuts.end());
  for (const auto& text : overrides) {
    auto parsed = parse_override(text);
    if (!parsed) return parsed.error();
    layers.overrides.push_back(*std::move(parsed));
  }
  return load_options(layers);
}

bool has_default(const loaded_options& settings, std::string_view key) {
  return std::ranges::any_of(settings.sources, [&](const auto& source) {
    return source.key == key &&
           (source.origin == "built in" || source.origin.starts_with("default.yaml"));
  });
}

}  // namespace troupe::cli
