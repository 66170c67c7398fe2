#pragma once

#include <troupe/cache/expiring_cache.hpp>
#include <troupe/ids.hpp>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>

namespace troupe::interceptors {

/// Names a kept response. The two hashes are equal if it serves all callers.
struct response_key {
  content_hash request;
  content_hash entry;  // of the request, the caller and the routing key

  [[nodiscard]] bool is_shared() const { return request == entry; }
  friend std::strong_ordering operator<=>(const response_key&, const response_key&) = default;
};

/// The responses of one service in memory, bounded in number and in bytes. The least recently used ones make room.
/// One request may have a response for each of its callers, and an invalidation removes them all.
class kept_responses : private cache::expiring_cache<std::shared_ptr<const void>> {
 public:
  using response = std::shared_ptr<const void>;

  struct bounds {
    std::size_t max_entries = 0;
    std::uint64_t max_bytes = 0;
    duration time_to_live{0};
    duration stale_for{0};
  };

  explicit kept_responses(const bounds& chosen);

  /// These two return null if there is none. The second also returns one whose time to live has ended.
  [[nodiscard]] response fresh(const response_key& key, time_point now);
  [[nodiscard]] response fresh_or_stale(const response_key& key, time_point now) const;

  /// A response above `max_bytes` is not kept, and removes the earlier one.
  void keep(const response_key& key, response value, std::uint64_t bytes, duration age,
            time_point now);
  void remove_request(const content_hash& request);
  void remove_all();

  [[nodiscard]] std::size_t size() const noexcept { return by_request_.size(); }
  using expiring_cache::visit_results;

 private:
  /// Half of the request's hash, which an entry keeps as its `model_version`, and the hash of the entry.
  using listing = std::pair<std::uint64_t, content_hash>;

  void drop(listing listed);

  std::size_t max_entries_;
  std::set<listing> by_request_;  // has each entry once
};

}  // namespace troupe::interceptors
