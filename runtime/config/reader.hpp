#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// One `key: value` of a configuration file. Neither the key nor the value has been checked.
struct written_setting {
  std::string key;  // "http.port"
  std::string value;
  std::size_t line = 0;  // 1-based
};

/// The single values of a list or a map. Those of a list have empty names.
struct written_collection {
  bool is_map = false;
  std::vector<std::pair<std::string, std::string>> values = {};
};

/// Writes it as YAML on one line, "[a, b]" or "{a: 1}", and reads it from any YAML within the limits of a file.
[[nodiscard]] std::string to_string(const written_collection& collection);
[[nodiscard]] result<written_collection> read_collection(std::string_view text);

/// Limits of a configuration file. People write these files, so the limits are far above the size
/// of any real one.
struct config_text_limit {
  static constexpr std::size_t bytes = 256U << 10U;
  static constexpr std::size_t settings = 4096;  // and again the values of one list or map
};

/// Reads the YAML text of a configuration file: sections that map keys to plain values. The keys of
/// the sections `objectives` and `services` are mappings of fields to values. A key that
/// `takes_collection` may have a list or a map, which becomes one line of YAML. Everything else is an error with
/// the code `bad_config`, the line and the reason: other lists, deeper nesting, aliases, duplicate keys, a
/// second document, or a text above the limits. `name` is the name of the file, for error messages.
/// Thread-safe.
[[nodiscard]] result<std::vector<written_setting>> read_settings(
    std::string_view text, const std::string& name,
    const std::function<bool(std::string_view key)>& takes_collection = {});

}  // namespace troupe
