#include "runtime/service/process/process_meter.hpp"

#include <troupe/support/text.hpp>

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "runtime/telemetry/control_group.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t max_family_size = 256;

struct kernel_figures {
  std::uint64_t resident_bytes = 0;  // see `unbacked_bytes_of`
  std::uint64_t cpu_ticks = 0;       // with the children that it has waited for
};

// The fields are numbered as in proc(5). The second is the program's name in parentheses, and may have any letter.
kernel_figures own_figures_of(pid_t process) {
  constexpr int first_time_field = 14;
  constexpr int last_time_field = 17;
  std::string line;
  std::getline(std::ifstream(concat({"/proc/", std::to_string(process), "/stat"})), line, '\0');
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  kernel_figures out{.resident_bytes = telemetry::unbacked_bytes_of(process)};
  std::string field;
  for (int number = 3; number <= last_time_field && fields >> field; ++number) {
    if (number >= first_time_field) out.cpu_ticks += std::strtoull(field.c_str(), nullptr, 10);
  }
  return out;
}

// Each thread has its own children.
void add_children(pid_t process, std::vector<pid_t>& family) {
  std::error_code ended;
  for (std::filesystem::directory_iterator task(
           concat({"/proc/", std::to_string(process), "/task"}), ended);
       task != std::filesystem::directory_iterator(); task.increment(ended)) {
    std::ifstream children(task->path() / "children");
    for (pid_t child = 0; family.size() < max_family_size && children >> child;)
      family.push_back(child);
  }
}

// With its descendants, such as a pool of `multiprocessing`. A parent is read first, so no time counts twice.
kernel_figures kernel_figures_of(pid_t process) {
  std::vector<pid_t> family{process};
  kernel_figures total;
  for (std::size_t index = 0; index < family.size(); ++index) {
    const kernel_figures own = own_figures_of(family[index]);
    total.resident_bytes += own.resident_bytes;
    total.cpu_ticks += own.cpu_ticks;
    add_children(family[index], family);
  }
  return total;
}

std::uint64_t free_memory_bytes() {
  static const telemetry::control_group cgroup;
  const std::optional<telemetry::memory_headroom> headroom = cgroup.headroom();
  const std::uint64_t in_cgroup = headroom ? headroom->free_bytes : UINT64_MAX;
  std::ifstream file("/proc/meminfo");
  for (std::string key, rest; file >> key && std::getline(file, rest);) {
    if (key == "MemAvailable:")
      return std::min<std::uint64_t>(in_cgroup, std::strtoull(rest.c_str(), nullptr, 10) * 1024);
  }
  return in_cgroup;
}

}  // namespace

void process_meter::add(pid_t process, std::uint64_t max_bytes) {
  const std::lock_guard hold(lock_);
  processes_[process] = {.id = ++last_id_};
  max_process_bytes_ = max_bytes;
}

void process_meter::note_ready(pid_t process) {
  const kernel_figures figures = kernel_figures_of(process);
  const std::lock_guard hold(lock_);
  processes_.at(process).ready_bytes = figures.resident_bytes;
}

void process_meter::remove(pid_t process) {
  const kernel_figures figures = kernel_figures_of(process);
  const std::lock_guard hold(lock_);
  if (const auto ended = processes_.extract(process))
    ended_cpu_ticks_ += std::max(ended.mapped().cpu_ticks, figures.cpu_ticks);
}

void process_meter::count_crash(crash_counter::cause crash) {
  const std::lock_guard hold(lock_);
  crashes_.record(crash);
}

void process_meter::count_restart() {
  const std::lock_guard hold(lock_);
  ++restarts_;
}

std::uint64_t process_meter::crashes() {
  const std::lock_guard hold(lock_);
  return crashes_.total();
}

std::uint64_t process_meter::restarts() {
  const std::lock_guard hold(lock_);
  return restarts_;
}

void process_meter::refresh() {
  std::unique_lock hold(lock_);
  const std::map<pid_t, metered_process> listed = processes_;
  hold.unlock();
  for (const auto& [process, earlier] : listed) {
    const kernel_figures figures = kernel_figures_of(process);
    const std::lock_guard hold_again(lock_);
    const auto found = processes_.find(process);
    if (found == processes_.end() || found->second.id != earlier.id) continue;
    found->second.resident_bytes = figures.resident_bytes;
    found->second.cpu_ticks = std::max(found->second.cpu_ticks, figures.cpu_ticks);
  }
}

process_meter::totals process_meter::read_totals() {
  refresh();
  const std::lock_guard hold(lock_);
  totals out;
  std::uint64_t ticks = ended_cpu_ticks_;
  for (const auto& [process, each] : processes_) {
    out.processes += each.resident_bytes > 0 ? 1 : 0;
    out.resident_bytes += each.resident_bytes;
    ticks += each.cpu_ticks;
  }
  out.cpu_seconds = static_cast<double>(ticks) / static_cast<double>(::sysconf(_SC_CLK_TCK));
  return out;
}

worker_usage process_meter::read_usage() {
  refresh();
  worker_usage out{.free_bytes = free_memory_bytes()};
  const std::lock_guard hold(lock_);
  out.independent_crashes = crashes_.independent();
  out.max_process_bytes = max_process_bytes_;
  for (const auto& [process, each] : processes_) {
    if (each.ready_bytes && each.resident_bytes > 0)
      out.processes.push_back({each.id, each.resident_bytes, *each.ready_bytes});
  }
  return out;
}

}  // namespace troupe::detail
