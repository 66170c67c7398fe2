#include "actors/apps/discovery/cache/warming.hpp"

#include <utility>

namespace troupe::cache {

std::vector<std::vector<cached_entry>> warming::sort(warm_batch batch, std::size_t shards) {
  std::vector<std::vector<cached_entry>> out(shards);
  count(batch.rejected);
  bytes_ += batch.bytes;
  last_ = last_ || batch.last;
  if (!problem_) problem_ = std::move(batch.first_error);
  for (auto& entry : batch.entries) {
    if (entry.model_version != limits_.model_version) {
      counts_.add(warm_outcome::another_model);
    } else if (entry.age >= limits_.time_to_live) {
      counts_.add(warm_outcome::expired);
    } else {
      out[shard_of(entry.key, shards)].push_back(std::move(entry));
    }
  }
  return out;
}

void warming::count(const warm_counts& counts) {
  for (std::size_t i = 0; i < warm_outcomes; ++i) counts_.by_outcome[i] += counts.by_outcome[i];
}

}  // namespace troupe::cache
