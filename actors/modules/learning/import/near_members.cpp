#include "actors/modules/learning/import/near_members.hpp"

#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>

namespace troupe::learning {
namespace {

// All that `from_plain_record` reads.
constexpr auto plain_members = std::to_array<std::string_view>(
    {"rule",       "severity",  "confidence",    "origin",      "category",    "summary",
     "help",       "source",    "target",        "port",        "location",    "file",
     "line",       "time",      "count",         "version",     "fingerprint", "repeat_key",
     "tool",       "kind",      "level",         "message",     "title",       "timestamp",
     "first_seen", "last_seen", "first_seen_ms", "last_seen_ms"});

// In shorter words, one letter often makes another word: role, link, type, sort.
constexpr std::size_t min_letters_for_typos = 5;

std::string bare_letters(std::string_view name) {
  std::string letters = tables::lower_case(name);
  std::erase_if(letters, [](char c) { return c == '_' || c == '-' || c == ' ' || c == '@'; });
  return letters;
}

bool is_near_spelling(std::string_view name, std::string_view member) {
  const bool allows_typo = member.size() >= min_letters_for_typos;
  const auto common = std::ranges::mismatch(name, member).in1 - name.begin();
  name.remove_prefix(static_cast<std::size_t>(common));
  member.remove_prefix(static_cast<std::size_t>(common));
  if (member.empty() && (name.empty() || name == "s")) return true;
  while (!name.empty() && !member.empty() && name.back() == member.back()) {
    name.remove_suffix(1);
    member.remove_suffix(1);
  }
  if (name.size() == 2 && member.size() == 2) return name[0] == member[1] && name[1] == member[0];
  return allows_typo && name.size() <= 1 && member.size() <= 1;
}

}  // namespace

std::optional<std::string_view> near_member_of(std::string_view name) {
  if (std::ranges::find(plain_members, name) != plain_members.end()) return std::nullopt;
  static const auto spellings = [] {
    std::array<std::string, plain_members.size()> all;
    std::ranges::transform(plain_members, all.begin(), bare_letters);
    return all;
  }();
  const std::string letters = bare_letters(name);
  for (std::size_t index = 0; index < spellings.size(); ++index) {
    if (is_near_spelling(letters, spellings.at(index))) return plain_members.at(index);
  }
  return std::nullopt;
}

}  // namespace troupe::learning
