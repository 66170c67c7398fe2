#include "runtime/isolation/child_watch.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::isolation {
namespace {

bool owes_progress(const child_watch::sample& seen) {
  return seen.status.running != 0 || seen.has_unbegun_request || seen.has_half_frame;
}

}  // namespace

std::optional<child_watch::verdict> child_watch::check(const sample& seen, time_point now) {
  // A handler that logs in its endless loop makes no progress.
  const bool is_unchanged = owes_progress(last_) && seen.status == last_.status &&
                            (seen.status.running != 0 || seen.frames == last_.frames);
  if (!is_unchanged) unchanged_since_ = now;
  last_ = seen;
  const bool is_too_large =
      limits_.max_memory_bytes != 0 && seen.resident_bytes > limits_.max_memory_bytes;
  // The second sample tells a request that takes memory from those that merely follow a leak.
  if (std::exchange(was_too_large_, is_too_large) && is_too_large) {
    return verdict{concat({"had ", std::to_string(seen.resident_bytes),
                           " bytes of memory, and isolation.max_memory_bytes is ",
                           std::to_string(limits_.max_memory_bytes)}),
                   is_unchanged ? seen.status.running : 0};
  }
  return owes_progress(seen) ? check_time(seen, now) : std::nullopt;
}

std::optional<child_watch::verdict> child_watch::check_time(const sample& seen,
                                                            time_point now) const {
  const duration elapsed = now - unchanged_since_;
  // A caller can give the work more time than its service does, but not less.
  const time_point deadline = std::max(seen.running_deadline.value_or(time_point::min()),
                                       unchanged_since_ + limits_.default_deadline);
  std::string_view limit;
  if (limits_.hang_time > duration{0} && now - deadline >= limits_.hang_time) limit = "hang_time";
  if (limits_.max_run_time > duration{0} && elapsed >= limits_.max_run_time)
    limit = "isolation.max_run_time";
  if (limit.empty()) return std::nullopt;
  std::string_view symptom = seen.has_half_frame ? "left half a frame" : "began no request";
  if (seen.status.running != 0) symptom = "hung";
  return verdict{concat({symptom, " for ", std::to_string(elapsed / std::chrono::milliseconds(1)),
                         " ms (", limit, ")"}),
                 seen.status.running};
}

}  // namespace troupe::isolation
