#include "actors/apps/discovery/pipeline/questions/senders.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::questions {
namespace {

/// Returns the series whose values may tell devices apart.
std::vector<const value_series*> naming_series(const parsed_traffic::type_series& type) {
  constexpr std::size_t max_inferred = 6;
  constexpr std::size_t max_paths = 4;
  std::vector<const value_series*> found;
  std::size_t inferred = 0;
  std::size_t paths = 0;
  for (const value_series& series : type.fields) {
    const field_kind kind = series.field.kind;
    const bool is_name = kind == field_kind::id || kind == field_kind::enumeration ||
                         kind == field_kind::text || series.field.name.starts_with("header_");
    if (series.path.notation.empty() ? inferred++ < max_inferred && is_name
                                     : series.may_name_sender && paths++ < max_paths)
      found.push_back(&series);
  }
  return found;
}

std::string condition_text(const value_series& series, std::span<const std::uint8_t> bytes) {
  if (series.path.notation.empty()) return concat({series.field.name, " = ", to_hex(bytes)});
  const bool is_decoded = series.field.number.written == number_format::digits::decimal;
  return concat({series.path.text, " = ", is_decoded ? clean_text(as_text(bytes)) : to_hex(bytes)});
}

template <class ConditionOf>
void divide(sender_map& senders, const value_series& series, ConditionOf condition_of) {
  constexpr std::size_t max_devices = 16;
  sender_map parts;
  for (const auto& value : series.occurrences) parts[condition_of(value)].insert(value.message);
  if (!senders.empty() &&
      (parts.size() > max_devices || parts.size() * 3 > series.occurrences.size()))
    return;
  for (auto& part : parts)
    if (std::ranges::none_of(senders,
                             [&](const auto& known) { return known.second == part.second; }))
      senders.insert(std::move(part));
}

}  // namespace

sender_map senders_of(const traffic_group& group, const parsed_traffic& traffic,
                      const parsed_traffic::type_series& type) {
  sender_map senders;
  divide(senders, type.messages, [](const auto&) { return std::string(); });
  for (const value_series* series : naming_series(type))
    divide(senders, *series,
           [&](const auto& value) { return condition_text(*series, traffic.bytes_of(value)); });
  divide(senders, type.messages, [&](const auto& value) {
    return concat({"flow ", std::to_string(group.messages[value.message].flow)});
  });
  if (type.messages.field.type.empty())
    divide(senders, type.messages, [&](const auto& value) {
      return concat({"size = ", std::to_string(group.messages[value.message].size)});
    });
  return senders;
}

}  // namespace troupe::questions
