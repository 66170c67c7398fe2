#include "actors/apps/discovery/pipeline/classifier/evidence.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::classifier {
namespace {

struct feature_match {
  const visible_feature* feature = nullptr;
  pattern_id pattern = no_pattern;
  float strength = 0;
};

// The same offsets in another message would tell nothing new.
bool overlaps(const visible_feature& a, const visible_feature& b) {
  return a.offset < b.offset + b.bytes.size() && b.offset < a.offset + a.bytes.size();
}

}  // namespace

std::string describe(const visible_feature& feature) {
  const auto message = concat({"message ", std::to_string(feature.message + 1)});
  const auto position = concat({" at offset ", std::to_string(feature.offset)});
  const auto text = as_text(feature.bytes);
  if (feature.group == feature_group::word)
    return concat({message, " has the word \"", text, "\""});
  if (feature.group == feature_group::length) return concat({message, " has its length", position});
  const bool is_quotable = text.size() > 2 && std::ranges::all_of(text, is_printable);
  const auto value = is_quotable ? concat({"\"", text, "\""}) : to_hex(text, " ");
  return feature.offset == 0 ? concat({message, " begins ", value})
                             : concat({message, " has ", value, position});
}

std::string seen_in(const ensemble_model& ensemble, std::size_t label, std::uint32_t captures) {
  const auto total = ensemble.votes.captures_of_label()[label];
  return concat({" (seen in ", std::to_string(captures), " of ", std::to_string(total), " ",
                 ensemble.labels[label], total == 1 ? " capture)" : " captures)"});
}

std::vector<std::string> evidence_for(const ensemble_model& ensemble, const feature_set& features,
                                      std::size_t label) {
  constexpr std::size_t max_lines = 3;
  std::vector<feature_match> matches;
  for (const auto& feature : features.visible()) {
    const auto pattern = ensemble.vocab.find(feature.key);
    if (pattern == no_pattern) continue;
    // Of equally distinctive features, a longer one convinces a reader more.
    const auto strength = ensemble.votes.vote(pattern, label).distinctive *
                          static_cast<float>(8 + feature.bytes.size());
    if (strength > 0) matches.push_back({&feature, pattern, strength});
  }
  std::vector<std::string> lines;
  while (!matches.empty() && lines.size() < max_lines) {
    const auto best = std::ranges::max(matches, {}, &feature_match::strength);
    lines.push_back(describe(*best.feature) +
                    seen_in(ensemble, label, ensemble.votes.captures(best.pattern, label)));
    std::erase_if(matches, [&](const auto& match) {
      return overlaps(*match.feature, *best.feature) || match.strength < best.strength / 4;
    });
  }
  return lines;
}

}  // namespace troupe::classifier
