#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/module_declaration.hpp>
#include <troupe/support/setting_text.hpp>

namespace troupe {

// All functions in this file are thread-safe.

/// The keys of the members of `options`. They stay valid until the program ends.
[[nodiscard]] std::span<const config_key> config_keys();

/// These, followed by the keys that the modules declare. Returns `bad_config` if one of them is invalid, or
/// is declared twice.
[[nodiscard]] result<std::vector<config_key>> config_keys(
    std::span<const module_declaration* const> modules);

/// The key with this name, for example "http.port"; null if there is none.
[[nodiscard]] const config_key* find_key(std::string_view name);

/// Whether the key is one of `config_keys()`, and not a key of the program that has replaced it.
[[nodiscard]] bool is_shipped(const config_key& key);

/// The known word that is most similar to `word`, if it is similar enough for `word` to be a typing
/// error; else `nullopt`.
[[nodiscard]] std::optional<std::string> did_you_mean(std::string_view word,
                                                      std::span<const std::string_view> known);

/// Describes the allowed values for people: "a duration from 1ms to 1h (ns, us, ms, s, m, h)".
[[nodiscard]] std::string allowed_values(const config_key& key);
/// The same for a value outside of `options`. `slot` of the key is not used.
[[nodiscard]] std::string allowed_values(const config_key& key, const option_slot& slot);

/// Parses `text` and stores the value in `into`. If the text is not allowed, returns a description
/// of the problem and leaves `into` unchanged.
[[nodiscard]] std::optional<std::string> assign(const config_key& key, std::string_view text,
                                                options& into);

/// The same for a value outside of `options`. `slot` of the key is not used.
[[nodiscard]] std::optional<std::string> assign(const config_key& key, std::string_view text,
                                                const option_slot& into);

/// The value of the key as text for YAML: "100ms", "64MiB", "true", "[1, 2]", "{tea: 2.5}".
[[nodiscard]] std::string text_of(const config_key& key, const options& from);

}  // namespace troupe
