#include "chaos/live/node_process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <troupe/support/text.hpp>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace troupe::chaos {

namespace {

node_process::ending ending_of(const siginfo_t& info) {
  const bool exited = info.si_code == CLD_EXITED;
  std::string reason(exited ? "exit code " : "ended by ");
  reason.append(exited ? std::to_string(info.si_status) : strsignal(info.si_status));
  return {exited && info.si_status == 0, std::move(reason)};
}

// TROUPE_ variables that the user has set for other nodes must not affect those of a workload. OTEL_ variables would
// make an older program export spans.
std::vector<std::string> environment_in(const process_surroundings& surroundings) {
  const char* const left_out = surroundings.output_file.empty() ? "TROUPE_" : "OTEL_";
  std::vector<std::string> out;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string name(*variable, std::strcspn(*variable, "="));
    if (!name.starts_with(left_out) && !surroundings.variables.contains(name))
      out.emplace_back(*variable);
  }
  for (const auto& [name, value] : surroundings.variables) out.push_back(concat({name, "=", value}));
  return out;
}

// It runs between fork and exec.
void leave_terminal(const char* output_file) {
  setsid();
  const rlimit no_core_file{};
  setrlimit(RLIMIT_CORE, &no_core_file);
  const int output = open(output_file, O_WRONLY | O_CREAT | O_APPEND, 0600);
  if (output < 0 || dup2(open("/dev/null", O_RDONLY), STDIN_FILENO) < 0) _exit(127);
  for (const int standard : {STDOUT_FILENO, STDERR_FILENO}) dup2(output, standard);
  std::signal(SIGPIPE, SIG_DFL);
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
                           const std::vector<std::string>& arguments,
                           const process_surroundings& surroundings, callbacks notify)
    : watchdog_(watchdog) {
  int pipe_ends[2];
  if (pipe2(pipe_ends, O_CLOEXEC) != 0)
    throw std::system_error(errno, std::generic_category(), "pipe");
  const auto program = troupe.string();
  std::vector<char*> argument_list{const_cast<char*>(program.c_str())};
  for (const auto& argument : arguments)
    argument_list.push_back(const_cast<char*>(argument.c_str()));
  argument_list.push_back(nullptr);
  std::vector<std::string> environment = environment_in(surroundings);
  std::vector<char*> variables(environment.size() + 1);
  for (std::size_t index = 0; index < environment.size(); ++index)
    variables[index] = environment[index].data();
  const bool is_command = !surroundings.output_file.empty();
  child_ = fork_watched(watchdog_, [&] {
    dup2(pipe_ends[1], STDOUT_FILENO);
    if (is_command) leave_terminal(surroundings.output_file.c_str());
    close_range(3, ~0U, 0);  // Inherited connections would stay open.
    execvpe(program.c_str(), argument_list.data(), variables.data());
    _exit(127);
  });
  close(pipe_ends[1]);
  if (is_command) group_ticket_ = watchdog_.kill_group_on_exit(child_.process);
  monitor_thread_ = std::thread(
      [this, output = pipe_ends[0], notify = std::move(notify)] { monitor(output, notify); });
}

node_process::~node_process() {
  kill(child_.process, SIGKILL);
  if (group_ticket_ != 0) {
    killpg(child_.process, SIGKILL);
    watchdog_.forget(group_ticket_);
  }
  pollfd end{adopted_handle_, POLLIN, 0};  // Until then it may write files.
  if (adopted_handle_ >= 0 && signal(SIGKILL)) poll(&end, 1, 5000);
  release_adopted();
  monitor_thread_.join();
  waitpid(child_.process, nullptr, 0);
  watchdog_.forget(child_.ticket);
}

// Only the destructor waits for the process. Until then the process id cannot be used again, even
// if the process has ended.
bool node_process::signal(int number) const {
  if (adopted_handle_ < 0) return kill(child_.process, number) == 0;
  return syscall(SYS_pidfd_send_signal, adopted_handle_, number, nullptr, 0) == 0;
}

void node_process::adopt(pid_t node) {
  release_adopted();
  if (node != child_.process) adopted_handle_ = static_cast<int>(syscall(SYS_pidfd_open, node, 0));
  if (adopted_handle_ >= 0) adopted_ = {node, watchdog_.kill_on_exit(node)};
}

void node_process::release_adopted() {
  if (adopted_handle_ < 0) return;
  close(std::exchange(adopted_handle_, -1));
  watchdog_.forget(adopted_.ticket);
}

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
