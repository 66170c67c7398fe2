#pragma once

#include <filesystem>
#include <map>
#include <optional>

#include "runtime/modules/rollouts/local_plan.hpp"

namespace troupe::rollouts {

/// Keeps the local rollbacks of a node in a file, so that a restart does not bring a bad version back. The file is
/// JSON with the `format` 1, and exists only while there is a rollback. Failures are logged. Not thread-safe.
class saved_rollbacks {
 public:
  /// Reads the file. With an empty path, nothing outlasts this object.
  saved_rollbacks(std::filesystem::path file, logger log);

  [[nodiscard]] std::optional<local_rollback> find(const std::string& service) const;
  /// `nullopt` removes that of the service.
  void set(const std::string& service, const std::optional<local_rollback>& rollback);
  /// Whether the next start of the node will find what was set.
  [[nodiscard]] bool is_durable() const noexcept { return is_durable_; }

 private:
  void read();
  [[nodiscard]] std::error_code write() const;

  const std::filesystem::path file_;
  const logger log_;
  std::map<std::string, local_rollback> by_service_;
  bool is_durable_ = !file_.empty();
};

}  // namespace troupe::rollouts
