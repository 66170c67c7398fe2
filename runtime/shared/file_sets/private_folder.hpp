#pragma once

#include <cstdint>
#include <filesystem>
#include <string_view>

namespace troupe::file_sets {

/// A temporary folder that only this user can enter, for files that workers read. It is locked while the object
/// exists, and removed with it. A new one also removes those that a killed node has left.
class private_folder {
 public:
  static constexpr std::string_view name_prefix = "troupe-served-files-";

  /// It is in TMPDIR, or else in `state_folder`, or else in /dev/shm. For many `bytes`, `state_folder` comes
  /// first if it has room, since TMPDIR may be memory. Throws std::runtime_error if none can be written.
  explicit private_folder(const std::filesystem::path& state_folder = {}, std::uint64_t bytes = 0);

  ~private_folder();
  private_folder(const private_folder&) = delete;
  private_folder& operator=(const private_folder&) = delete;
  private_folder(private_folder&&) = delete;
  private_folder& operator=(private_folder&&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const noexcept { return path_; }

 private:
  std::filesystem::path path_;
  int lock_ = -1;
};

}  // namespace troupe::file_sets
