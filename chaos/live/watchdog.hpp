#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

namespace troupe::chaos {

/// A separate process that undoes every fault as soon as this process ends, even if it is killed.
/// The cleanup is registered before a fault is injected and withdrawn when the fault is over.
class watchdog {
 public:
  /// Forks, so it must be called before any thread is started. Throws std::runtime_error on
  /// failure.
  watchdog();
  ~watchdog();
  watchdog(const watchdog&) = delete;
  watchdog& operator=(const watchdog&) = delete;

  /// Register cleanup actions and return their tickets. The actions run in reverse order when this
  /// process ends. `forget` withdraws an action.
  std::uint64_t kill_on_exit(pid_t process) {
    return register_cleanup("end", std::to_string(process));
  }
  std::uint64_t kill_group_on_exit(pid_t leader) {
    return register_cleanup("end_group", std::to_string(leader));
  }
  std::uint64_t continue_on_exit(pid_t process) {
    return register_cleanup("continue", std::to_string(process));
  }
  std::uint64_t remove_on_exit(const std::filesystem::path& folder) {
    return register_cleanup("remove", folder.string());
  }
  void forget(std::uint64_t ticket) noexcept;
  /// Must be called in a forked child that keeps running. It closes the child's end of the pipe,
  /// because the watchdog waits until the pipe is closed.
  void detach_child() const noexcept;

  [[nodiscard]] pid_t process() const noexcept { return process_; }

 private:
  std::uint64_t register_cleanup(const std::string& action, const std::string& argument);
  [[nodiscard]] bool write_line(const std::string& line) const noexcept;

  int pipe_ = -1;
  pid_t process_ = -1;
  std::uint64_t last_ticket_ = 0;
};

/// A child process that is registered at the watchdog.
struct watched_process {
  pid_t process = -1;
  std::uint64_t ticket = 0;
};

/// Forks a process that calls `run`. `run` may only do what is safe after a fork of a process with
/// threads. The child is killed when this process ends. Throws std::system_error if the fork fails.
[[nodiscard]] watched_process fork_watched(watchdog& watchdog, const std::function<void()>& run);

/// Kills the process and waits for its end.
void end_watched(watchdog& watchdog, const watched_process& child);

}  // namespace troupe::chaos
