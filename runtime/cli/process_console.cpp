#include "runtime/cli/process_console.hpp"

#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <string_view>
#include <system_error>

namespace troupe::cli {
namespace {

std::string name_of(int signal) {
  if (signal == SIGHUP) return "SIGHUP";
  return signal == SIGINT ? "SIGINT" : "SIGTERM";
}

// The usual limit of 1024 only protects programs that use select(). If it cannot be raised, the HTTP
// server allows fewer connections, and logs how many.
void raise_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Returns the name of the signal that arrives within `timeout`, if one does.
std::optional<std::string> wait_for_signal(const sigset_t& set, const timespec& timeout) {
  const int signal = sigtimedwait(&set, nullptr, &timeout);
  if (signal < 0) return std::nullopt;
  return name_of(signal);
}

std::size_t terminal_width(const console& io) {
  const auto variable = io.environment.find("COLUMNS");
  if (variable != io.environment.end()) {
    if (const auto columns = std::strtoul(variable->second.c_str(), nullptr, 10); columns > 0) {
      return columns;
    }
  }
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) return size.ws_col;
  return 80;
}

// The first of these variables that is set decides the character encoding (POSIX, section 8.2).
bool uses_utf8(const console& io) {
  for (const auto* name : {"LC_ALL", "LC_CTYPE", "LANG"}) {
    const auto found = io.environment.find(name);
    if (found == io.environment.end() || found->second.empty()) continue;
    const std::string_view value = found->second;
    return value.find("UTF-8") != value.npos || value.find("utf8") != value.npos ||
           value.find("utf-8") != value.npos;
  }
  return false;
}

}  // namespace

termination_signals::termination_signals() {
  sigemptyset(&blocked_);
  sigaddset(&blocked_, SIGINT);
  sigaddset(&blocked_, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &blocked_, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

void termination_signals::add_server_signals() {
  sigaddset(&blocked_, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &blocked_, nullptr);
  std::signal(SIGUSR1, SIG_IGN);
  std::signal(SIGUSR2, SIG_IGN);
}

std::optional<std::string> termination_signals::poll() const {
  return wait_for_signal(blocked_, {});
}

std::optional<std::string> termination_signals::wait(
    const std::function<bool()>& still_wanted) const {
  constexpr timespec poll_interval{0, 200'000'000};
  while (still_wanted()) {
    if (auto signal = wait_for_signal(blocked_, poll_interval)) return signal;
  }
  return std::nullopt;
}

console process_console(std::ostream& out, std::ostream& err, termination_signals& signals) {
  console io{.out = out, .err = err};
  io.out_is_terminal = isatty(STDOUT_FILENO) != 0;
  io.err_is_terminal = isatty(STDERR_FILENO) != 0;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const auto equals = text.find('=');
    if (equals != text.npos)
      io.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  io.unicode = uses_utf8(io);
  io.width = terminal_width(io);
  std::error_code unknown;
  io.program_folder = std::filesystem::read_symlink("/proc/self/exe", unknown).parent_path();
  io.become_server = [&signals] {
    signals.add_server_signals();
    raise_file_limit();
  };
  io.poll_signal = [&signals] { return signals.poll(); };
  io.wait_for_signal = [&signals](const auto& still_wanted) { return signals.wait(still_wanted); };
  return io;
}

}  // namespace troupe::cli
