#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <string_view>

// Sets of files that are identified by their content. No file is ever held in memory. The functions
// block, and throw std::runtime_error with the path and the reason.

namespace troupe::file_sets {

inline constexpr std::size_t max_entries = 1000;  // files and folders of one set
/// The file with the listing, in a sealed folder and in the registry.
inline constexpr const char* listing_name = "troupe-files";

/// It marks a folder in which versions run.
inline constexpr const char* run_marker_name = ".troupe-runs";

/// Where each file is, by its relative name in the set.
using file_paths = std::map<std::filesystem::path, std::filesystem::path>;

/// As text it is the line "#!troupe-files 1", and a line "SHA256 BYTES NAME" for each file. Release
/// 0.4.0 takes that for a program, and so never gives it to a handler as data.
struct file_listing {
  struct file {
    std::uint64_t bytes = 0;
    std::string sha256;

    friend bool operator==(const file&, const file&) = default;
  };

  std::map<std::filesystem::path, file> files;

  [[nodiscard]] static file_listing of(const file_paths& paths);
  /// Accepts only names that stay within a folder.
  [[nodiscard]] static file_listing parse(std::string_view text);
  [[nodiscard]] static file_listing read(const std::filesystem::path& path);
  [[nodiscard]] std::string text() const;

  /// Of the lines that sha256sum prints for the files.
  [[nodiscard]] std::string sha256() const;
  [[nodiscard]] std::uint64_t total_bytes() const;
  /// "3 files, 1204 bytes, SHA-256 0f3a9c41d2b7"
  [[nodiscard]] std::string summary() const;
  /// Both throw unless `found` has exactly these files, apart from litter. The first compares only their sizes.
  void check_sizes(const file_paths& found) const;
  void verify(const file_paths& found) const;
};

struct search_rules {
  std::function<bool(const std::filesystem::path&)> skips = {};
  // Returns the real path of an entry, or throws. By default, links must stay within the folder.
  std::function<std::filesystem::path(const std::filesystem::path&)> resolve = {};
  // Learns of each entry that is skipped for any reason, and of each empty folder.
  std::function<void(const std::filesystem::path&)> on_left_out = {};
};

/// With subfolders. It leaves out `__pycache__`, and the entries "..*" of volumes of Kubernetes.
[[nodiscard]] file_paths find_files(const std::filesystem::path& folder,
                                    const search_rules& rules = {});
/// Whether an entry is hidden, a virtual environment or a folder in which versions run, and so no part of a model.
[[nodiscard]] bool is_tooling(const std::filesystem::path& path);
/// Whether a file manager or an editor leaves files of this relative name, such as .DS_Store.
[[nodiscard]] bool is_litter(const std::filesystem::path& name);
[[nodiscard]] bool lies_in(const std::filesystem::path& path, const std::filesystem::path& folder);
[[nodiscard]] std::uint64_t total_bytes_of(const file_paths& paths);
/// Changes with the file, without reading it. It is 0 if there is none.
[[nodiscard]] std::uint64_t stamp_of_file(const std::filesystem::path& path);

/// Returns the copies.
file_paths copy_files(const file_paths& paths, const std::filesystem::path& folder);
/// It also creates the folders above the file.
void write_file(const std::filesystem::path& path, std::string_view bytes);
/// Makes the files in a folder read-only, and waits until they are on the disk.
void freeze_files(const std::filesystem::path& folder);

}  // namespace troupe::file_sets
