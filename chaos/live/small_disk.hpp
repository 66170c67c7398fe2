#pragma once

#include <filesystem>

#include "chaos/engine/system/system_under_test.hpp"
#include "chaos/live/watchdog.hpp"

namespace troupe::chaos {

/// A small file system in memory that only this process and its children see. It disappears with
/// the last of them. If this process is killed, the watchdog removes the empty folder.
class small_disk final : public disk_controls {
 public:
  /// Throws std::runtime_error if mounting is not possible. It needs root or user namespaces.
  small_disk(watchdog& watchdog, std::uint64_t bytes);
  ~small_disk() override;

  [[nodiscard]] const std::filesystem::path& folder() const noexcept { return folder_; }

  /// Calls `on_full` once, unless the disk is full already. An empty function makes room again.
  void fill(std::function<void()> on_full) override;

 private:
  watchdog& watchdog_;
  std::filesystem::path folder_;
  std::uint64_t remove_ticket_ = 0;
};

}  // namespace troupe::chaos
