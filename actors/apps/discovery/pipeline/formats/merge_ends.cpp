#include "actors/apps/discovery/pipeline/formats/merge_ends.hpp"

#include <algorithm>
#include <map>
#include <numeric>
#include <vector>

namespace troupe::formats {

namespace {

/// An empty list means that it would have been too long. Then the sum is empty too.
template <class Known, class Key>
std::vector<Known> merge_counts(const std::vector<Known>& a, const std::vector<Known>& b,
                                Key Known::*key) {
  if (a.empty() || b.empty()) return {};
  std::map<Key, std::uint64_t> counts;
  for (const auto* list : {&a, &b})
    for (const auto& entry : *list) counts[entry.*key] += entry.seen;
  if (counts.size() > message_ends::max_listed) return {};
  std::vector<Known> out;
  for (const auto& [value, seen] : counts) out.push_back({value, seen});
  return out;
}

/// There is no step if all sizes are equal.
std::uint32_t step_of(const message_ends& ends) {
  return ends.shortest.bytes == ends.longest.bytes ? 0 : ends.step;
}

}  // namespace

message_ends merge_ends(const message_ends& a, const message_ends& b) {
  if (a.seen == 0) return b;
  if (b.seen == 0) return a;
  message_ends out;
  out.seen = a.seen + b.seen;
  out.only_text = a.only_text + b.only_text;
  out.last_byte = merge_counts(a.last_byte, b.last_byte, &known_value::bytes);
  out.last_two = merge_counts(a.last_two, b.last_two, &known_value::bytes);
  out.sizes = merge_counts(a.sizes, b.sizes, &known_size::bytes);
  out.shortest = a.shortest.bytes <= b.shortest.bytes ? a.shortest : b.shortest;
  if (a.shortest.bytes == b.shortest.bytes) out.shortest.seen += b.shortest.seen;
  out.longest = a.longest.bytes >= b.longest.bytes ? a.longest : b.longest;
  if (a.longest.bytes == b.longest.bytes) out.longest.seen += b.longest.seen;
  const auto difference = std::max(a.shortest.bytes, b.shortest.bytes) - out.shortest.bytes;
  out.step = std::max(std::gcd(std::gcd(step_of(a), step_of(b)), difference), 1U);
  out.remainder = out.shortest.bytes % out.step;
  return out;
}

}  // namespace troupe::formats
