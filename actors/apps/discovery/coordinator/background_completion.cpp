#include "actors/apps/discovery/coordinator/background_completion.hpp"

#include <algorithm>

namespace troupe::discovery {

bool background_completion::begin(const content_hash& cache_key, const discovery_result& result) {
  const bool incomplete = result.partial || result.fallback_used == fallback::fast;
  const bool failed = std::ranges::any_of(result.stages, [](const stage_report& report) {
    return report.state == stage_report::outcome::failed;
  });
  if (!incomplete || failed || running_ || cache_key == last_key_) return false;
  running_ = true;
  last_key_ = cache_key;
  return true;
}

void background_completion::note_complete(const content_hash& cache_key) noexcept {
  if (cache_key == last_key_) last_key_ = {};
}

}  // namespace troupe::discovery
