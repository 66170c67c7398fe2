#pragma once

#include <vector>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/calls/service_job.hpp"

namespace troupe::detail {

/// Remembers the latest named callers of keys. Background work holds its key while it waits for a worker, and with it the
/// next call. So it waits in the turn of that key's caller, and not behind all other background work.
class key_callers {
 public:
  /// To be called for each job with attributes. Returns the `job_caller::id` that it takes over, or 0.
  [[nodiscard, gnu::noinline]] std::size_t turn_of(const service_job& job) {
    const call_origin::kind source = job.origin.source;
    const bool is_background =
        source == call_origin::kind::outbox || source == call_origin::kind::item;
    const bool is_named = source == call_origin::kind::caller && !job.origin.is_nested &&
                          !job.attributes->caller.empty();
    const std::string* const key = is_background || is_named ? key_of(job.request) : nullptr;
    if (key == nullptr) return 0;
    const std::hash<std::string> hash;
    const std::size_t key_hash = hash(*key);
    latest_.resize(slots);
    entry& first = latest_[key_hash % slots];
    entry& second = latest_[(key_hash % slots) ^ 1U];
    entry* found = first.key == key_hash ? &first : nullptr;
    if (second.key == key_hash) found = &second;
    if (is_background) return found != nullptr ? found->caller : 0;
    const std::size_t caller = hash(job.attributes->caller);
    // A caller with many keys pushes out its own.
    if (found == nullptr) found = first.caller == 0 || first.caller == caller ? &first : &second;
    *found = {key_hash, caller};
    return 0;
  }

 private:
  struct entry {
    std::size_t key = 0;
    std::size_t caller = 0;
  };
  static constexpr std::size_t slots = 4096;

  std::vector<entry> latest_;
};

}  // namespace troupe::detail
