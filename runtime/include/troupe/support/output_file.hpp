#pragma once

#include <filesystem>
#include <fstream>
#include <memory>

#include <troupe/error.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// Writes a file without risk to an earlier one of the same name: the content goes to a temporary
/// file in the same folder, and `commit` renames that when it is complete. A run that fails changes
/// nothing. Devices and pipes are written directly.
class output_file {
 public:
  /// `mode` holds the permissions of a file that does not exist yet, before the umask applies. An
  /// existing file keeps its permissions.
  [[nodiscard]] static result<std::unique_ptr<output_file>> open(const std::filesystem::path& path,
                                                                 unsigned mode = 0666);
  output_file(const output_file&) = delete;
  output_file& operator=(const output_file&) = delete;
  /// Removes the temporary file if it was not committed.
  ~output_file();

  [[nodiscard]] std::ostream& stream() noexcept { return stream_; }
  /// Writes out what is buffered.
  [[nodiscard]] error flush();
  [[nodiscard]] error commit();

 private:
  output_file() = default;

  std::filesystem::path path_;
  std::filesystem::path temporary_path_;  // empty if written directly or committed
  std::ofstream stream_;
};

/// Returns the error "cannot write <path>: <reason>".
[[nodiscard]] error write_error(const std::filesystem::path& path, const std::string& reason);

}  // namespace troupe
