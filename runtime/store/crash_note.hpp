#pragma once

#include <troupe/log.hpp>
#include <troupe/options.hpp>

#include <filesystem>
#include <optional>

#include "runtime/node/fatal_signal.hpp"

namespace troupe::store {

/// A file beside `store.file` that exists while a node runs, and that a fatal signal adds to. If a start finds
/// one that no process has locked, the last start has crashed. Its name follows from the node's name, addresses
/// and database. Of two running nodes for which all these are the same, only the first has one.
///
///   troupe-running 1
///   SIGSEGV pricing 2.0 REQUEST TRACE
///   blame 1 ...
class crash_note {
 public:
  /// Creates nothing.
  crash_note(const options& settings, const std::string& store_file, logger log);
  crash_note(const crash_note&) = delete;
  crash_note& operator=(const crash_note&) = delete;
  /// Removes the file, unless its crash must wait for a start that succeeds.
  ~crash_note();

  [[nodiscard]] const std::optional<detail::process_crash>& last_crash() const noexcept {
    return last_crash_;
  }
  /// The line of the last crash for the quarantine (runtime/node/fatal_mark.hpp). It may be empty.
  [[nodiscard]] std::string blame() const;
  /// Creates the file unless it has one. A failure is logged.
  void create();
  void confirm_start() noexcept { unreported_.clear(); }

 private:
  void take(int descriptor);
  void write(std::string_view text) const;
  void log_failure() const;

  const std::filesystem::path file_;
  const logger log_;
  int descriptor_ = -1;
  std::string unreported_;  // the text of the file that was found
  std::optional<detail::process_crash> last_crash_;
};

}  // namespace troupe::store
