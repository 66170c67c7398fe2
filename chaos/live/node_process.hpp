#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "chaos/live/watchdog.hpp"

namespace troupe::chaos {

struct process_surroundings {
  std::map<std::string, std::string> variables = {};  // They replace those of this process.
  // For the command of a user: it writes into this file, keeps the user's TROUPE_ variables, and has a process group
  // that ends with it.
  std::string output_file = {};
};

/// Runs one `troupe node` as a child process.
class node_process {
 public:
  struct ending {
    bool clean = false;  // exited by itself with code 0
    std::string reason;
  };
  struct callbacks {
    std::function<void(const std::string& url)> started;  // the node accepts requests at `url`
    std::function<void(const ending& end)> ended;         // the process has ended; called once
  };

  /// Starts `troupe` with these arguments. The callbacks run on a thread of this object. Throws
  /// std::system_error if the process cannot be started.
  node_process(watchdog& watchdog, const std::filesystem::path& troupe,
               const std::vector<std::string>& arguments, const process_surroundings& surroundings,
               callbacks notify);
  /// Kills the process if it is still running, and waits for its end.
  ~node_process();
  node_process(const node_process&) = delete;
  node_process& operator=(const node_process&) = delete;

  /// The child is a wrapper, which has started the node as this process. That gets the signals from now on.
  void adopt(pid_t node);
  [[nodiscard]] pid_t process() const noexcept {
    return adopted_handle_ >= 0 ? adopted_.process : child_.process;
  }
  bool signal(int number) const;  // false if it could not be sent

 private:
  void monitor(int output, const callbacks& notify);
  void release_adopted();

  watchdog& watchdog_;
  watched_process child_;
  watched_process adopted_;
  int adopted_handle_ = -1;  // a pidfd, because another process reaps it
  std::uint64_t group_ticket_ = 0;
  std::thread monitor_thread_;
};

/// The `troupe` program in the folder of this program. Throws std::runtime_error if it is not
/// there.
[[nodiscard]] std::filesystem::path find_troupe();

}  // namespace troupe::chaos
