#include <troupe/load_options.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <map>
#include <stdexcept>

#include "runtime/config/keys.hpp"
#include "runtime/config/objectives.hpp"
#include "runtime/config/reader.hpp"
#include "runtime/config/removed_keys.hpp"
#include "runtime/config/service_keys.hpp"

namespace troupe {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view variable_prefix = "TROUPE__";
constexpr std::size_t max_problems = 20;

// The shipped file has the default of a built-in key, which says nothing about the program's key of that name.
bool is_replaced_default(const config_key* key, const std::string& value) {
  const config_key* replaced = key == nullptr || is_shipped(*key) ? nullptr : find_key(key->name);
  if (replaced == nullptr) return false;
  options values;
  const std::string built_in = text_of(*replaced, values);
  return !assign(*replaced, value, values) && text_of(*replaced, values) == built_in;
}

/// Applies one source of the configuration after the other, and collects all problems.
class builder {
 public:
  builder(std::vector<config_key> keys, objective_drafts objectives)
      : keys_(std::move(keys)), objectives_(std::move(objectives)) {
    for (const auto& key : keys_) {
      loaded_.sources.push_back({std::string(key.name), {}, "built in"});
    }
  }

  /// `written_key` is the key as the user wrote it, for error messages: the name of an environment
  /// variable differs from `name`.
  void apply(const std::string& name, const std::string& value, const std::string& origin,
             const std::string& written_key) {
    if (is_in(objectives_section, name)) return apply_objective(name, value, origin, origin);
    if (is_in(services_section, name)) return apply_service_setting(name, value, origin, origin);
    const auto* key = find(name);
    if (key == nullptr && apply_entry(name, value, origin)) return;
    if (key == nullptr) return reject_unknown_key(name, origin, written_key);
    if (const auto problem = assign(*key, value, loaded_.values)) {
      return add_problem(origin + ": " + name + ": " + in_quotes(value) +
                         " is not allowed: " + *problem);
    }
    const auto index = static_cast<std::size_t>(key - keys_.data());
    loaded_.sources[index].origin = origin;
  }

  void apply_file(const fs::path& file) {
    const auto name = file.filename().string();
    auto text = read(file);
    if (!text) return add_problem(text.error().text);
    auto settings = read_settings(*text, file.string(), [this](std::string_view written) {
      const auto* key = find(written);
      if (const config_key* shipped = find_key(written); shipped && shipped->collection)
        return true;
      return key == nullptr || key->collection != nullptr;  // An unknown key gets its own error.
    });
    if (!settings) return add_problem(settings.error().text);
    for (const auto& setting : *settings) {
      const auto line = std::to_string(setting.line);
      // Error messages name the whole path, so that the file can be found. Origins stay short.
      const auto short_location = concat({name, ":", line});
      const auto location = concat({file.string(), ":", line});
      if (is_in(objectives_section, setting.key)) {
        apply_objective(setting.key, setting.value, short_location, location);
        continue;
      }
      if (is_in(services_section, setting.key)) {
        apply_service_setting(setting.key, setting.value, short_location, location);
        continue;
      }
      const auto* key = find(setting.key);
      if (name == "default.yaml" && is_replaced_default(key, setting.value)) continue;
      const bool is_valid = key != nullptr && !assign(*key, setting.value, scratch_);
      apply(setting.key, setting.value, concat({is_valid ? name : file.string(), ":", line}),
            setting.key);
    }
  }

