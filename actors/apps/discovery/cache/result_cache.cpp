#include "actors/apps/discovery/cache/result_cache.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cache {

warm_outcome result_cache::warm(const content_hash& key, cached_value value, time_point now,
                                double random) {
  if (value.age >= jittered_time_to_live(random)) return warm_outcome::expired;
  if (is_invalidated(value)) return warm_outcome::invalidated;
  const auto found = index_.find(key);
  const bool exists = found != index_.end();
  if (exists && now < found->second->expires) return warm_outcome::held;
  const auto freed = exists ? found->second->value.bytes : 0;
  if (totals_.bytes - freed + value.bytes > limits_.capacity_bytes) return warm_outcome::no_room;
  if (exists) erase(found->second);
  insert_before(lru_.end(), key, std::move(value), now, random);
  return warm_outcome::kept;
}

std::vector<std::pair<std::uint64_t, cached_entry>> result_cache::sample(std::uint64_t first,
                                                                         std::uint64_t count,
                                                                         time_point now) const {
  std::vector<std::pair<std::uint64_t, cached_entry>> out;
  if (first >= lru_.size()) return out;
  auto position = std::next(lru_.begin(), static_cast<std::ptrdiff_t>(first));
  for (auto rank = first; rank - first < count && position != lru_.end(); ++rank, ++position) {
    const auto& value = position->value;
    if (!value.result || now >= position->expires) continue;
    const auto age = std::max(now - position->computed, duration{0});
    out.push_back({rank,
                   {.key = position->key,
                    .result = value.result,
                    .model_version = value.model_version,
                    .age = age,
                    .bytes = value.bytes}});
  }
  return out;
}

}  // namespace troupe::cache
