#include "actors/apps/discovery/pipeline/questions/compared_group.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

namespace troupe::questions {

namespace {

/// What inference calls a counter or clock may be a setting, unless it is seen to run within the states.
bool is_running(const value_series& series, const compared_group& group) {
  const field_kind kind = series.field.kind;
  if (kind != field_kind::sequence && kind != field_kind::timestamp)
    return kind == field_kind::checksum;
  std::map<std::size_t, std::multiset<std::string_view>> values;
  for (const value_series::occurrence& value : series.occurrences)
    values[group.messages[value.message].state].insert(as_text(group.traffic.bytes_of(value)));
  std::erase_if(values, [](const auto& entry) { return entry.second.size() < 2; });
  return !values.empty() && std::ranges::none_of(values, [](const auto& entry) {
    return *entry.second.begin() == *entry.second.rbegin();
  });
}

}  // namespace

bool overlap(const value_series::occurrence& left, const value_series::occurrence& right) {
  return left.offset < right.offset + right.size && right.offset < left.offset + left.size;
}

std::string short_hex(std::span<const std::uint8_t> bytes) {
  constexpr std::size_t max_shown = 6;
  return to_hex(bytes.first(std::min(bytes.size(), max_shown)), " ") +
         (bytes.size() > max_shown ? " ..." : "");
}

compared_group::compared_group(const experiment& order, const joined_recordings& joined,
                               const parsed_traffic& parsed)
    : recordings(order),
      captures(joined),
      traffic(parsed),
      headers(joined.recording_of.size()),
      running(headers.size()) {
  for (const std::size_t recording : joined.recording_of)
    messages.push_back({{}, order.state_of[recording]});
  for (const auto& type : parsed.types()) {
    for (const value_series::occurrence& whole : type.messages.occurrences) {
      messages[whole.message].bytes = parsed.bytes_of(whole);
      headers[whole.message] = {&type.messages, whole.size};
    }
    for (const value_series& series : type.fields) {
      if (!is_running(series, *this)) continue;
      for (const value_series::occurrence& value : series.occurrences)
        running[value.message].emplace_back(value, series.field.kind);
    }
  }
  if (const auto& all = parsed.across_types())
    for (const value_series::occurrence& whole : all->messages.occurrences)
      messages[whole.message].bytes = parsed.bytes_of(whole);
}

void compared_group::discount_role(candidate_difference& found) const {
  const value_series::occurrence& value = found.change.news[found.change.news.size() / 2];
  // A counter often shares its byte with flags, and it does not come back to rest.
  const bool is_flag = found.change.kind == change_kind::differs && found.change.mask != 0 &&
                       found.shown[found.change.reference].size == 0;
  const bool rests = found.change.kind == change_kind::moves && found.change.episodes > 1;
  for (const auto& [bytes, kind] : running[value.message]) {
    if (kind == field_kind::sequence && (is_flag || rests)) continue;
    if (!found.role.empty() || !overlap(bytes, value) || value.size > bytes.size) continue;
    found.role = to_string(kind);
    // Inference errs about counters and clocks far more often than about checksums.
    found.change.bits -= kind == field_kind::checksum ? 20 : 5;
  }
}

}  // namespace troupe::questions
