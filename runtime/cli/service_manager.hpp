#pragma once

#include <string>

#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// Reports the state of a node to systemd, by the protocol of sd_notify(3). It does nothing without
/// the variable NOTIFY_SOCKET, and never blocks.
class service_manager {
 public:
  explicit service_manager(const console& io);

  [[nodiscard]] bool is_present() const noexcept { return !address_.empty(); }
  /// Also feeds the watchdog. Each report has the whole state, so the next one makes up for one that is lost.
  void report(const error& unreadiness) const;
  void report_stop() const { send("STOPPING=1\nSTATUS=stopping"); }

 private:
  void send(const std::string& lines) const;

  std::string address_;
};

}  // namespace troupe::cli
