#include "runtime/isolation/child_process.hpp"

#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>
#include <vector>

#include "runtime/telemetry/control_group.hpp"

namespace troupe::isolation {
namespace {

constexpr int first_free_descriptor = executable_descriptor + 1;

void require_success(long returned, const char* call) {
  if (returned < 0) throw std::system_error(errno, std::generic_category(), call);
}

std::pair<descriptor, descriptor> make_pipe() {
  std::array<int, 2> ends{};
  require_success(::pipe2(ends.data(), O_CLOEXEC), "pipe");
  return {descriptor(ends[0], "pipe"), descriptor(ends[1], "pipe")};
}

// The seals keep a process from making the file large.
descriptor make_page() {
  descriptor page(::memfd_create("troupe-worker", MFD_CLOEXEC | MFD_ALLOW_SEALING), "memfd_create");
  require_success(::ftruncate(page.get(), sizeof(status_page)), "ftruncate");
  require_success(::fcntl(page.get(), F_ADD_SEALS, F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL),
                  "seal");
  require_success(::lseek(page.get(), offsetof(status_page, stack), SEEK_SET), "lseek");
  return page;
}

std::string find_in_path(const std::string& name) {
  if (name.find('/') != std::string::npos) return std::filesystem::absolute(name);
  const char* const folders = ::secure_getenv("PATH");
  std::istringstream list(folders == nullptr ? "" : folders);
  for (std::string folder; std::getline(list, folder, ':');) {
    const std::string path = concat({folder, "/", name});
    if (folder.starts_with('/') && ::access(path.c_str(), X_OK) == 0) return path;
  }
  throw std::invalid_argument(concat({"there is no executable '", name, "' in PATH"}));
}

std::vector<std::string> environment_for(std::map<std::string, std::string> variables) {
  for (char** entry = environ; *entry != nullptr; entry = std::next(entry)) {
    const std::string_view text = *entry;
    const std::size_t sign = text.find('=');
    if (sign != std::string_view::npos)
      variables.emplace(text.substr(0, sign), text.substr(sign + 1));
  }
  std::vector<std::string> out;
  out.reserve(variables.size());
  for (const auto& [name, value] : variables) out.push_back(concat({name, "=", value}));
  return out;
}

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> out(words.size() + 1);
  std::ranges::transform(words, out.begin(), [](std::string& word) { return word.data(); });
  return out;
}

/// A session of its own, and the signals as a new program expects them.
struct spawn_setup {
  spawn_setup() {
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawnattr_init(&attributes);
    sigset_t signals;
    ::sigemptyset(&signals);
    ::posix_spawnattr_setsigmask(&attributes, &signals);
    ::sigfillset(&signals);
    ::posix_spawnattr_setsigdefault(&attributes, &signals);
    ::posix_spawnattr_setflags(&attributes,
                               POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  }
  spawn_setup(const spawn_setup&) = delete;
  spawn_setup& operator=(const spawn_setup&) = delete;
  ~spawn_setup() {
    ::posix_spawn_file_actions_destroy(&actions);
    ::posix_spawnattr_destroy(&attributes);
  }

  posix_spawn_file_actions_t actions{};
  posix_spawnattr_t attributes{};
};

std::string process_file(pid_t pid, std::string_view name) {
  return concat({"/proc/", std::to_string(pid), "/", name});
}

}  // namespace

descriptor::descriptor(int number, const char* call) : number_(number) {
  require_success(number, call);
}

descriptor::~descriptor() {
  if (number_ >= 0) ::close(number_);
}

held_executable::held_executable(process_command command) try
    : command_(std::move(command)),
      path_(find_in_path(command_.executable)),
      file_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK), path_.c_str()) {
  require_success(::fstat(file_.get(), &opened_), path_.c_str());
  if (!S_ISREG(opened_.st_mode) || (opened_.st_mode & (S_IXUSR | S_IXGRP | S_IXOTH)) == 0)
    throw std::invalid_argument(concat({path_, " is no executable file"}));
  std::array<char, 2> head{};
  is_script_ =
      ::pread(file_.get(), head.data(), head.size(), 0) == 2 && head == std::array{'#', '!'};
} catch (const std::system_error& failure) {
  throw std::invalid_argument(concat({"the executable cannot be opened: ", failure.what()}));
}

