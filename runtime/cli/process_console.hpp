#pragma once

#include <csignal>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>

#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// Blocks SIGINT and SIGTERM in this thread and in all threads that it starts afterwards. The main
/// thread polls for them instead, so no signal handler is needed. SIGPIPE is ignored: if the reader
/// of the output has gone away, the stream fails.
class termination_signals {
 public:
  termination_signals();

  /// Treats SIGHUP in the same way, and ignores SIGUSR1 and SIGUSR2. Other commands than a server should
  /// end when their terminal hangs up.
  void add_server_signals();

  /// Returns the name of a signal that has arrived, if any. Does not block.
  [[nodiscard]] std::optional<std::string> poll() const;
  /// Blocks until a signal arrives and returns its name. Calls `still_wanted` every 200 ms and
  /// returns `nullopt` once that returns false.
  [[nodiscard]] std::optional<std::string> wait(const std::function<bool()>& still_wanted) const;

 private:
  sigset_t blocked_{};
};

/// Returns the console of this process, which may run in a terminal, a pipe or a service manager.
/// `signals` must outlive it.
[[nodiscard]] console process_console(std::ostream& out, std::ostream& err,
                                      termination_signals& signals);

}  // namespace troupe::cli
