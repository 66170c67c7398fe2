#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/module_declaration.hpp>
#include <troupe/objective.hpp>

namespace troupe {

/// How many objectives a node can watch. Each takes up to 100 KiB of memory.
inline constexpr std::size_t max_objectives = 32;

/// The section of the objectives. Its keys are `objectives.<name>.<field>`.
inline constexpr std::string_view objectives_section = "objectives";

/// One field of an objective in the configuration.
struct objective_field {
  std::string_view name;
  std::string_view allowed;  // allowed values, for people: "a duration from 1m to 24h"
  std::string_view meaning;  // description for people, one line
};

[[nodiscard]] std::span<const objective_field> objective_fields();

/// Collects the objectives while the sources of a configuration are applied one after the other.
/// Each field is set separately, so a source can change only the threshold of an objective that an
/// earlier one defined.
class objective_drafts {
 public:
  struct value {
    std::string_view field;
    std::string text;
    std::string origin;  // "default.yaml:90"
  };
  struct draft {
    std::string name;
    std::vector<value> values;
  };

  /// Fields that contradict each other, or a field that is missing.
  struct problem {
    std::string origin;  // of the field
    std::string text;    // begins with the name of the field
  };

  /// Starts with the objectives of `built_in_objectives`, and those that are disabled by default.
  objective_drafts();

  /// Adds those of the modules. Returns `bad_config` if one is invalid or its name is taken.
  [[nodiscard]] error declare(std::span<const module_declaration* const> modules);

  /// Sets one field; `key` is "<name>.<field>". Returns a description of the problem if the key or
  /// the value is not allowed, else `nullopt`.
  [[nodiscard]] std::optional<std::string> set(std::string_view key, const std::string& text,
                                               const std::string& origin);

  /// Returns the enabled objectives, and appends what is wrong with them to `problems`.
  [[nodiscard]] std::vector<objective> finish(std::vector<problem>& problems) const;

  [[nodiscard]] const std::vector<draft>& all() const noexcept { return drafts_; }

 private:
  std::vector<draft> drafts_;
};

/// The names of all objectives that `load_options` has seen, the disabled ones too. It is kept in
/// `options::of`, so that a node does not add what its configuration has switched off.
struct loaded_objectives {
  std::vector<std::string> names;
};

/// The text about objectives for default.yaml and for docs/reference/configuration.md.
[[nodiscard]] std::string objectives_yaml();
[[nodiscard]] std::string objectives_page();

}  // namespace troupe
