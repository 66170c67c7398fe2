#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "runtime/shared/lazy_pruner.hpp"

namespace troupe::interceptors {
class response_cache;
}  // namespace troupe::interceptors

namespace troupe::detail {

/// The caches of a node's services, so that an erasure reaches them. It keeps none alive. Thread-safe.
class cache_registry {
 public:
  using cache_ptr = std::shared_ptr<interceptors::response_cache>;

  void add(const cache_ptr& cache) {
    const std::lock_guard hold(lock_);
    pruner_.prune(caches_, [](const auto& each) { return each.expired(); });
    caches_.emplace_back(cache);
  }

  [[nodiscard]] std::vector<cache_ptr> all() const {
    const std::lock_guard hold(lock_);
    std::vector<cache_ptr> out;
    for (const auto& each : caches_) {
      if (const cache_ptr cache = each.lock()) out.push_back(cache);
    }
    return out;
  }

 private:
  mutable std::mutex lock_;
  std::vector<cache_ptr::weak_type> caches_;
  lazy_pruner pruner_;
};

}  // namespace troupe::detail
