#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <limits>

#include "runtime/config/keys.hpp"
#include "runtime/config/units.hpp"

namespace troupe {
namespace {

constexpr std::size_t max_text_bytes = 4096;  // the longest path on Linux (PATH_MAX)

template <class... Cases>
struct overloaded : Cases... {
  using Cases::operator()...;
};
template <class... Cases>
overloaded(Cases...) -> overloaded<Cases...>;  // clang 14 does not derive it

std::string limit_text(const config_key& key, double limit) {
  switch (key.unit) {
    case config_key::measure::time:
      return duration_text(std::chrono::nanoseconds(static_cast<std::int64_t>(limit)));
    case config_key::measure::bytes: return size_text(static_cast<std::uint64_t>(limit));
    case config_key::measure::none: break;
  }
  // Every integer limit is below 2^53, so the conversion is exact.
  const auto integer = static_cast<std::uint64_t>(limit);
  return static_cast<double>(integer) == limit ? std::to_string(integer) : exact_number(limit);
}

bool in_range(const config_key& key, double value) {
  return value >= key.minimum && value <= key.maximum;
}

bool assign_text(const config_key& key, std::string_view text, std::string& into) {
  if (text.size() > max_text_bytes || std::ranges::any_of(text, is_control)) return false;
  if (!key.choices.empty() && std::ranges::find(key.choices, text) == key.choices.end()) {
    return false;
  }
  into = text;
  return true;
}

bool assign_flag(std::string_view text, bool& into) {
  if (text != "true" && text != "false") return false;
  into = text == "true";
  return true;
}

/// Units never apply to fractions; the whole text must be one plain number.
template <class Number>
bool assign_plain(const config_key& key, std::string_view text, Number& into) {
  const auto value = parse_number<Number>(text);
  if (!value || !in_range(key, static_cast<double>(*value))) return false;
  into = *value;
  return true;
}

template <class Number>
bool assign_number(const config_key& key, std::string_view text, Number& into) {
  if (key.unit == config_key::measure::none) return assign_plain(key, text, into);
  const auto value = parse_size(text);
  if (!value || !in_range(key, static_cast<double>(*value))) return false;
  if (*value > std::numeric_limits<Number>::max()) return false;
  into = static_cast<Number>(*value);
  return true;
}

bool assign_time(const config_key& key, std::string_view text, std::chrono::nanoseconds& into) {
  const auto value = parse_duration(text);
  if (!value || !in_range(key, static_cast<double>(value->count()))) return false;
  into = *value;
  return true;
}

}  // namespace

std::string allowed_values(const config_key& key, const option_slot& slot) {
  if (!key.choices.empty()) return "one of " + join(key.choices, ", ");
  if (std::holds_alternative<std::string*>(slot)) return "one line of text, at most 4096 bytes";
  const auto range = limit_text(key, key.minimum) + " to " + limit_text(key, key.maximum);
  switch (key.unit) {
    case config_key::measure::time: return "a duration from " + range + " (ns, us, ms, s, m, h)";
    case config_key::measure::bytes: return "a size from " + range + " (B, KiB, MiB, GiB)";
    case config_key::measure::none: break;
  }
  const bool is_double = std::holds_alternative<double*>(slot);
  return (is_double ? "a number from " : "a whole number from ") + range;
}

std::string allowed_values(const config_key& key) {
  options scratch;
  return allowed_values(key, key.slot(scratch));
}

std::optional<std::string> assign(const config_key& key, std::string_view text, options& into) {
  return assign(key, text, key.slot(into));
}

std::optional<std::string> assign(const config_key& key, std::string_view text,
                                  const option_slot& into) {
  const bool is_valid =
      std::visit(overloaded{
                     [&](bool* slot) { return assign_flag(text, *slot); },
                     [&](std::string* slot) { return assign_text(key, text, *slot); },
                     [&](double* slot) { return assign_plain(key, text, *slot); },
                     [&](std::chrono::nanoseconds* slot) { return assign_time(key, text, *slot); },
                     [&](auto* slot) { return assign_number(key, text, *slot); },
                 },
                 into);
  if (is_valid) return std::nullopt;
  std::string problem = "expected " + allowed_values(key, into);
  if (const auto suggestion = did_you_mean(text, key.choices))
    problem += "; did you mean " + *suggestion + "?";
  return problem;
}

std::string text_of(const config_key& key, const options& from) {
  options copy = from;  // config_key::slot needs options that are not const
  return std::visit(overloaded{
                        [](const bool* slot) -> std::string { return *slot ? "true" : "false"; },
                        [](const std::string* slot) { return *slot; },
                        [](const double* slot) { return exact_number(*slot); },
                        [](const std::chrono::nanoseconds* slot) { return duration_text(*slot); },
                        [&](const auto* slot) {
                          return key.unit == config_key::measure::bytes ? size_text(*slot)
                                                                        : std::to_string(*slot);
                        },
                    },
                    key.slot(copy));
}

}  // namespace troupe
