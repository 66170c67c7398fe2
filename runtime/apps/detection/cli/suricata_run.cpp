#include "runtime/apps/detection/cli/suricata_run.hpp"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>

#include "runtime/apps/detection/input/traffic_input.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t max_suricata_alerts = 200'000;

// The user's configuration keeps its variables and parsers, but must not write where a running Suricata does.
constexpr std::string_view suricata_outputs = R"(%YAML 1.1
---
outputs:
  - eve-log: {enabled: yes, filetype: regular, filename: eve.json, types: [alert]}
logging:
  default-log-level: warning
  outputs:
    - console: {enabled: yes}
stats: {enabled: no}
unix-command: {enabled: no}
)";

/// Is removed with all that is in it.
struct scratch_folder {
  scratch_folder() {
    std::error_code absent;
    std::string pattern = std::filesystem::temp_directory_path(absent) / "troupe-suricata-XXXXXX";
    if (!absent && ::mkdtemp(pattern.data()) != nullptr) path = std::filesystem::absolute(pattern);
  }
  scratch_folder(const scratch_folder&) = delete;
  scratch_folder& operator=(const scratch_folder&) = delete;
  ~scratch_folder() {
    std::error_code ignored;
    if (!path.empty()) std::filesystem::remove_all(path, ignored);
  }

  std::filesystem::path path;
};

error check_suricata_files(const suricata_request& request) {
  for (const std::string& file : {request.rules, request.config})
    if (!file.empty() && (!std::ifstream(file) || std::filesystem::is_directory(file)))
      return {errc::bad_input, fmt::format("{} is no file that can be read", file)};
  return {};
}

// It gets a process group of its own, so that a wrapper's children end with it.
result<pid_t> spawn_suricata(std::vector<std::string> words, const std::string& log) {
  std::vector<char*> arguments(words.size() + 1);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, log.c_str(), O_WRONLY | O_CREAT, 0600);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int code =
      posix_spawnp(&child, arguments[0], &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (code == 0) return child;
  return error{errc::unavailable,
               code == ENOENT
                   ? "there is no program suricata on the PATH; install Suricata 7 or later"
                   : "suricata cannot be started: " + std::generic_category().message(code)};
}

error await_suricata(pid_t child, std::chrono::seconds timeout,
                     const std::function<bool()>& should_stop) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  // The descriptor is readable once the child has ended. Without one, `poll` only waits.
  pollfd ended{static_cast<int>(::syscall(SYS_pidfd_open, child, 0)), POLLIN, 0};
  const std::unique_ptr<pollfd, void (*)(pollfd*)> closer(&ended,
                                                          [](pollfd* open) { ::close(open->fd); });
  int status = 0;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    const bool is_late = std::chrono::steady_clock::now() >= deadline;
    if (is_late || should_stop()) {
      ::kill(-child, SIGKILL);
      ::waitpid(child, &status, 0);
      if (!is_late) return {errc::unavailable, "Suricata was stopped"};
      return {errc::unavailable,
              fmt::format("Suricata was ended after {} s; --suricata-timeout gives it more",
                          timeout.count())};
    }
    ::poll(&ended, 1, 100);
  }
  if (WIFSIGNALED(status))
    return {errc::unavailable, fmt::format("Suricata died of signal {}", WTERMSIG(status))};
  if (WEXITSTATUS(status) == 0) return {};
  return {errc::unavailable, fmt::format("Suricata failed with exit code {}", WEXITSTATUS(status))};
}

/// The first lines that it has printed. Of a run that went well, only those about rules and errors.
std::vector<std::string> complaints_in(const std::string& log, bool has_failed) {
  std::string head(1U << 16U, '\0');
  std::ifstream file(log, std::ios::binary);
  head.resize(static_cast<std::size_t>(file.read(head.data(), std::ssize(head)).gcount()));
  std::vector<std::string> lines;
  for (std::string_view rest = head; !rest.empty() && lines.size() < 3;) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    const bool is_error = line.starts_with("E: ") || line.starts_with("Error: ") ||
                          line.find("no rules were loaded") != std::string_view::npos;
    const bool is_remark = line.empty() || line.starts_with("i: ") || line.starts_with("Notice: ");
    if (is_error || (has_failed && !is_remark)) lines.push_back(clean_text(line.substr(0, 400)));
  }
  return lines;
}

error read_suricata_alerts(const std::filesystem::path& eve, suricata_outcome& outcome) {
  std::error_code absent;
  if (std::filesystem::file_size(eve, absent) == 0) return {};
  if (absent) return {errc::unavailable, "Suricata has written no eve.json"};
  std::size_t count = 0;
  const auto keep = [&](flow_record&& record) {
    if (record.alert && ++count <= max_suricata_alerts) outcome.alerts.push_back(std::move(record));
  };
  const result<input_report> report = read_traffic(eve.string(), {.on_record = keep});
  if (!report) return report.error();
  for (const unused_input& unused : report->unused)
    outcome.warnings.push_back(fmt::format("not used of its output: {}", unused.reason));
  if (count > max_suricata_alerts)
    outcome.warnings.push_back(
        fmt::format("only 200,000 of {} alerts are used; pass its eve.json as an input", count));
  return {};
}

}  // namespace

bool is_plain_capture(const std::string& path) {
  std::string head(4, '\0');
  if (std::error_code absent; std::filesystem::is_regular_file(path, absent))
    std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head));
  return begins_like_capture(head);
}

result<suricata_outcome> run_suricata(const suricata_request& request, const std::string& capture,
                                      const std::function<bool()>& should_stop) {
  if (error problem = check_suricata_files(request)) return problem;
  const scratch_folder folder;
  const std::string outputs = folder.path / "outputs.yaml";
  const std::string log = folder.path / "printed.txt";
  if (folder.path.empty() || !(std::ofstream(outputs) << suricata_outputs << std::flush))
    return error{errc::unavailable, "no temporary folder can be written; set TMPDIR"};
  // A host that offloads checksums captures its own packets with wrong ones.
  std::vector<std::string> words{"suricata", "-k", "none", "--runmode", "single"};
  words.insert(words.end(), {"-r", std::filesystem::absolute(capture), "-S",
                             std::filesystem::absolute(request.rules)});
  words.insert(words.end(), {"-l", folder.path, "--include", outputs});
  if (!request.config.empty()) words.insert(words.end(), {"-c", request.config});
  const result<pid_t> child = spawn_suricata(std::move(words), log);
  if (!child) return child.error();
  error problem = await_suricata(*child, request.timeout, should_stop);
  suricata_outcome outcome{.warnings = complaints_in(log, static_cast<bool>(problem))};
  if (!problem) problem = read_suricata_alerts(folder.path / "eve.json", outcome);
  if (!problem) return outcome;
  if (!outcome.warnings.empty()) problem.text += concat({" (", join(outcome.warnings, "; "), ")"});
  return problem;
}

}  // namespace troupe::detection
