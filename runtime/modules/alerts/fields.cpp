#include "runtime/modules/alerts/fields.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::alerts {

result<std::map<std::string, field_map>> fields_by_name(std::string_view key,
                                                        const field_map& entries) {
  std::map<std::string, field_map> out;
  for (const auto& [path, value] : entries) {
    const std::size_t dot = path.find('.');
    if (dot == std::string::npos || !is_plain_name(path.substr(0, dot))) {
      return error{
          errc::bad_config,
          concat({key, ": ", in_quotes(path),
                  ": expected a name of 1 to 64 of a-z, 0-9 and _, with fields below it"})};
    }
    out[path.substr(0, dot)][path.substr(dot + 1)] = value;
  }
  return out;
}

void field_reader::require(const std::string& field) {
  if (text(field).empty()) reject(field, "it is missing");
}

std::string field_reader::text(const std::string& field, std::string_view fallback) {
  known_.insert(field);
  return has(field) ? fields_.at(field) : std::string(fallback);
}

std::vector<std::string> field_reader::list(const std::string& field) {
  const std::string all = text(field);
  std::string_view rest = trimmed(all);
  if (rest.starts_with('[') && rest.ends_with(']')) rest = rest.substr(1, rest.size() - 2);
  std::vector<std::string> items;
  while (!rest.empty()) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    items.emplace_back(trimmed(rest.substr(0, comma)));
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  if (items.size() <= 32 && std::ranges::count(items, "") == 0) return items;
  reject(field, "expected up to 32 values, none of them empty");
  return {};
}

double field_reader::number(const std::string& field, double fallback, double min, double max) {
  const auto value = parse_number<double>(text(field));
  if (value && *value >= min && *value <= max) return *value;
  if (has(field))
    reject(field,
           concat({"expected a number from ", short_number(min, 6), " to ", short_number(max, 6)}));
  return fallback;
}

duration field_reader::time(const std::string& field, duration fallback, duration min,
                            duration max) {
  const auto value = parse_duration(text(field));
  if (value && *value >= min && *value <= max) return *value;
  if (has(field)) {
    reject(field, concat({"expected a duration from ", duration_text(min), " to ",
                          duration_text(max), " (ms, s, m, h)"}));
  }
  return fallback;
}

std::size_t field_reader::choice(const std::string& field,
                                 const std::vector<std::string_view>& words, std::size_t fallback) {
  const std::string written = text(field);
  const auto found = std::ranges::find_if(
      words, [&](std::string_view word) { return equal_ignoring_case(written, word); });
  if (found != words.end()) return static_cast<std::size_t>(found - words.begin());
  if (has(field)) reject(field, concat({"expected one of ", join(words, ", ")}));
  return fallback;
}

// The value is not repeated, because a secret may have been written there by mistake.
void field_reader::reject(std::string_view field, std::string_view reason) {
  if (problem_.empty()) problem_ = concat({path_, field.empty() ? "" : ".", field, ": ", reason});
}

error field_reader::finish() const {
  const auto unknown = std::ranges::find_if(
      fields_, [&](const auto& entry) { return !known_.contains(entry.first); });
  if (unknown == fields_.end())
    return problem_.empty() ? error{} : error{errc::bad_config, problem_};
  return {errc::bad_config,
          concat({problem_, problem_.empty() ? "" : "\n", path_, ": ", in_quotes(unknown->first),
                  " is no field here; there are: ", join(known_, ", ")})};
}

}  // namespace troupe::alerts
