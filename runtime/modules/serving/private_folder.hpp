#pragma once

#include <filesystem>
#include <string_view>

namespace troupe::serving {

/// A temporary folder that only this user can enter, for files that workers read. It is locked while the object
/// exists, and removed with it. A new one also removes those that a killed node has left.
class private_folder {
 public:
  /// Both throw std::runtime_error with the path.
  private_folder();
  void write(const std::filesystem::path& name, std::string_view bytes) const;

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

}  // namespace troupe::serving
