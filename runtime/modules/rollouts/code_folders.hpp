#pragma once

#include <troupe/result.hpp>

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::rollouts {

/// A file or a folder that is named like a version.
struct code_entry {
  std::filesystem::path path = {};  // without links
  bool is_folder = false;
  std::string rejection = {};
};

/// The code of a version in a form that no later change of its entry reaches.
class fixed_code {
 public:
  fixed_code() = default;
  fixed_code(const fixed_code&) = delete;
  fixed_code& operator=(const fixed_code&) = delete;
  ~fixed_code();

  // A binary stays where it is, since workers start from its descriptor and may need libraries beside it. A
  // script or a folder is read at each start of a worker, so this is a copy.
  std::filesystem::path path;
  std::string sha256;  // of a file; for a folder, of the lines that sha256sum prints for its files

 private:
  friend class code_folders;
  std::filesystem::path temporary_folder_;
};

/// Reads the folders of `rollouts.code_folders`, in which FOLDER/SERVICE/VERSION is a version. It accepts nothing
/// that lies outside of them, or that every user may change. Its functions block.
class code_folders {
 public:
  static constexpr std::size_t max_versions = 1000;  // of a service; the newest ones count
  static constexpr std::size_t max_files = 1000;     // of a version
  static constexpr std::uint64_t max_bytes = 4ULL << 30U;

  /// Throws std::runtime_error if one is no folder.
  explicit code_folders(const std::vector<std::string>& folders);

  /// By version. Of two with one name, that in the earlier folder counts.
  [[nodiscard]] std::map<std::string, code_entry> list(const std::string& service) const;
  /// Changes with any file of the entry, without reading one. It is 0 if the entry cannot be read.
  [[nodiscard]] std::uint64_t stamp_of(const code_entry& entry) const;
  [[nodiscard]] result<std::shared_ptr<const fixed_code>> fix(const code_entry& entry) const;

 private:
  using file_map = std::map<std::filesystem::path, std::filesystem::path>;  // by name in the entry

  [[nodiscard]] std::filesystem::path resolve(const std::filesystem::path& path) const;
  [[nodiscard]] code_entry entry_at(const std::filesystem::path& path) const;
  [[nodiscard]] file_map files_of(const code_entry& entry) const;

  std::vector<std::filesystem::path> folders_;
};

}  // namespace troupe::rollouts
