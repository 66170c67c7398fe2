#include "chaos/live/node_process.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <stdexcept>
#include <system_error>

namespace troupe::chaos {

namespace {

node_process::ending ending_of(const siginfo_t& info) {
  const bool exited = info.si_code == CLD_EXITED;
  std::string reason(exited ? "exit code " : "ended by ");
  reason.append(exited ? std::to_string(info.si_status) : strsignal(info.si_status));
  return {exited && info.si_status == 0, std::move(reason)};
}

// TROUPE_ variables that the user has set for other nodes must not affect these nodes.
std::vector<char*> environment_without_troupe() {
  std::vector<char*> out;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (std::strncmp(*variable, "TROUPE_", 7) != 0) out.push_back(*variable);
  }
  out.push_back(nullptr);
  return out;
}

// The first line of a node is "troupe node n1 listens on http://127.0.0.1:34567".
std::string url_in(const std::string& text) {
  const std::string mark = " listens on ";
  const auto position = text.find(mark);
  const auto end = text.find('\n');
  if (position == text.npos || end == text.npos || position > end) return {};
  return text.substr(position + mark.size(), end - position - mark.size());
}

}  // namespace

node_process::node_process(watchdog& watchdog, const std::filesystem::path& troupe,
                           const std::vector<std::string>& arguments, callbacks notify)
    : watchdog_(watchdog) {
  int pipe_ends[2];
  if (pipe2(pipe_ends, O_CLOEXEC) != 0)
    throw std::system_error(errno, std::generic_category(), "pipe");
  const auto program = troupe.string();
  std::vector<char*> argument_list{const_cast<char*>(program.c_str())};
  for (const auto& argument : arguments)
    argument_list.push_back(const_cast<char*>(argument.c_str()));
  argument_list.push_back(nullptr);
  const auto variables = environment_without_troupe();
  child_ = fork_watched(watchdog_, [&] {
    dup2(pipe_ends[1], STDOUT_FILENO);
    close_range(3, ~0U, 0);  // Inherited connections would stay open.
    execve(program.c_str(), argument_list.data(), variables.data());
    _exit(127);
  });
  close(pipe_ends[1]);
  monitor_thread_ = std::thread(
      [this, output = pipe_ends[0], notify = std::move(notify)] { monitor(output, notify); });
}

node_process::~node_process() {
  static_cast<void>(signal(SIGKILL));
  monitor_thread_.join();
  waitpid(child_.process, nullptr, 0);
  watchdog_.forget(child_.ticket);
}

// Only the destructor waits for the process. Until then the process id cannot be used again, even
// if the process has ended.
bool node_process::signal(int number) const { return kill(child_.process, number) == 0; }

void node_process::monitor(int output, const callbacks& notify) {
  std::string text;
  char buffer[512];
  bool is_up = false;
  while (true) {
    const auto count = read(output, buffer, sizeof buffer);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) break;
    if (is_up) continue;
    text.append(buffer, static_cast<std::size_t>(count));
    const auto url = url_in(text);
    if (url.empty()) continue;
    is_up = true;
    notify.started(url);
  }
  close(output);
  siginfo_t info{};
  while (waitid(P_PID, static_cast<id_t>(child_.process), &info, WEXITED | WNOWAIT) != 0 &&
         errno == EINTR) {
  }
  notify.ended(ending_of(info));
}

std::filesystem::path find_troupe() {
  const auto program = std::filesystem::read_symlink("/proc/self/exe");
  auto troupe = program.parent_path() / "troupe";
  if (!std::filesystem::exists(troupe)) {
    throw std::runtime_error(troupe.string() +
                             ": is not there. Build `troupe` too: ./dev run --version");
  }
  return troupe;
}

}  // namespace troupe::chaos
