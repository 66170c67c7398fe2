#pragma once

#include <troupe/log.hpp>

#include <filesystem>
#include <mutex>
#include <string>

#include "actors/cluster/membership/former_members.hpp"

namespace troupe::cluster {

/// Keeps the members of a node without seeds for its next start. The file has the line "troupe members 1", and then a line
/// "NAME ADDRESS" for each member. A file that is missing, damaged or cannot be replaced gives an incomplete list.
///
/// Thread-safe. It has mutexes because the cluster's actor must not wait for the disk.
class member_file {
 public:
  /// Reads the file in `folder` of the node that has this address in this cluster. Only one process can listen there.
  member_file(const std::filesystem::path& folder, const std::string& cluster_name,
              const std::string& address, logger log);
  // NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
  ~member_file() { write(); }
  member_file(const member_file&) = delete;
  member_file& operator=(const member_file&) = delete;

  [[nodiscard]] remembered_members get() const;
  /// Returns whether that is a change, which `write` must follow.
  [[nodiscard]] bool set(remembered_members members);
  /// Blocks. It logs a failure.
  void write();

 private:
  const std::filesystem::path path_;
  const logger log_;
  mutable std::mutex lock_;
  remembered_members members_;
  std::mutex file_lock_;  // It is taken first.
  remembered_members written_;
};

}  // namespace troupe::cluster
