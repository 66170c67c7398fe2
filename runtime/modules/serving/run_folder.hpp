#pragma once

#include <memory>

#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::serving {

/// The working directory of one version: a verified copy of its files, in which its workers may also write.
/// Restarts, and other nodes of the host, find it again. A new one removes its siblings that no node uses and
/// to which nobody has written; all others stay.
class run_folder {
 public:
  struct contents {
    file_sets::file_listing listing;
    file_sets::file_paths sources;  // of the listed files
    file_sets::file_paths links;    // to data that has no listing
    file_sets::file_paths shared =
        {};  // links that may come and change, and leave the folder the same
    // A file that has joined the sources since they were listed. With one, no new folder is made.
    std::filesystem::path late_file = {};
  };

  /// It is `parent`/`version`-HASH. Blocks, and throws std::runtime_error.
  run_folder(const std::filesystem::path& parent, const std::string& version,
             const contents& files);

  [[nodiscard]] const std::filesystem::path& path() const noexcept { return path_; }
  /// Names a file of the version that was changed there, or an earlier folder with its writes. Mostly empty.
  [[nodiscard]] const std::string& warning() const noexcept { return warning_; }

 private:
  std::filesystem::path path_;
  std::string warning_;
  std::shared_ptr<const void> lock_;
};

}  // namespace troupe::serving