std::shared_ptr<const held_executable> held_executable::of_this_program() {
  auto out = std::make_shared<held_executable>(process_command{.executable = "/proc/self/exe"});
  std::ifstream words("/proc/self/cmdline");
  std::getline(words, out->path_, '\0');
  for (std::string word; std::getline(words, word, '\0');) out->command_.arguments.push_back(word);
  return out;
}

child_process::child_process(const held_executable& command,
                             const std::map<std::string, std::string>& variables)
    : page_(make_page()) {
  std::array<int, 2> ends{};
  require_success(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), "socketpair");
  socket_ = descriptor(ends[0], "socketpair");
  const descriptor far_socket(ends[1], "socketpair");
  descriptor far_output;
  descriptor far_lifeline;
  std::tie(output_, far_output) = make_pipe();
  std::tie(far_lifeline, lifeline_) = make_pipe();
  for (const int own : {socket(), output()})
    require_success(::fcntl(own, F_SETFL, O_NONBLOCK), "fcntl");
  const descriptor no_input(::open("/dev/null", O_RDONLY | O_CLOEXEC), "/dev/null");
  spawn(command, variables,
        std::array{no_input.get(), far_output.get(), far_output.get(), far_socket.get(),
                   page_.get(), far_lifeline.get(), command.file_.get()});
  try {
    // When the last writer of this pipe goes, however the node ends, the kernel signals the whole group.
    // PR_SET_PDEATHSIG would miss what a worker forks, and fire at the end of the thread that runs this.
    require_success(::fcntl(far_lifeline.get(), F_SETOWN, -pid_), "F_SETOWN");
    require_success(::fcntl(far_lifeline.get(), F_SETSIG, SIGKILL), "F_SETSIG");
    require_success(::fcntl(far_lifeline.get(), F_SETFL, O_ASYNC), "O_ASYNC");
    end_notice_ = descriptor(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)), "pidfd_open");
  } catch (...) {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
    throw;
  }
  // These two are wishes: that a crash costs no core dump, and that a worker goes first if memory runs out.
  const rlimit no_core{};
  ::prlimit(pid_, RLIMIT_CORE, &no_core, nullptr);
  std::ofstream(process_file(pid_, "oom_score_adj")) << 1000;
}

