#pragma once

#include <atomic>
#include <mutex>
#include <string>

#include "runtime/store/audit_log.hpp"

namespace troupe::store {

/// Keeps writes in a local SQLite file until their database is back. The file is created for the first
/// one. Several processes may share it. Thread-safe.
class outbox {
 public:
  static constexpr std::int64_t max_writes = 10'000;
  static constexpr std::size_t max_value_bytes = 64U << 10U;

  /// Only writes with the same `target` are applied, so that programs with different databases can share
  /// the default file.
  outbox(std::string file, std::string target, duration timeout, std::function<time_point()> now);

  /// Returns `bad_config` if a newer release has written the file.
  [[nodiscard]] error check();
  [[nodiscard]] error add(const audited_write& write);
  /// Passes the writes to `apply` in their order, and removes each one that it accepts. After a crash it may
  /// pass one again. Returns an error if any are left after the timeout.
  [[nodiscard]] error flush(const std::function<error(const audited_write&)>& apply);
  [[nodiscard]] std::uint64_t size() const noexcept {
    return static_cast<std::uint64_t>(size_.load());
  }

 private:
  void count(sql_connection& connection);

  const std::string file_;
  const std::string target_;
  const duration timeout_;
  const std::function<time_point()> now_;
  database queue_;
  std::atomic<std::int64_t> size_ = 0;
};

}  // namespace troupe::store
