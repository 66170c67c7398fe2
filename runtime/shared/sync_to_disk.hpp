#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace troupe {

/// Blocks until the bytes of a file, or the names in a folder, would outlast a loss of power.
[[nodiscard]] inline std::error_code sync_to_disk(const std::filesystem::path& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const int problem = descriptor >= 0 && ::fsync(descriptor) == 0 ? 0 : errno;
  if (descriptor >= 0) ::close(descriptor);
  // Some file systems cannot do it for a folder.
  return {problem == EINVAL ? 0 : problem, std::generic_category()};
}

}  // namespace troupe
