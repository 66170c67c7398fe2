#include "actors/apps/discovery/pipeline/grammar/xor_key.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <map>

namespace troupe::grammar {

namespace {

constexpr std::uint32_t max_unmasked_bytes = 16;

/// Returns 0 to 4 for how frequent a character is in commands, JSON and English.
int text_score(int character) {
  if (std::string_view("etaoinsr \"").find(static_cast<char>(character)) != std::string_view::npos)
    return 4;
  if (std::string_view("lumpdch:,=012").find(static_cast<char>(character)) !=
      std::string_view::npos)
    return 3;
  if (std::islower(character) != 0 || std::isdigit(character) != 0) return 2;
  return std::isupper(character) != 0 ? 1 : 0;
}

/// Returns the key for the offsets that leave the remainder `phase`, and its mean score.
std::optional<std::pair<char, double>> best_key_byte(std::span<const scope> scopes,
                                                     std::uint32_t period, std::uint32_t phase) {
  std::map<int, int> counts;
  int total = 0;
  const auto first = max_unmasked_bytes + (phase + period - max_unmasked_bytes % period) % period;
  for (const auto& scope : scopes) {
    for (auto offset = first; offset < std::min(scope.size(), 256U); offset += period, ++total) {
      if ((scope.bytes[offset] ^ scopes.front().bytes[first]) >= 128) return std::nullopt;
      ++counts[scope.bytes[offset]];
    }
  }
  // Numbers have fewer different bytes than text, or mostly one.
  if (counts.size() < 10 ||
      std::ranges::any_of(counts, [&](const auto& entry) { return entry.second * 3 > total; }))
    return std::nullopt;
  std::optional<std::pair<char, double>> best;
  for (int key = 0; key < 256; ++key) {
    if (!std::ranges::all_of(counts,
                             [&](const auto& entry) { return is_text_byte(entry.first ^ key); }))
      continue;
    double score = 0;
    for (const auto& [byte, count] : counts) score += text_score(byte ^ key) * count;
    if (!best || score / total > best->second) best = {static_cast<char>(key), score / total};
  }
  return best;
}

/// Returns the key as it would be from offset 0 on, or "" if there is none.
std::string best_key(std::span<const scope> scopes) {
  std::string best;
  double min_score = 2.4;
  for (std::uint32_t period = 1; period <= 8; ++period) {
    std::string key;
    double score = 0;
    while (key.size() < period) {
      const auto byte = best_key_byte(scopes, period, static_cast<std::uint32_t>(key.size()));
      if (!byte) break;
      key += byte->first;
      score += byte->second / period;
    }
    if (key.size() < period || score < min_score) continue;
    best = key;
    min_score = score + 0.15;  // a longer key always fits a little better
  }
  return best;
}

}  // namespace

std::optional<masked_text> find_xor_key(std::span<const scope> scopes) {
  if (min_size(scopes) < 2 * max_unmasked_bytes) return std::nullopt;
  const auto first = scopes.front().bytes;
  const auto tail = first.subspan(max_unmasked_bytes);
  if (std::ranges::count_if(tail, is_text_byte) * 5 > std::ssize(tail) * 4) return std::nullopt;
  const auto key = best_key(scopes);
  if (key.empty()) return std::nullopt;
  const auto plain = [&](bytes_view bytes, std::size_t offset) {
    return static_cast<char>(bytes[offset] ^ key[offset % key.size()]);
  };
  masked_text out{max_unmasked_bytes, key, {}};
  while (out.begin > 0 && std::ranges::all_of(scopes, [&](const scope& scope) {
           return is_printable(plain(scope.bytes, out.begin - 1));
         }))
    --out.begin;
  std::rotate(out.key.begin(), out.key.begin() + out.begin % std::ssize(key), out.key.end());
  for (auto offset = out.begin; offset < first.size(); ++offset)
    out.example += plain(first, offset);
  return out;
}

}  // namespace troupe::grammar
