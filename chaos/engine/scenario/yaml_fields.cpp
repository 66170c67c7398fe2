#include "chaos/engine/scenario/yaml_fields.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "runtime/config/keys.hpp"
#include "runtime/config/units.hpp"

namespace troupe::chaos {

namespace {

std::optional<double> plain_number(std::string_view text) {
  const auto value = parse_number<double>(text);
  return value && !std::isnan(*value) ? value : std::nullopt;
}

std::string text_of_limit(double value) {
  auto text = std::to_string(value);
  while (text.ends_with('0')) text.pop_back();
  if (text.ends_with('.')) text.pop_back();
  return text;
}

}  // namespace

yaml_fields::yaml_fields(YAML::Node map, std::string description, problems& problems)
    : map_(std::move(map)), description_(std::move(description)), problems_(problems) {
  if (map_ && !map_.IsMap() && !map_.IsNull()) {
    problems_.add(map_, description_ + " must have fields, each a line `name: value`");
    map_ = YAML::Node();
  }
}

YAML::Node yaml_fields::find(std::string_view name) {
  known_fields_.push_back(name);
  if (!map_ || !map_.IsMap()) return YAML::Node(YAML::NodeType::Undefined);
  return std::as_const(map_)[std::string(name)];
}

bool yaml_fields::scalar(std::string_view name, std::string& text, YAML::Node& node) {
  auto found = find(name);
  if (!found.IsDefined()) return false;
  node.reset(found);
  if (found.IsScalar()) {
    text = found.Scalar();
    return true;
  }
  problems_.add(found, std::string(name) + " must be a single value");
  return false;
}

void yaml_fields::text(std::string_view name, std::string& into) {
  YAML::Node node;
  if (scalar(name, into, node)) into = clean_text(trimmed(into));
}

void yaml_fields::number(std::string_view name, double& into, double min, double max) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  const auto value = plain_number(text);
  if (value && *value >= min && *value <= max) {
    into = *value;
  } else {
    problems_.add(node, std::string(name) + ": '" + text + "' is not a number from " +
                            text_of_limit(min) + " to " + text_of_limit(max));
  }
}

void yaml_fields::count(std::string_view name, std::size_t& into, std::size_t min,
                        std::size_t max) {
  auto value = static_cast<double>(into);
  number(name, value, static_cast<double>(min), static_cast<double>(max));
  into = static_cast<std::size_t>(value);
}

void yaml_fields::fraction(std::string_view name, double& into) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  const bool percent = text.ends_with('%');
  auto value = plain_number(percent ? text.substr(0, text.size() - 1) : text);
  if (value && percent) *value /= 100;
  if (value && *value >= 0 && *value <= 1) {
    into = *value;
  } else {
    problems_.add(node, std::string(name) + ": '" + text + "' is not a share: write 5% or 0.05");
  }
}

void yaml_fields::rate(std::string_view name, double& into) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  const auto value = plain_number(text);
  if (value && *value > 0 && *value <= 1e6) {
    into = *value;
  } else {
    problems_.add(node, std::string(name) + ": '" + text + "' is not a rate: write 100/s");
  }
}

void yaml_fields::time(std::string_view name, duration& into) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  const auto value = parse_duration(text);
  if (value && *value >= duration{0} && *value <= std::chrono::hours(48)) {
    into = *value;
  } else {
    problems_.add(node,
                  std::string(name) + ": '" + text + "' is not a time: write 100ms, 5s or 2m");
  }
}

void yaml_fields::bytes(std::string_view name, double& into) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  if (const auto value = parse_size(text)) {
    into = static_cast<double>(*value);
  } else {
    problems_.add(node, std::string(name) + ": '" + text + "' is not a size: write 64KiB or 1MiB");
  }
}

void yaml_fields::word(std::string_view name, std::string& into,
                       const std::vector<std::string_view>& words) {
  YAML::Node node;
  std::string text;
  if (!scalar(name, text, node)) return;
  const auto found = std::ranges::find_if(
      words, [&](std::string_view word) { return equal_ignoring_case(word, text); });
  if (found != words.end()) {
    into = *found;
    return;
  }
  problems_.add(node, std::string(name) + ": '" + text + "' is none of " + join(words, ", "));
}

void yaml_fields::section(std::string_view name,
                          const std::function<void(const YAML::Node&)>& read) {
  const auto found = find(name);
  if (found.IsDefined()) read(found);
}

void yaml_fields::finish() {
  if (!map_ || !map_.IsMap()) return;
  for (const auto& entry : map_) {
    const auto name = entry.first.Scalar();
    if (std::ranges::find(known_fields_, name) != known_fields_.end()) continue;
    auto text = "there is no field '" + name + "' in " + description_;
    if (const auto suggestion = did_you_mean(name, known_fields_))
      text += "; did you mean '" + *suggestion + "'?";
    problems_.add(entry.first, text);
  }
}

}  // namespace troupe::chaos
