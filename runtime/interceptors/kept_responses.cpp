#include "runtime/interceptors/kept_responses.hpp"

#include <troupe/ids.hpp>

#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

namespace troupe::interceptors {

kept_responses::kept_responses(const bounds& chosen)
    : expiring_cache({.capacity_bytes = chosen.max_bytes,
                      .time_to_live = chosen.time_to_live,
                      .stale_for = chosen.stale_for}),
      max_entries_(chosen.max_entries) {}

kept_responses::response kept_responses::fresh(const response_key& key, time_point now) {
  if (std::optional<hit> found = find(key.entry, now)) return std::move(found->result);
  if (!index_.contains(key.entry))
    by_request_.erase({key.request.high, key.entry});  // It has expired.
  return nullptr;
}

kept_responses::response kept_responses::fresh_or_stale(const response_key& key,
                                                        time_point now) const {
  const std::optional<hit> found = find_stale(key.entry, now, limits_.stale_for);
  return found ? found->result : nullptr;
}

void kept_responses::keep(const response_key& key, response value, std::uint64_t bytes,
                          duration age, time_point now) {
  const listing listed{key.request.high, key.entry};
  drop(listed);
  if (bytes > limits_.capacity_bytes) return;
  while (!lru_.empty() &&
         (size() >= max_entries_ || totals_.bytes + bytes > limits_.capacity_bytes))
    drop({lru_.back().value.model_version, lru_.back().key});
  by_request_.insert(listed);
  insert(key.entry,
         {.result = std::move(value), .bytes = bytes, .model_version = listed.first, .age = age},
         now);
}

void kept_responses::remove_request(const content_hash& request) {
  auto position = by_request_.lower_bound({request.high, {}});
  while (position != by_request_.end() && position->first == request.high)
    drop(*std::exchange(position, std::next(position)));
}

void kept_responses::remove_all() {
  clear();
  by_request_.clear();
}

void kept_responses::drop(listing listed) {
  remove(listed.second);
  by_request_.erase(listed);
}

}  // namespace troupe::interceptors