  void apply_variable(const std::string& variable, const std::string& value) {
    if (!variable.starts_with(variable_prefix)) return;
    std::string name = variable.substr(variable_prefix.size());
    std::ranges::transform(name, name.begin(),
                           [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    for (auto split = name.find("__"); split != std::string::npos; split = name.find("__")) {
      name = concat({name.substr(0, split), ".", name.substr(split + 2)});
    }
    apply(name, value, concat({"environment ", variable}), variable);
  }

  void add_problem(std::string_view text) {
    if (++problem_count_ <= max_problems)
      problem_text_ += concat({problem_text_.empty() ? "" : "\n", text});
  }

  result<loaded_options> finish() && {
    check_relations();
    finish_objectives();
    if (problem_count_ > max_problems) {
      problem_text_ += "\nand " + std::to_string(problem_count_ - max_problems) + " more problems";
    }
    if (problem_count_ > 0) return error{errc::bad_config, problem_text_};
    for (std::size_t i = 0; i < loaded_.sources.size(); ++i) {
      loaded_.sources[i].value = text_of(keys_[i], loaded_.values);
    }
    for (const auto& draft : objectives_.all()) {
      loaded_.values.of<loaded_objectives>().names.push_back(draft.name);
      for (const auto& [field, text, origin] : draft.values) {
        loaded_.sources.push_back(
            {concat({objectives_section, ".", draft.name, ".", field}), text, origin});
      }
    }
    for (const auto& [service, key, value, origin] : loaded_.values.services) {
      loaded_.sources.push_back(
          {concat({services_section, ".", service, ".", key}), value, origin});
    }
    return std::move(loaded_);
  }

  options& values() { return loaded_.values; }

 private:
  static result<std::string> read(const fs::path& file) {
    std::error_code ignored;
    if (fs::is_directory(file, ignored)) {
      return error{errc::bad_config, file.string() + ": is a folder, not a file"};
    }
    std::ifstream stream(file, std::ios::binary);
    if (!stream) {
      return error{errc::bad_config,
                   file.string() + ": cannot be opened: " + std::generic_category().message(errno)};
    }
    std::string text(config_text_limit::bytes + 1, '\0');  // one more, to detect larger files
    stream.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(stream.gcount()));
    return text;
  }

  [[nodiscard]] const config_key* find(std::string_view name) const {
    const auto found = std::ranges::find(keys_, name, &config_key::name);
    return found == keys_.end() ? nullptr : &*found;
  }

  // "stock.prices.tea" sets one value of the map "stock.prices". Returns false if there is no such map.
  bool apply_entry(const std::string& name, const std::string& value, const std::string& origin) {
    const auto split = name.find('.', name.find('.') + 1);
    const auto* key = find(std::string_view(name).substr(0, split));
    if (key == nullptr || !key->collection || !key->collection->is_map) return false;
    auto entries = read_collection(text_of(*key, loaded_.values));
    if (!entries) {
      add_problem(concat({origin, ": ", name, ": ", entries.error().text}));
      return true;
    }
    const auto entry = name.substr(split + 1);
    std::erase_if(entries->values, [&](const auto& known) { return known.first == entry; });
    entries->values.emplace_back(entry, value);
    apply(std::string(key->name), to_string(*entries), origin, name);
    return true;
  }

  static bool is_in(std::string_view section, std::string_view name) {
    return name.starts_with(section) && name.size() > section.size() && name[section.size()] == '.';
  }

  // The service itself is not known yet: the embedding program adds it.
  void apply_service_setting(const std::string& name, const std::string& value,
                             const std::string& origin, const std::string& location) {
    const auto path = name.substr(services_section.size() + 1);
    const auto split = path.find('.');
    if (split == 0 || split == std::string::npos) {
      return add_problem(concat({location, ": ", name, ": expected services.<name>.<key>"}));
    }
    service_setting setting{path.substr(0, split), path.substr(split + 1), value, origin};
    service_options scratch;
    if (const auto problem = apply_setting(setting, scratch)) {
      return add_problem(concat({location, ": ", name, ": ", *problem}));
    }
    loaded_.values.services.push_back(std::move(setting));
  }

  void apply_objective(const std::string& name, const std::string& value, const std::string& origin,
                       const std::string& location) {
    const auto problem = objectives_.set(name.substr(objectives_section.size() + 1), value, origin);
    if (problem) add_problem(concat({location, ": ", name, ": ", *problem}));
    locations_[origin] = location;
  }

  void finish_objectives() {
    std::vector<objective_drafts::problem> problems;
    loaded_.values.objectives = objectives_.finish(problems);
    for (const auto& [origin, text] : problems) {
      const auto location = locations_.find(origin);
      add_problem(concat({location == locations_.end() ? origin : location->second, ": ", text}));
    }
  }

  void reject_unknown_key(const std::string& name, const std::string& origin,
                          const std::string& written_key) {
    if (const auto step = upgrade_step_of(name))
      return add_problem(concat({origin, ": ", written_key, ": ", *step}));
    auto text = origin + ": unknown key " + in_quotes(written_key);
    std::vector<std::string_view> names;
    for (const auto& key : keys_) names.push_back(key.name);
    if (auto suggestion = did_you_mean(name, names)) text += "; did you mean " + *suggestion + "?";
    add_problem(text);
  }

  void check_relations() {
    const auto& supervision = loaded_.values.supervision;
    if (supervision.backoff_base > supervision.backoff_max) {
      add_problem("supervision.backoff_base (" + origin_of("supervision.backoff_base") +
                  ") is longer than supervision.backoff_max (" +
                  origin_of("supervision.backoff_max") + ")");
    }
  }

  [[nodiscard]] std::string origin_of(std::string_view key) const {
    return std::ranges::find(loaded_.sources, key, &effective_value::key)->origin;
  }

  std::vector<config_key> keys_;
  objective_drafts objectives_;
  loaded_options loaded_;
  options scratch_;
  std::map<std::string, std::string> locations_;  // locations with the whole path, by origin
  std::string problem_text_;
  std::size_t problem_count_ = 0;
};

/// Lists the environments that a folder has files for, for an error message.
std::string environments_in(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(folder, ignored)) {
    if (entry.path().extension() == ".yaml" && entry.path().stem() != "default") {
      names.push_back(entry.path().stem().string());
    }
  }
  std::ranges::sort(names);
  return names.empty() ? "none" : join(names, ", ");
}

void apply_environment(const config_request& request, builder& layers) {
  const auto file = request.folder / (request.environment + ".yaml");
  const bool is_name = request.environment.find_first_of("/\\") == std::string::npos &&
                       request.environment != "default";
  std::error_code ignored;
  if (request.folder.empty() || !is_name || !fs::exists(file, ignored)) {
    const auto location =
        request.folder.empty() ? "no configuration folder" : request.folder.string();
    return layers.add_problem("unknown environment " + in_quotes(request.environment) + " in " +
                              location + "; there are: " + environments_in(request.folder));
  }
  layers.apply_file(file);
}

bool holds_defaults(const fs::path& folder) {
  std::error_code ignored;
  return fs::is_regular_file(folder / "default.yaml", ignored);
}

}  // namespace

