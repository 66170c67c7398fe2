#include "runtime/cli/settings.hpp"

#include <CLI/CLI.hpp>

#include "runtime/cli/session.hpp"

namespace troupe::cli {

void add_settings_options(CLI::App& command, settings_request& request) {
  command.add_option("--config", request.file, "Overlay of the configuration")->type_name("FILE");
  command.add_option("--set", request.overrides, "One value of it, for example http.port=9000")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  command.add_option("--config-dir", request.folder, "The folder of default.yaml")
      ->type_name("FOLDER");
  command
      .add_option("--environment", request.environment, "Also read <NAME>.yaml from that folder")
      ->type_name("NAME");
}

void add_input_options(CLI::App& command, std::vector<std::string>& files, live_source& live,
                       settings_request& request) {
  auto* file_option =
      command
          .add_option("file", files,
                      "Captures, logs or dumps (see `troupe help inputs`); - is the standard input")
          ->type_name("FILE");
  auto* interface_option = command
                               .add_option("-i,--interface", live.interface,
                                           "Capture there until Ctrl-C; needs root or CAP_NET_RAW")
                               ->type_name("NAME")
                               ->excludes(file_option);
  command.add_option("--filter", live.filter, "What to capture, as for tcpdump")
      ->type_name("FILTER")
      ->needs(interface_option);
  command.add_option("--names", request.names, "Own names; else $XDG_DATA_HOME/troupe/names.model")
      ->type_name("FILE");
  command.parse_complete_callback([&files, &live] {
    if (files.empty() && live.interface.empty()) throw CLI::RequiredError("file");
  });
}

std::filesystem::path default_names_file(const console& io) {
  for (const auto& [variable, folder] :
       {std::pair("XDG_DATA_HOME", "troupe"), {"HOME", ".local/share/troupe"}})
    if (const auto found = io.environment.find(variable);
        found != io.environment.end() && found->second.starts_with('/'))
      return std::filesystem::path(found->second) / folder / "names.model";
  return {};
}

void use_default_names(loaded_options& settings, const console& io) {
  std::error_code unreachable;
  if (has_default(settings, "models.names") &&
      std::filesystem::exists(default_names_file(io), unreachable))
    settings.values.models.names = default_names_file(io);
}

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
  auto overrides = request.overrides;
  if (!request.names.empty())
    overrides.push_back("models.names=" + std::filesystem::absolute(request.names).string());
  for (const auto& text : overrides) {
    auto parsed = parse_override(text);
    if (!parsed) return parsed.error();
    layers.overrides.push_back(*std::move(parsed));
  }
  return load_options(layers);
}

void make_embedded(loaded_options& settings) {
  auto& values = settings.values;
  values.http.enabled = false;
  // Only `troupe node` loads and saves the cache, and joins a cluster.
  values.cache.warm_from.clear();
  values.cache.save_to.clear();
  values.cluster = {};
  if (has_default(settings, "log.level")) values.log.level = "error";
  if (has_default(settings, "compute.priority")) values.compute.priority = "normal";
  // A command makes one request at a time. On a busy machine, a breaker would only cost it results.
  if (has_default(settings, "breaker.enabled")) values.breaker.enabled = false;
}

bool has_default(const loaded_options& settings, std::string_view key) {
  return std::ranges::any_of(settings.sources, [&](const auto& source) {
    return source.key == key &&
           (source.origin == "built in" || source.origin.starts_with("default.yaml"));
  });
}

}  // namespace troupe::cli
