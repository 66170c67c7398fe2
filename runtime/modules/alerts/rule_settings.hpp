#pragma once

#include <troupe/alerts.hpp>
#include <troupe/module_declaration.hpp>
#include <troupe/result.hpp>

#include <span>

#include "actors/modules/alerts/rule.hpp"

namespace troupe::alerts {

/// The enabled rules: those that the modules declare, with the fields that `settings` changes, and those that
/// it adds. Returns `bad_config` with the key of the first problem.
[[nodiscard]] result<std::vector<rule>> rules_in(
    const alerts_settings& settings, std::span<const module_declaration* const> modules);

/// The words of a threshold that is no number, from the best state to the worst.
[[nodiscard]] std::vector<std::string_view> states_of(rule_source source);

/// "ratio of a / b over 5m" for a rule on a metric.
[[nodiscard]] std::string measure_text(const metric_query& query);
/// "ratio of a / b over 5m > 0.01", "health * >= degraded"
[[nodiscard]] std::string condition_text(const rule& definition);

}  // namespace troupe::alerts
