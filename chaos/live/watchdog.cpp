#include "chaos/live/watchdog.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <map>
#include <sstream>
#include <stdexcept>
#include <system_error>

namespace troupe::chaos {

namespace {

/// The cleanup actions that the watchdog process has to run when the harness has ended.
class cleanup_list {
 public:
  void add_command(const std::string& line) {
    std::istringstream words(line);
    std::uint64_t ticket = 0;
    std::string action;
    std::string argument;
    words >> ticket >> action;
    std::getline(words >> std::ws, argument);
    if (action == "forget") return forget(ticket);
    cleanup_action added{action, argument, -1};
    // A pidfd is opened now, because the process id may belong to another process later.
    if (action == "end" || action == "continue") {
      added.process_handle =
          static_cast<int>(syscall(SYS_pidfd_open, std::atoi(argument.c_str()), 0));
    }
    cleanups_[ticket] = added;
  }

  void run_all() {
    for (auto cleanup = cleanups_.rbegin(); cleanup != cleanups_.rend(); ++cleanup)
      run(cleanup->second);
  }

 private:
  struct cleanup_action {
    std::string action;
    std::string argument;
    int process_handle = -1;
  };

  void forget(std::uint64_t ticket) {
    const auto found = cleanups_.find(ticket);
    if (found == cleanups_.end()) return;
    if (found->second.process_handle >= 0) close(found->second.process_handle);
    cleanups_.erase(found);
  }

  static void run(const cleanup_action& cleanup) {
    if (cleanup.action == "end") {
      syscall(SYS_pidfd_send_signal, cleanup.process_handle, SIGKILL, nullptr, 0);
      // Until it has ended, it may create files in a folder that is removed next.
      pollfd end{cleanup.process_handle, POLLIN, 0};
      if (cleanup.process_handle >= 0) poll(&end, 1, 5000);
    } else if (cleanup.action == "end_group") {
      killpg(std::stoi(cleanup.argument), SIGKILL);
    } else if (cleanup.action == "continue") {
      syscall(SYS_pidfd_send_signal, cleanup.process_handle, SIGCONT, nullptr, 0);
    } else {
      std::error_code error;
      std::filesystem::remove_all(cleanup.argument, error);
    }
  }

  std::map<std::uint64_t, cleanup_action> cleanups_;
};

// Blocks until a command can be read, or returns false if the harness has ended. The pipe alone
// does not show that, because processes that the harness forked may keep it open.
bool wait_for_line(int commands, int harness) {
  while (true) {
    pollfd polled[2] = {{commands, POLLIN, 0}, {harness, POLLIN, 0}};
    if (poll(polled, 2, -1) < 0) continue;
    if ((polled[0].revents & POLLIN) != 0) return true;
    if (polled[0].revents != 0 || polled[1].revents != 0) return false;
  }
}

// Reads commands until the harness has ended, for whatever reason, and then runs all cleanup
// actions.
[[noreturn]] void watch(int commands, int harness) {
  prctl(PR_SET_NAME, "troupe-watchdog");
  setsid();
  for (const int ignored : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) std::signal(ignored, SIG_IGN);
  const int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) dup2(nowhere, standard);
  cleanup_list cleanups;
  std::string text;
  char buffer[4096];
  while (wait_for_line(commands, harness)) {
    const auto count = read(commands, buffer, sizeof buffer);
    if (count <= 0) break;
    text.append(buffer, static_cast<std::size_t>(count));
    for (auto end = text.find('\n'); end != std::string::npos; end = text.find('\n')) {
      cleanups.add_command(text.substr(0, end));
      text.erase(0, end + 1);
    }
  }
  cleanups.run_all();
  _exit(0);
}

}  // namespace

watchdog::watchdog() {
  int pipe_ends[2];
  if (pipe2(pipe_ends, O_CLOEXEC) != 0)
    throw std::system_error(errno, std::generic_category(), "pipe");
  // Opened before the fork, because the harness may end before the watchdog runs for the first
  // time.
  const int self = static_cast<int>(syscall(SYS_pidfd_open, getpid(), 0));
  if (self < 0) throw std::system_error(errno, std::generic_category(), "pidfd_open");
  process_ = fork();
  if (process_ < 0) throw std::system_error(errno, std::generic_category(), "fork");
  if (process_ == 0) {
    close(pipe_ends[1]);
    watch(pipe_ends[0], self);
  }
  close(self);
  close(pipe_ends[0]);
  pipe_ = pipe_ends[1];
}

watchdog::~watchdog() {
  close(pipe_);
  waitpid(process_, nullptr, 0);
}

std::uint64_t watchdog::register_cleanup(const std::string& action, const std::string& argument) {
  ++last_ticket_;
  const auto line = std::to_string(last_ticket_)
                        .append(" ")
                        .append(action)
                        .append(" ")
                        .append(argument)
                        .append("\n");
  if (!write_line(line)) {
    throw std::runtime_error("the watchdog is gone: no fault may be made without it");
  }
  return last_ticket_;
}

void watchdog::detach_child() const noexcept { close(pipe_); }

// A failed write can be ignored: a watchdog that has ended has no cleanup actions left.
void watchdog::forget(std::uint64_t ticket) noexcept {
  static_cast<void>(write_line(std::to_string(ticket).append(" forget\n")));
}

bool watchdog::write_line(const std::string& line) const noexcept {
  return write(pipe_, line.data(), line.size()) == static_cast<ssize_t>(line.size());
}

watched_process fork_watched(watchdog& watchdog, const std::function<void()>& run) {
  const auto parent = getpid();
  const auto process = fork();
  if (process < 0) throw std::system_error(errno, std::generic_category(), "fork");
  if (process == 0) {
    watchdog.detach_child();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(0);  // the parent ended before the line above
    run();
    _exit(0);
  }
  try {
    return {process, watchdog.kill_on_exit(process)};
  } catch (...) {
    kill(process, SIGKILL);
    waitpid(process, nullptr, 0);
    throw;
  }
}

void end_watched(watchdog& watchdog, const watched_process& child) {
  kill(child.process, SIGKILL);
  waitpid(child.process, nullptr, 0);
  watchdog.forget(child.ticket);
}

}  // namespace troupe::chaos
