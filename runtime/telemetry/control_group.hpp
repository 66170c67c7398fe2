#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::telemetry {

struct memory_headroom {
  std::uint64_t limit_bytes = 0;
  std::uint64_t free_bytes = 0;  // with the page cache, and the swap that the group may still use
};

/// Reads the limits of this process from its cgroup, of version 1 or 2, and from the visible groups above it.
/// A file that is missing or has no number sets no limit. Thread-safe.
class control_group {
 public:
  /// `root` is the folder that has `proc` and the mounts.
  explicit control_group(std::string root = {});

  /// The lowest quota, rounded up to whole cores.
  [[nodiscard]] std::optional<std::uint64_t> max_cores() const;
  /// Describes the group that is closest to its limit.
  [[nodiscard]] std::optional<memory_headroom> headroom() const;
  /// The resident memory that no file backs, for each process group in the cgroup.
  [[nodiscard]] std::map<int, std::uint64_t> bytes_by_process_group() const;

 private:
  /// The folder of the own group comes first. Each ends with a slash.
  [[nodiscard]] std::vector<std::string> folders_of(std::string_view controller) const;

  std::string root_;
  std::vector<std::string> cpu_folders_;
  std::vector<std::string> memory_folders_;
};

/// The resident memory of a process that no file backs; 0 once it has ended. The pages of mapped files do not count,
/// because the kernel reclaims them. `root` is the folder that has `proc`.
[[nodiscard]] std::uint64_t unbacked_bytes_of(int process, const std::string& root = {});

/// The cores that the affinity and the quota of this process allow, at least 1. It reads them once.
[[nodiscard]] std::uint32_t usable_cores();

}  // namespace troupe::telemetry
