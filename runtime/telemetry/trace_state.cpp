
#include <troupe/call_attributes.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <algorithm>
#include <vector>

namespace troupe::tracing {
namespace {

constexpr std::size_t max_members = 32;
constexpr std::size_t threshold_digits = 14;
constexpr std::uint64_t threshold_range = std::uint64_t{1} << 56U;

std::vector<std::string_view> parts_of(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty() && parts.size() <= max_members) {
    const std::string_view part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    if (!trimmed(part).empty()) parts.push_back(trimmed(part));
  }
  return parts;
}

// The grammar of Trace Context Level 2, in which a key begins with a letter or a digit.
bool is_member(std::string_view member) {
  constexpr std::size_t max_part = 256;
  const std::string_view key = member.substr(0, member.find('='));
  const std::string_view value = member.substr(std::min(member.size(), key.size() + 1));
  const auto fits_value = [](char c) { return is_printable(c) && c != '='; };
  return !key.empty() && !value.empty() && key.size() <= max_part && value.size() <= max_part &&
         key.find_first_of("_-*/@") != 0 &&
         key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-*/@") ==
             std::string_view::npos &&
         std::ranges::all_of(value, fits_value);
}

std::vector<std::string_view> fields_of_ot(std::string_view state) {
  for (const std::string_view member : parts_of(state, ',')) {
    if (member.starts_with("ot=")) return parts_of(member.substr(3), ';');
  }
  return {};
}

std::string threshold_of(float probability) {
  const auto kept =
      static_cast<std::uint64_t>(double{probability} * static_cast<double>(threshold_range));
  std::string digits = hex_number(
      threshold_range - std::clamp<std::uint64_t>(kept, 1, threshold_range), threshold_digits);
  while (digits.size() > 1 && digits.back() == '0') digits.pop_back();
  return concat({"th:", digits});
}

/// Accepts lower-case digits only, as the trace headers require.
std::optional<std::uint64_t> parse_lower_hex(std::string_view text) {
  const auto digit = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  if (!std::ranges::all_of(text, digit)) return std::nullopt;
  return parse_number<std::uint64_t>(text, 16);
}

}  // namespace

trace_id trace_in(std::string_view header) {
  // The header has a version (2 digits), trace (32), parent (16) and flags (2), separated by
  // dashes. Later versions may append more after another dash.
  constexpr std::size_t size = 55;
  header = trimmed(header);
  if (header.size() < size || header[2] != '-' || header[35] != '-' || header[52] != '-') return {};
  const auto version = parse_lower_hex(header.substr(0, 2));
  const auto high = parse_lower_hex(header.substr(3, 16));
  const auto low = parse_lower_hex(header.substr(19, 16));
  const auto parent = parse_lower_hex(header.substr(36, 16));
  const auto flags = parse_lower_hex(header.substr(53, 2));
  if (!version || !high || !low || !parent || !flags) return {};
  const bool ends_well = header.size() == size || (*version > 0 && header[size] == '-');
  if (*version == 0xff || *parent == 0 || !ends_well) return {};
  if (*high == 0 && *low == 0) return {};
  return {*high,
          *low,
          {.span = *parent,
           .origin = trace_position::source::foreign,
           .is_decided = true,
           .is_sampled = (*flags & 1U) != 0,
           .is_random = (*flags & 2U) != 0}};
}

// A span of all zeros is invalid.
std::string traceparent_of(const trace_id& trace) {
  const trace_position& position = trace.position;
  return concat({"00-", to_string(trace), "-",
                 hex_number(std::max<std::uint64_t>(position.span, 1), 16), "-",
                 hex_number((position.is_sampled ? 1U : 0U) | (position.is_random ? 2U : 0U), 2)});
}

std::string clean_state(std::string_view header) {
  const auto members = parts_of(header, ',');
  if (members.size() > max_members || !std::ranges::all_of(members, is_member)) return {};
  std::string out;
  for (const std::string_view member : members) {
    const std::string_view separator = out.empty() ? "" : ",";
    if (out.size() + separator.size() + member.size() <= max_trace_state_bytes)
      out.append(separator).append(member);
  }
  return out;
}

std::optional<float> probability_in(std::string_view state) {
  for (const std::string_view field : fields_of_ot(state)) {
    if (!field.starts_with("th:") || field.size() > 3 + threshold_digits) continue;
    const auto digits = parse_number<std::uint64_t>(field.substr(3), 16);
    if (!digits) continue;
    const std::uint64_t threshold = *digits << (4 * (3 + threshold_digits - field.size()));
    return static_cast<float>(static_cast<double>(threshold_range - threshold) /
                              static_cast<double>(threshold_range));
  }
  return std::nullopt;
}

// A member that is changed moves to the front.
std::string outgoing_state(std::string_view state, const trace_position& position) {
  std::string valid = clean_state(state);
  if (!position.is_decided || position.origin == trace_position::source::foreign) return valid;
  const std::string threshold = threshold_of(position.probability);
  auto fields = fields_of_ot(valid);
  std::erase_if(fields, [](std::string_view field) { return field.starts_with("th:"); });
  if (position.is_sampled) fields.insert(fields.begin(), threshold);
  const std::string own = concat({"ot=", join(fields, ";")});
  auto members = parts_of(valid, ',');
  std::erase_if(members, [](std::string_view member) { return member.starts_with("ot="); });
  if (!fields.empty()) members.insert(members.begin(), own);
  if (members.size() > max_members) members.pop_back();
  return join(members, ",");
}

}  // namespace troupe::tracing
