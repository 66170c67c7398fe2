#include "actors/modules/learning/finding.hpp"

#include <fmt/core.h>
#include <xxhash.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <tuple>

namespace troupe::learning {
namespace {

void normalize_text(std::string& text, std::size_t max_bytes) {
  const bool is_plain = std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
  if (is_plain && text.size() <= max_bytes && !text.starts_with(' ') && !text.ends_with(' '))
    return;
  std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  text = clean_text(trimmed(text).substr(0, max_bytes + 4));
  if (text.size() <= max_bytes) return;
  while ((as_bytes(text)[max_bytes] & 0xc0U) == 0x80U) --max_bytes;
  text = std::string(trimmed(std::string_view(text).substr(0, max_bytes)));
}

std::string hex_of_parts(std::initializer_list<std::string_view> parts) {
  std::string text;
  for (const std::string_view part : parts) text.append(part).push_back('\0');
  return fmt::format("{:016x}", XXH3_128bits(text.data(), text.size()).low64);
}

}  // namespace

std::string_view to_string(severity level) noexcept {
  return std::array{"info", "low", "medium", "high", "critical"}[static_cast<std::size_t>(level)];
}

std::string_view to_string(verdict value) noexcept {
  return std::array{"right", "wrong", "duplicate", "not_worth_it"}[static_cast<std::size_t>(value)];
}

void normalize(finding& item) {
  for (std::string* name : {&item.origin, &item.rule, &item.category, &item.source, &item.target})
    normalize_text(*name, max_name_bytes);
  for (std::string* text : {&item.summary, &item.location, &item.identity, &item.help})
    normalize_text(*text, max_text_bytes);
}

std::string_view file_of(std::string_view location) {
  for (int part = 0; part < 2; ++part) {
    const std::size_t colon = location.find_last_not_of("0123456789");
    if (colon == std::string_view::npos || location[colon] != ':') break;
    location = location.substr(0, colon);
  }
  return location;
}

std::string fingerprint(const finding& item) {
  const std::string_view file = file_of(item.location);
  // The severity is a part, so that a grave finding never disappears in a mild one that was rejected.
  const std::string subject =
      hex_of_parts({item.origin, item.rule, to_string(item.level), item.source, item.target,
                    std::to_string(item.port), file});
  if (!item.repeat_key.empty()) return subject + item.repeat_key;
  if (!item.identity.empty()) return subject + hex_of_parts({subject, item.identity});
  const bool is_exact = !item.source.empty() || !item.target.empty() || file != item.location;
  return subject +
         hex_of_parts({subject, item.location, is_exact ? std::string_view() : item.summary});
}

std::string group_key(const finding& item) {
  std::string subject = item.source.empty() ? item.target : item.source;
  if (subject.empty()) subject = file_of(item.location);
  if (subject.empty()) {
    subject = item.summary;
    std::erase_if(subject, [](char c) { return tables::is_digit(c) || c == '.' || c == '-'; });
  }
  return hex_of_parts({item.origin, item.rule, subject});
}

void merge(finding& kept, const finding& repeat) {
  const auto recency = [](const finding& item) {
    return std::tie(item.last_seen, item.summary, item.location, item.category, item.help);
  };
  finding merged = recency(repeat) > recency(kept) ? repeat : kept;
  merged.first_seen = std::min(kept.first_seen, repeat.first_seen);
  merged.confidence = std::max(kept.confidence, repeat.confidence);
  merged.count = kept.count + repeat.count;
  kept = std::move(merged);
}

}  // namespace troupe::learning
