#pragma once

#include <troupe/options.hpp>
#include <troupe/service_options.hpp>

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "runtime/config/keys.hpp"

namespace troupe {

/// The section with one mapping for each service of the embedding program.
inline constexpr std::string_view services_section = "services";

/// One key of a service, for example "breaker.enabled".
struct service_key {
  config_key rule;  // `slot` is not used
  option_slot (*slot)(service_options&);
  // Instead of `slot`, for a text that is converted.
  void (*store)(const std::string& text, service_options& into) = nullptr;
};

/// All keys of a service, in the order of `service_options`.
[[nodiscard]] std::span<const service_key> service_keys();

/// Parses the text of a setting and stores it in `into`. If the key is unknown or the value not
/// allowed, returns a description of the problem and leaves `into` unchanged.
[[nodiscard]] std::optional<std::string> apply_setting(const service_setting& setting,
                                                       service_options& into);

/// The part of docs/reference/configuration.md about the section `services`.
[[nodiscard]] std::string services_page();

}  // namespace troupe
