#pragma once

#include <string>

#include "runtime/shared/file_sets/private_folder.hpp"

namespace troupe::serving {

/// Knows which states of the user's `model` the living workers have loaded. Each worker locks one byte of `file()`
/// (see first_data.py), and the system releases it when the process ends. Thread-safe, and never blocks.
///
///   byte 0   the data as it was at the node's start
///   others   a hash of any other state
class loaded_data {
 public:
  /// `is_listed` says whether the node knows the data of its start. Throws std::runtime_error.
  loaded_data(const std::string& path, bool is_listed, const std::filesystem::path& state_folder);
  ~loaded_data();
  loaded_data(const loaded_data&) = delete;
  loaded_data& operator=(const loaded_data&) = delete;

  [[nodiscard]] std::filesystem::path file() const { return folder_.path() / "loaded"; }
  /// Empty unless workers differ from each other.
  [[nodiscard]] std::string disagreement() const;
  /// That, or else how the data of the workers differs from the id or from the user's files.
  [[nodiscard]] std::string warning() const;

 private:
  const std::string path_;
  const bool is_listed_;
  const file_sets::private_folder folder_;
  const int locks_;
};

}  // namespace troupe::serving