result<loaded_options> load_options(const config_request& request) {
  const auto modules = declarations_of(request.modules);
  auto keys = config_keys(modules);
  if (!keys) return keys.error();
  objective_drafts objectives;
  if (auto problem = objectives.declare(modules)) return problem;
  builder layers(*std::move(keys), std::move(objectives));
  if (!request.folder.empty()) {
    layers.apply_file(request.folder / "default.yaml");
    layers.values().config_folder = request.folder.string();
  }
  if (!request.environment.empty()) apply_environment(request, layers);
  if (!request.user_file.empty()) layers.apply_file(request.user_file);
  for (const auto& [variable, value] : request.variables) layers.apply_variable(variable, value);
  for (const auto& [key, value] : request.overrides) layers.apply(key, value, "command line", key);
  return std::move(layers).finish();
}

std::optional<error> check_file(const fs::path& file) {
  builder layers(*config_keys({}), objective_drafts());
  layers.apply_file(file);
  auto result = std::move(layers).finish();
  if (!result) return result.error();
  return std::nullopt;
}

result<std::pair<std::string, std::string>> parse_override(std::string_view text) {
  const auto split = text.find('=');
  if (split == std::string_view::npos || split == 0) {
    return error{errc::bad_config,
                 "command line: " + in_quotes(text) + " is not of the form section.key=value"};
  }
  return std::pair{std::string(text.substr(0, split)), std::string(text.substr(split + 1))};
}

result<fs::path> find_config_folder(const std::optional<fs::path>& named,
                                    const std::optional<std::string>& variable,
                                    const std::vector<fs::path>& candidates) {
  const auto must_hold = [](const fs::path& folder, const std::string& source) -> result<fs::path> {
    if (holds_defaults(folder)) return folder;
    return error{errc::bad_config,
                 folder.string() + ": no default.yaml in this folder, which " + source + " names"};
  };
  if (named) return must_hold(*named, "the command line");
  if (variable && !variable->empty()) return must_hold(*variable, "TROUPE_CONFIG_DIR");
  const auto found = std::ranges::find_if(candidates, holds_defaults);
  return found == candidates.end() ? fs::path{} : *found;
}

std::vector<fs::path> config_folders_beside(const fs::path& folder) {
  std::vector<fs::path> candidates{
      (folder / ".." / "share" / "troupe" / "config").lexically_normal()};
  // A build tree is inside its source tree (build/<preset>/bin). Other folders further up can also
  // contain a config/, but only the source tree has runtime/config/load.cpp.
  std::error_code ignored;
  auto ancestor = folder.lexically_normal();
  for (int up = 0; up < 4 && ancestor.has_relative_path();
       ++up, ancestor = ancestor.parent_path()) {
    if (fs::exists(ancestor / "runtime" / "config" / "load.cpp", ignored)) {
      candidates.push_back(ancestor / "config");
    }
  }
  return candidates;
}

options load_options(const fs::path& file) { return load_options(file, {}); }

options load_options(const fs::path& file, const std::vector<module_definition>& modules) {
  config_request request;
  request.modules = modules;
  request.user_file = file;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const auto split = text.find('=');
    if (split != text.npos)
      request.variables.emplace(text.substr(0, split), text.substr(split + 1));
  }
  auto loaded = load_options(request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  return std::move(loaded->values);
}

}  // namespace troupe
