#include "actors/modules/alerts/alert.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <xxhash.h>

#include <algorithm>

namespace troupe::alerts {

std::string_view to_string(alert_severity severity) noexcept {
  switch (severity) {
    case alert_severity::info: return "info";
    case alert_severity::warning: return "warning";
    case alert_severity::error: return "error";
    case alert_severity::critical: return "critical";
  }
  return "unknown";
}

// No part contains a line end, so different alerts have different texts.
std::string alert::key() const {
  std::string text = concat({rule, "\n", to_string(severity)});
  for (const auto& [name, value] : labels) text += concat({"\n", name, "\n", value});
  return hash_text(text);
}

std::string labels_text(const label_map& labels) {
  return join(labels, ", ",
              [](const auto& each) { return concat({each.first, "=", each.second}); });
}

bool is_free_label(std::string_view name) {
  constexpr std::array reserved{"alertname", "severity", "cluster", "overflow"};
  const auto may_begin = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  };
  const auto may_follow = [&](char c) { return may_begin(c) || (c >= '0' && c <= '9'); };
  return !name.empty() && name.size() <= 64 && may_begin(name.front()) &&
         std::ranges::all_of(name, may_follow) && std::ranges::count(reserved, name) == 0;
}

std::string hash_text(std::string_view text) {
  return hex_number(XXH3_64bits(text.data(), text.size()), 16);
}

std::string bounded_text(std::string_view raw, std::size_t max_bytes) {
  std::string text = clean_text(raw.substr(0, max_bytes + 4));
  if (text.size() <= max_bytes) return text;
  std::size_t size = max_bytes - 3;
  while (size > 0 && utf8_size(text, size) == 0) --size;
  text.resize(size);
  return text.append("...");
}

std::string bounded_label(std::string_view raw) {
  std::string text = bounded_text(raw, max_label_bytes + 8);
  if (text.size() <= max_label_bytes) return text;
  return concat({bounded_text(raw, max_label_bytes - 16), hash_text(raw)});
}

bool matches_pattern(std::string_view pattern, std::string_view text) noexcept {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, star))) return false;
  text.remove_prefix(star);
  pattern.remove_prefix(star + 1);
  while ((star = pattern.find('*')) != std::string_view::npos) {
    const std::size_t offset = text.find(pattern.substr(0, star));
    if (offset == std::string_view::npos) return false;
    text.remove_prefix(offset + star);
    pattern.remove_prefix(star + 1);
  }
  return text.ends_with(pattern);
}

}  // namespace troupe::alerts
