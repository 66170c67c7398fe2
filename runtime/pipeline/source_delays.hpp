#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <utility>

#include "runtime/pipeline/pipeline_inbox.hpp"

namespace troupe::pipelines {

/// The results of `pipeline_context::delay_stop`. They outlast a worker, but end with this object, because nobody will take the
/// items of a pipeline that was removed. Thread-safe; it has a mutex because sources accept items on any thread.
class source_delays : public std::enable_shared_from_this<source_delays> {
 public:
  [[nodiscard]] std::shared_ptr<void> add(std::shared_ptr<const request_counts> counts) {
    const std::scoped_lock hold(lock_);
    const auto added = delays_.emplace(delays_.end(), std::move(counts));
    return {&*added, [owner = weak_from_this(), added](void* /*delay*/) {
              const std::shared_ptr<source_delays> alive = owner.lock();
              if (!alive) return;
              const std::scoped_lock again(alive->lock_);
              alive->delays_.erase(added);
            }};
  }

 private:
  std::mutex lock_;
  std::list<stop_delay> delays_;
};

}  // namespace troupe::pipelines
