#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "actors/apps/discovery/cache/result_cache.hpp"
#include "actors/apps/discovery/coordinator/cached_answer.hpp"
#include "messages/discovery/coordinator.hpp"
#include "runtime/apps/discovery/routers.hpp"

namespace troupe::detail {

/// A cache of complete answers in front of the cache shards (a "near cache"). The coordinator
/// router has one, which saves four of the six messages for a repeated request. `process_cache`
/// contains another one.
///
/// It stores only answers that were computed, not those that came from another cache. So no answer
/// gets older than cache.time_to_live.
class answer_cache final : public routing::router_cache<coordinator_job, discovery_result_ptr> {
 public:
  /// `invalidations` counts the invalidations of the node's caches. Whenever it has changed, all
  /// entries are dropped.
  answer_cache(cache::result_cache::options limits, std::uint64_t model_version,
               std::shared_ptr<const std::atomic<std::uint64_t>> invalidations)
      : cache_(limits),
        model_version_(model_version),
        invalidations_(std::move(invalidations)),
        seen_invalidations_(*invalidations_) {}

  [[nodiscard]] std::optional<discovery_result_ptr> find(const coordinator_job& job,
                                                         time_point now) override {
    forget_if_invalidated([&] { return now; });
    const auto found = look_up(job, now);
    if (!found) return std::nullopt;
    return answer(*found, job, now);
  }

  void keep(const coordinator_job& job, const discovery_result_ptr& answer,
            time_point now) override {
    auto entry = entry_for(job, answer);
    if (!entry) return;
    forget_if_invalidated([&] { return now; });
    insert(job, *std::move(entry), now);
  }

  // The steps of `find` and `keep`, for callers that need a lock for some of them only.

  /// Drops all entries if there was an invalidation. `now()` is called only after that was seen, so
  /// that the time is not before the invalidation.
  template <class Now>
  void forget_if_invalidated(const Now& now) {
    const auto invalidations = invalidations_->load();
    if (std::exchange(seen_invalidations_, invalidations) != invalidations)
      cache_.invalidate(std::nullopt, now());
  }

  [[nodiscard]] std::optional<cache::result_cache::hit> look_up(const coordinator_job& job,
                                                                time_point now) {
    if (!job.request.use_cache || !job.request.input || now >= job.deadline) return std::nullopt;
    auto found = cache_.find(key_of(job), now);
    if (!found || found->result->input != job.input) return std::nullopt;
    return found;
  }

  [[nodiscard]] static discovery_result_ptr answer(const cache::result_cache::hit& found,
                                                   const coordinator_job& job, time_point now) {
    return discovery::from_cache(*found.result, job.request, job.deadline - job.accepted,
                                 now - job.accepted, found.age);
  }

  /// The cache entry for an answer. Returns `nullopt` if the answer must not be cached: it is
  /// partial, comes from a cache or a fallback, or the request does not use the cache.
  [[nodiscard]] std::optional<cache::result_cache::cached_value> entry_for(
      const coordinator_job& job, const discovery_result_ptr& answer) const {
    if (!job.request.use_cache || !answer || answer->partial || answer->from_cache) return {};
    if (answer->fallback_used != fallback::none)
      return {};  // other requests may not allow fallbacks
    return cache::make_cached_value(answer, model_version_, job.accepted);
  }

  void insert(const coordinator_job& job, cache::result_cache::cached_value entry, time_point now) {
    cache_.insert(key_of(job), std::move(entry), now);
  }

 private:
  [[nodiscard]] content_hash key_of(const coordinator_job& job) const {
    return discovery::cache_key_of(job.input, job.request, model_version_);
  }

  cache::result_cache cache_;
  std::uint64_t model_version_;
  std::shared_ptr<const std::atomic<std::uint64_t>> invalidations_;
  std::uint64_t seen_invalidations_;
};

}  // namespace troupe::detail
