#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::isolation {

/// The numbers of the status page.
struct child_status {
  static constexpr std::uint64_t other_work = UINT64_MAX;

  std::uint64_t running = 0;
  std::uint64_t begun = 0;
  std::uint64_t turns = 0;

  friend bool operator==(const child_status&, const child_status&) = default;
};

/// Decides from samples whether a worker process must end, and which request is to blame.
class child_watch {
 public:
  struct limits {
    std::uint64_t max_memory_bytes = 0;  // For these three, 0 means no limit.
    duration max_run_time{0};
    duration hang_time{0};
    duration default_deadline{0};  // of the service; any work may take this long
  };
  struct sample {
    child_status status = {};
    std::optional<time_point> running_deadline = {};  // if `running` is an open request
    bool has_unbegun_request = false;
    bool has_half_frame = false;
    std::uint64_t frames = 0;  // that have come so far
    std::uint64_t resident_bytes = 0;
  };
  struct verdict {
    std::string reason;         // completes "the process ..."
    std::uint64_t culprit = 0;  // 0: no request
  };

  explicit child_watch(const limits& rules) : limits_(rules) {}

  /// Work counts from the first sample that shows it, so no process is ended early.
  [[nodiscard]] std::optional<verdict> check(const sample& seen, time_point now);

 private:
  [[nodiscard]] std::optional<verdict> check_time(const sample& seen, time_point now) const;

  limits limits_;
  sample last_;
  time_point unchanged_since_;
  bool was_too_large_ = false;
};

}  // namespace troupe::isolation
