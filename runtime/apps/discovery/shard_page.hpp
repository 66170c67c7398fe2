#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "actors/apps/discovery/cache/saved_page.hpp"
#include "messages/discovery/cache.hpp"

namespace troupe::detail {

/// Collects one page of cache entries from all shards, those used most recently first.
///
/// Entries are numbered across the shards: entry n has rank n / shards in shard n % shards. Send
/// `request` to each shard, pass each response to `add`, then call `finish`.
class shard_page {
 public:
  /// The page begins with entry number `first`. `limit_bytes` bounds the size of its entries.
  shard_page(std::uint64_t first, std::size_t shards,
             std::uint64_t limit_bytes = cache::page_limit_bytes);

  [[nodiscard]] cache_sample_request request() const noexcept { return request_; }
  void add(std::size_t shard, cache_sample_response sample);

  /// Returns the page. `written` is a time before the entries were read, so that no entry seems
  /// younger than it is.
  [[nodiscard]] std::string finish(const cache::page_stamp& written);

 private:
  std::uint64_t first_;
  std::size_t shards_;
  std::uint64_t limit_bytes_;
  cache_sample_request request_;
  std::vector<std::pair<std::uint64_t, cached_entry>> entries_;  // with their numbers
  bool more_ = false;
};

}  // namespace troupe::detail
