#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

#include "runtime/config/keys.hpp"
#include "runtime/config/reader.hpp"
#include "runtime/config/units.hpp"

namespace troupe {
namespace {

constexpr std::size_t max_text_bytes = 4096;  // the longest path on Linux (PATH_MAX)

template <class... Cases>
struct overloaded : Cases... {
  using Cases::operator()...;
};

std::string limit_text(const config_key& key, double limit) {
  switch (key.unit) {
    case config_key::measure::time:
      return duration_text(std::chrono::nanoseconds(static_cast<std::int64_t>(limit)));
    case config_key::measure::bytes: return size_text(static_cast<std::uint64_t>(limit));
    case config_key::measure::none: break;
  }
  const bool is_integer = std::abs(limit) <= 0x1p53 && std::trunc(limit) == limit;
  return is_integer ? std::to_string(static_cast<std::int64_t>(limit)) : exact_number(limit);
}

bool in_range(const config_key& key, double value) {
  return value >= key.minimum && value <= key.maximum;
}

bool assign_text(const config_key& key, std::string_view text, std::string& into) {
  if (text.size() > max_text_bytes || std::ranges::any_of(text, is_control)) return false;
  const auto choice = std::ranges::find_if(
      key.choices, [&](std::string_view word) { return equal_ignoring_case(word, text); });
  if (choice == key.choices.end() && !key.choices.empty()) return false;
  const bool is_exact = key.choices.empty() || std::ranges::count(key.choices, text) > 0;
  into = is_exact ? text : *choice;
  return true;
}

bool assign_flag(std::string_view text, bool& into) {
  if (!equal_ignoring_case(text, "true") && !equal_ignoring_case(text, "false")) return false;
  into = equal_ignoring_case(text, "true");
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
  if (!std::in_range<Number>(*value)) return false;
  into = static_cast<Number>(*value);
  return true;
}

bool assign_time(const config_key& key, std::string_view text, std::chrono::nanoseconds& into) {
  const auto value = parse_duration(text);
  if (!value || !in_range(key, static_cast<double>(value->count()))) return false;
  into = *value;
  return true;
}

std::string value_text(const config_key& key, const option_slot& value) {
  return std::visit(overloaded{
                        [](const bool* slot) -> std::string { return *slot ? "true" : "false"; },
                        [](const std::string* slot) { return *slot; },
                        [](const double* slot) { return exact_number(*slot); },
                        [](const std::chrono::nanoseconds* slot) { return duration_text(*slot); },
                        [&](const auto* slot) {
                          return key.unit == config_key::measure::bytes
                                     ? size_text(static_cast<std::uint64_t>(*slot))
                                     : std::to_string(*slot);
                        },
                    },
                    value);
}

std::optional<std::string> assign_collection(const config_key& key, std::string_view text,
                                             options& into) {
  const auto written = read_collection(text);
  if (!written || written->is_map != key.collection->is_map) {
    return concat({written ? "" : written.error().text + "; ", "expected ", allowed_values(key)});
  }
  options changed = into;
  key.collection->clear(changed);
  for (const auto& [name, value] : written->values) {
    const bool is_name =
        !name.empty() && name.size() <= max_text_bytes && std::ranges::none_of(name, is_control);
    if (written->is_map && !is_name) return "a name is one line of 1 to 4096 bytes";
    if (const auto problem = assign(key, value, key.collection->add(changed, name)))
      return concat({in_quotes(written->is_map ? name : value), ": ", *problem});
  }
  into = std::move(changed);
  return std::nullopt;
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
  const auto each = allowed_values(key, key.slot(scratch));
  if (!key.collection) return each;
  return (key.collection->is_map ? "a map like {name: value}, each value "
                                 : "a list like [a, b], each ") +
         each;
}

std::optional<std::string> assign(const config_key& key, std::string_view text, options& into) {
  return key.collection ? assign_collection(key, text, into) : assign(key, text, key.slot(into));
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
  if (!key.collection) return value_text(key, key.slot(copy));
  written_collection out{.is_map = key.collection->is_map};
  for (const auto& [name, value] : key.collection->read(copy))
    out.values.emplace_back(name, value_text(key, value));
  return to_string(out);
}

}  // namespace troupe
