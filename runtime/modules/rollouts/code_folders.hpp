#pragma once

#include <troupe/result.hpp>

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/shared/file_sets/served_versions.hpp"

namespace troupe::rollouts {

using file_sets::fixed_code;

/// A file or a folder that is named like a version.
struct code_entry {
  std::filesystem::path path = {};  // without links
  bool is_folder = false;
  std::string rejection = {};
};

/// Reads the folders of `rollouts.code_folders`, in which FOLDER/SERVICE/VERSION is a version. It accepts nothing
/// that lies outside of them, or that every user may change. Its functions block.
class code_folders {
 public:
  static constexpr std::size_t max_versions = 1000;         // of a service; the newest ones count
  static constexpr std::uint64_t max_bytes = 64ULL << 30U;  // of a version that is copied

  /// Throws std::runtime_error if one is no folder. See `private_folder` for `state_folder`.
  explicit code_folders(const std::vector<std::string>& folders,
                        std::filesystem::path state_folder = {});

  /// By version. Of two with one name, that in the earlier folder counts.
  [[nodiscard]] std::map<std::string, code_entry> list(const std::string& service) const;
  /// Changes with any file of the entry, without reading one. It is 0 if the entry cannot be read.
  [[nodiscard]] std::uint64_t stamp_of(const code_entry& entry) const;
  [[nodiscard]] result<std::shared_ptr<const fixed_code>> fix(const code_entry& entry) const;
  /// Of a folder: what `fix` would give, without a copy.
  [[nodiscard]] result<std::string> sha256_of(const code_entry& entry) const;

 private:
  [[nodiscard]] std::filesystem::path resolve(const std::filesystem::path& path) const;
  [[nodiscard]] code_entry entry_at(const std::filesystem::path& path) const;
  [[nodiscard]] file_sets::file_paths files_of(const code_entry& entry) const;

  std::vector<std::filesystem::path> folders_;
  std::filesystem::path state_folder_;
};

}  // namespace troupe::rollouts
