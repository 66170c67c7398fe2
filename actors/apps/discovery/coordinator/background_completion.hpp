#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/ids.hpp>

namespace troupe::discovery {

/// Decides which incomplete results are computed once more in the background. Their callers have
/// been answered with what there was in time, but the next request for the same cache key can get a
/// complete answer.
///
///   idle --begin--> running --end--> idle
///
/// One result is completed at a time. The same one is not tried twice in a row, because it may be
/// too expensive even for the longer time that it has in the background.
class background_completion {
 public:
  /// Returns whether to complete this result now. If so, `end` must be called when the attempt has
  /// ended in any way.
  [[nodiscard]] bool begin(const content_hash& cache_key, const discovery_result& result);
  void end() noexcept { running_ = false; }
  /// There is a complete result, so this key may be tried again if that changes.
  void note_complete(const content_hash& cache_key) noexcept;

 private:
  bool running_ = false;
  content_hash last_key_;
};

}  // namespace troupe::discovery
