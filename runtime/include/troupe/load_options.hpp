#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

namespace troupe {

// Loads the configuration from files, environment variables and the command line. The functions
// keep no state and can be called from any thread.
//
//   troupe::config_request request;
//   request.folder = "/usr/share/troupe/config";
//   request.environment = "production";
//   request.overrides.emplace_back("http.port", "0");
//   auto loaded = troupe::load_options(request);
//   if (!loaded) std::cerr << loaded.error().text;

/// The sources of a configuration. A later source overrides an earlier one: built-in values,
/// default.yaml, <environment>.yaml, the user's file, TROUPE__SECTION__KEY variables, the command
/// line.
struct config_request {
  std::filesystem::path folder;     // of default.yaml; empty: only the built-in values
  std::string environment;          // for example "production"; empty: none
  std::filesystem::path user_file;  // empty: none
  // The environment of the process, or a part of it. Names without the prefix TROUPE__ are ignored.
  std::map<std::string, std::string> variables;
  std::vector<std::pair<std::string, std::string>> overrides;  // {"http.port", "0"}
  std::vector<module_definition> modules = {};  // whose keys and objectives are known as well
};

/// The effective value of a key, and the source that set it.
struct effective_value {
  std::string key;
  std::string value;
  std::string origin;  // "built in", "default.yaml:12", "environment TROUPE__HTTP__PORT", ...
};

struct loaded_options {
  options values;
  // One for each key, those of modules last, then one for each field of an objective.
  std::vector<effective_value> sources;
};

/// Reads and checks all sources. If anything is wrong, returns an error with the code `bad_config`.
/// Its text has one line for each problem, with the location, the key, the value and what is
/// allowed.
[[nodiscard]] result<loaded_options> load_options(const config_request& request);

/// For embedding programs: the built-in values, overridden by a YAML file and by the
/// TROUPE__SECTION__KEY variables of the process. An empty path stands for no file. Throws
/// std::runtime_error with the text that the other function returns as an error.
[[nodiscard]] options load_options(const std::filesystem::path& file);
/// The same with the keys and objectives of these modules.
[[nodiscard]] options load_options(const std::filesystem::path& file,
                                   const std::vector<module_definition>& modules);

/// Checks one file on top of the built-in values. Returns `nullopt` if it is valid, else the same
/// error as `load_options`.
[[nodiscard]] std::optional<error> check_file(const std::filesystem::path& file);

/// Splits an argument of the command line like "http.port=0" into key and value. It is an error if
/// there is no key or no `=`.
[[nodiscard]] result<std::pair<std::string, std::string>> parse_override(std::string_view text);

/// Selects the configuration folder: `named` (from the command line), or else `variable` (the value
/// of TROUPE_CONFIG_DIR), or else the first of `candidates` that contains default.yaml, or else an
/// empty path. It is an error if the folder from the command line or the variable has no
/// default.yaml.
[[nodiscard]] result<std::filesystem::path> find_config_folder(
    const std::optional<std::filesystem::path>& named, const std::optional<std::string>& variable,
    const std::vector<std::filesystem::path>& candidates);

/// The candidates for an executable in `folder`: ../share/troupe/config of an installed copy, then
/// config/ of each source tree that contains the folder.
[[nodiscard]] std::vector<std::filesystem::path> config_folders_beside(
    const std::filesystem::path& folder);

}  // namespace troupe
