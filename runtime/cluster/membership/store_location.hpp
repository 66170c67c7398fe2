#pragma once

#include <troupe/support/text.hpp>

#include <sys/stat.h>

#include <fstream>
#include <optional>
#include <string>

namespace troupe::cluster {

/// Returns a text that is equal for all paths of one file on one running kernel, and differs for a copy. It is `nullopt`
/// if the system does not tell.
[[nodiscard]] inline std::optional<std::string> location_of_file(const std::string& path) {
  std::string boot_id;  // See random(4).
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot_id;
  struct stat status{};
  if (boot_id.empty() || ::stat(path.c_str(), &status) != 0) return std::nullopt;
  return concat(
      {" ", boot_id, " ", std::to_string(status.st_dev), " ", std::to_string(status.st_ino)});
}

}  // namespace troupe::cluster
