#include "actors/apps/discovery/pipeline/classifier/vocabulary.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::classifier {
namespace {

constexpr std::uint32_t prefix_bits = 16;
constexpr std::uint32_t prefix_shift = 32 - prefix_bits;

using sighting = std::pair<feature_key, std::uint32_t>;  // a feature and the index of a flow

std::vector<sighting> sightings_of(std::span<const flow_features> flows, std::size_t group) {
  std::vector<sighting> sightings;
  for (std::uint32_t flow = 0; flow < flows.size(); ++flow) {
    for (const feature_key key : flows[flow][group]) sightings.emplace_back(key, flow);
  }
  std::ranges::sort(sightings);
  return sightings;
}

void learn_group(std::span<const flow_features> flows, std::size_t group,
                 const pattern_filter& is_kept, std::vector<learnt_pattern>& patterns,
                 std::vector<vocabulary::entry>& entries) {
  const std::vector<sighting> sightings = sightings_of(flows, group);
  std::map<std::vector<std::uint32_t>, pattern_id> pattern_of_flows;
  for (std::size_t begin = 0; begin < sightings.size();) {
    std::vector<std::uint32_t> flow_indices;
    std::size_t end = begin;
    while (end < sightings.size() && sightings[end].first == sightings[begin].first)
      flow_indices.push_back(sightings[end++].second);
    if (is_kept && !is_kept(flow_indices)) {
      begin = end;
      continue;
    }
    const auto [found, is_new] = pattern_of_flows.try_emplace(
        std::move(flow_indices), static_cast<pattern_id>(patterns.size()));
    if (is_new) patterns.push_back({static_cast<feature_group>(group), 0, found->first});
    ++patterns[found->second].feature_count;
    entries.push_back({sightings[begin].first, found->second});
    begin = end;
  }
}

}  // namespace

vocabulary::vocabulary(std::vector<entry> entries)
    : entries_(std::move(entries)), prefix_offsets_((1U << prefix_bits) + 1, 0) {
  for (const entry& each : entries_) ++prefix_offsets_[(each.key >> prefix_shift) + 1];
  for (std::size_t i = 1; i < prefix_offsets_.size(); ++i)
    prefix_offsets_[i] += prefix_offsets_[i - 1];
}

pattern_id vocabulary::find(feature_key key) const noexcept {
  if (entries_.empty()) return no_pattern;
  const std::uint32_t prefix = key >> prefix_shift;
  // A linear search is enough, because only about two entries share a prefix.
  for (std::uint32_t i = prefix_offsets_[prefix]; i < prefix_offsets_[prefix + 1]; ++i) {
    if (entries_[i].key == key) return entries_[i].pattern;
  }
  return no_pattern;
}

learnt_vocabulary learn_vocabulary(std::span<const flow_features> flows,
                                   const pattern_filter& is_kept) {
  learnt_vocabulary learnt;
  std::vector<vocabulary::entry> entries;
  for (std::size_t group = 0; group < feature_group_count; ++group) {
    learn_group(flows, group, is_kept, learnt.patterns, entries);
  }
  std::ranges::sort(entries, {}, &vocabulary::entry::key);
  // Two features of different groups can have the same hash (about one pair in the shipped model).
  // Only the first one is kept.
  const auto same_key = [](const auto& x, const auto& y) { return x.key == y.key; };
  entries.erase(std::unique(entries.begin(), entries.end(), same_key), entries.end());
  learnt.vocab = vocabulary(std::move(entries));
  return learnt;
}

}  // namespace troupe::classifier
