#pragma once

#include <troupe/cache/expiring_cache.hpp>
#include <troupe/http.hpp>
#include <troupe/options.hpp>

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>

#include "runtime/apps/discovery/encoded_response.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe::detail {

/// Saves a repeated request over HTTP the decoding of its body, the reading of its capture and the
/// encoding of its response. It answers nothing itself: the node is asked for each group as always, so
/// its limits, metrics, expiry and invalidation apply, and the encoded response is used only if the node
/// returns the same results. Thread-safe.
class request_memo {
 public:
  struct entry {
    wire::discover_body body;  // with the parameters applied
    encoded_response response;
  };
  using entry_ptr = std::shared_ptr<const entry>;

  request_memo(std::uint64_t capacity_bytes, duration time_to_live)
      : entries_({.capacity_bytes = capacity_bytes, .time_to_live = time_to_live}) {}

  /// Hashes all that an entry depends on. Returns `nullopt` for a request that gets none: it does not
  /// use the cache, or its body would take more than a quarter of the memory.
  [[nodiscard]] std::optional<content_hash> key_of(const http_request& request, bool wants_binary,
                                                   const options& settings) const;

  /// Returns null if there is no entry.
  [[nodiscard]] entry_ptr find(const content_hash& key, time_point now);
  void keep(const content_hash& key, entry_ptr added, time_point now);
  void clear();

 private:
  // A lock, because the threads of HTTP look here to save time, and a message would take longer.
  std::mutex lock_;
  cache::expiring_cache<entry_ptr> entries_;
};

}  // namespace troupe::detail
