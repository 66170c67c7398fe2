#pragma once

#include <cstdint>
#include <memory>

#include <troupe/error.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

namespace troupe::telemetry {

/// The log of a node. Lines go through a bounded queue to a thread that writes them. If that thread
/// falls behind, the oldest lines are lost and counted; the caller never waits, because a blocking
/// queue would hold up a thread of the actor pool. Do not use the log for records that must not be
/// lost.
///
/// Copies share one queue. When the last copy is destroyed, it writes the queued lines and ends the
/// thread.
class log_service {
 public:
  /// Opens the log. The error names the file that cannot be written.
  [[nodiscard]] static result<log_service> open(const log_section& section);

  [[nodiscard]] logger log() const;

  /// Continues with this level in this file, which is opened anew even if it has the same name. No line
  /// is lost. After an error, nothing has changed.
  [[nodiscard]] error reopen(const log_section& section);

  /// The number of lines that were lost because the queue was full.
  [[nodiscard]] std::uint64_t lost_lines() const;

  /// The number of lines that could not be written, for example because the disk is full.
  [[nodiscard]] std::uint64_t failed_lines() const;

 private:
  class writer;
  explicit log_service(std::shared_ptr<writer> log_writer);
  std::shared_ptr<writer> writer_;
};

}  // namespace troupe::telemetry
