#include "chaos/engine/system/selector.hpp"

#include <troupe/support/text.hpp>

#include "chaos/engine/base/seeded_rng.hpp"

namespace troupe::chaos {

namespace {

bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::size_t p = 0;
  std::size_t t = 0;
  std::size_t star = pattern.npos;
  std::size_t marked = 0;
  while (t < text.size()) {
    if (p < pattern.size() && (pattern[p] == '?' || pattern[p] == text[t])) {
      ++p;
      ++t;
    } else if (p < pattern.size() && pattern[p] == '*') {
      star = p++;
      marked = t;
    } else if (star != pattern.npos) {
      p = star + 1;
      t = ++marked;
    } else {
      return false;
    }
  }
  while (p < pattern.size() && pattern[p] == '*') ++p;
  return p == pattern.size();
}

}  // namespace

bool selects(const selector& selector, const fault_target& target, std::uint64_t seed,
             std::string_view fault_name) {
  if (selector.kind && *selector.kind != target.kind) return false;
  const auto text = target.text();
  if (!matches_pattern(selector.path, text)) return false;
  if (selector.fraction >= 1) return true;
  seeded_rng selection_rng(seed, concat({fault_name, " at ", text}));
  return selection_rng.chance(selector.fraction);
}

}  // namespace troupe::chaos