void child_process::spawn(const held_executable& command,
                          const std::map<std::string, std::string>& variables,
                          std::span<const int> inherited) {
  struct stat present = {};
  require_success(::fstat(command.file_.get(), &present), "fstat");
  const auto content_of = [](const struct stat& file) {
    return std::tuple(file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
  };
  if (!command.is_script_ && content_of(present) != content_of(command.opened_)) {
    throw std::runtime_error(
        concat({command.path_, " was overwritten; add new code as a version, from another file"}));
  }
  spawn_setup setup;
  std::vector<descriptor> copies;  // so that no dup2 overwrites the source of another
  int failure = 0;
  for (const int source : inherited) {
    const auto target = static_cast<int>(copies.size());
    copies.emplace_back(::fcntl(source, F_DUPFD_CLOEXEC, first_free_descriptor), "dup");
    failure |= ::posix_spawn_file_actions_adddup2(&setup.actions, copies.back().get(), target);
  }
  failure |= ::posix_spawn_file_actions_addclosefrom_np(&setup.actions, first_free_descriptor);
  if (const std::string& folder = command.command_.directory; !folder.empty())
    failure |= ::posix_spawn_file_actions_addchdir_np(&setup.actions, folder.c_str());
  if (failure != 0) throw std::bad_alloc();
  std::vector<std::string> words = command.command_.arguments;
  words.insert(words.begin(), command.path_);
  std::map<std::string, std::string> added = command.command_.environment;
  added.insert(variables.begin(), variables.end());
  std::vector<std::string> environment = environment_for(std::move(added));
  const std::string file = command.is_script_
                               ? command.path_
                               : concat({"/proc/self/fd/", std::to_string(executable_descriptor)});
  failure = ::posix_spawn(&pid_, file.c_str(), &setup.actions, &setup.attributes,
                          pointers_to(words).data(), pointers_to(environment).data());
  if (failure != 0) throw std::system_error(failure, std::generic_category(), command.path_);
}

child_process::~child_process() {
  kill_group();
  siginfo_t ended{};
  while (::waitid(P_PIDFD, static_cast<id_t>(end_notice()), &ended, WEXITED) != 0 &&
         errno == EINTR) {
  }
}

std::size_t child_process::write(std::string_view bytes) const {
  const ssize_t count = ::send(socket(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (count >= 0) return static_cast<std::size_t>(count);
  return errno == EPIPE || errno == ECONNRESET ? bytes.size() : 0;
}

child_status child_process::status() const {
  child_status out;
  return ::pread(page_.get(), &out, sizeof out, 0) == sizeof out ? out : child_status{};
}

std::string child_process::stack() const {
  std::string text(sizeof(status_page::stack), '\0');
  if (::pread(page_.get(), text.data(), text.size(), offsetof(status_page, stack)) < 0) return {};
  return text.substr(0, text.find('\0'));
}

std::uint64_t child_process::resident_bytes() const { return telemetry::unbacked_bytes_of(pid_); }

// The process stays a zombie, so that no other gets the id of its group before that is killed.
std::optional<std::string> child_process::end_reason() const {
  siginfo_t ended{};
  if (::waitid(P_PIDFD, static_cast<id_t>(end_notice()), &ended, WEXITED | WNOHANG | WNOWAIT) != 0)
    return "ended, and the program has taken its status (SIGCHLD)";
  if (ended.si_pid == 0) return std::nullopt;
  if (is_evicted()) {
    return concat({"was the largest worker when memory ran out; the limit of the cgroup is ",
                   std::to_string(eviction_limit_bytes_.load()), " bytes"});
  }
  const std::string number = std::to_string(ended.si_status);
  if (ended.si_code == CLD_EXITED) return concat({"exited with status ", number});
  const char* const name = ::sigabbrev_np(ended.si_status);
  return name == nullptr ? concat({"died of signal ", number}) : concat({"died of SIG", name});
}

void child_process::lower_priority() const {
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(pid_), PRIO_MAX - 1);
}

void child_process::abort() const {
  ::syscall(SYS_pidfd_send_signal, end_notice(), SIGABRT, nullptr, 0);
}

void child_process::kill_group() const {
  const bool is_reaped = ::syscall(SYS_pidfd_send_signal, end_notice(), SIGKILL, nullptr, 0) != 0;
  if (!is_reaped) ::kill(-pid_, SIGKILL);
}

void child_process::evict(std::uint64_t limit_bytes) {
  eviction_limit_bytes_ = limit_bytes;
  kill_group();
}

void child_process::close_socket() const { ::shutdown(socket(), SHUT_RDWR); }

std::optional<std::string_view> read_some(int source) {
  thread_local std::vector<char> buffer(std::size_t{256} << 10U);
  const ssize_t count = ::read(source, buffer.data(), buffer.size());
  if (count > 0) return std::string_view(buffer.data(), static_cast<std::size_t>(count));
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return std::string_view();
  return std::nullopt;
}

bool wait_for_input(int source, duration max_time) {
  pollfd wanted{.fd = source, .events = POLLIN, .revents = 0};
  const auto [seconds, rest] = std::ldiv(std::max(max_time, duration{0}).count(), std::nano::den);
  const timespec time{.tv_sec = seconds, .tv_nsec = rest};
  return ::ppoll(&wanted, 1, &time, nullptr) > 0;
}

}  // namespace troupe::isolation
