#include "runtime/telemetry/control_group.hpp"

#include <troupe/support/text.hpp>

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <thread>

namespace troupe::telemetry {
namespace {

// Without a limit, version 2 writes "max", and version 1 writes -1 or nearly 2^63.
constexpr std::uint64_t no_cgroup_limit = std::uint64_t{1} << 62U;

std::uint64_t cgroup_number(const std::string& folder, std::string_view name,
                            std::uint64_t fallback = no_cgroup_limit) {
  std::ifstream file(concat({folder, name}));
  std::uint64_t number = 0;
  return file >> number ? std::min(number, no_cgroup_limit) : fallback;
}

// For files whose lines begin with a key and a number.
std::uint64_t sum_of_kernel_keys(const std::string& path,
                                 std::initializer_list<std::string_view> keys) {
  std::ifstream file(path);
  std::uint64_t sum = 0;
  for (std::string key, rest; file >> key && std::getline(file, rest);) {
    if (std::ranges::count(keys, key) > 0) sum += std::strtoull(rest.c_str(), nullptr, 10);
  }
  return sum;
}

bool lists_controller(std::string_view list, std::string_view controller) {
  return concat({",", list, ","}).find(concat({",", controller, ","})) != std::string::npos;
}

struct cgroup_membership {
  std::string path;
  bool is_unified = true;
};

// A line is "N:CONTROLLERS:PATH". Version 2 lists none, and has those that version 1 has not taken.
cgroup_membership cgroup_membership_in(const std::string& path, std::string_view controller) {
  std::ifstream file(path);
  cgroup_membership unified;
  for (std::string number, list, group; std::getline(file, number, ':') &&
                                        std::getline(file, list, ':') &&
                                        std::getline(file, group);) {
    if (!group.ends_with('/')) group += '/';
    if (lists_controller(list, controller)) return {group, false};
    if (list.empty()) unified.path = group;
  }
  return unified;
}

std::uint64_t cgroup_memory_limit(const std::string& folder) {
  return std::min(cgroup_number(folder, "memory.max"),
                  cgroup_number(folder, "memory.limit_in_bytes"));
}

// The lists of anonymous pages also have tmpfs and shared memory. In version 1, only the totals include subgroups.
std::uint64_t unreclaimable_bytes(const std::string& folder) {
  const std::string path = concat({folder, "memory.stat"});
  if (cgroup_number(folder, "memory.max") == no_cgroup_limit)
    return sum_of_kernel_keys(path,
                              {"total_active_anon", "total_inactive_anon", "total_unevictable"});
  return sum_of_kernel_keys(path, {"active_anon", "inactive_anon", "unevictable", "kernel_stack",
                                   "pagetables", "sock", "slab_unreclaimable"});
}

std::uint64_t bytes_left_of(std::uint64_t limit, std::uint64_t used) {
  return limit - std::min(limit, used);
}

// Version 1 limits the sum of memory and swap.
std::uint64_t cgroup_free_swap(const std::string& folder) {
  const std::uint64_t with_memory = cgroup_number(folder, "memory.memsw.limit_in_bytes");
  if (with_memory == no_cgroup_limit)
    return bytes_left_of(cgroup_number(folder, "memory.swap.max"),
                         cgroup_number(folder, "memory.swap.current", 0));
  const std::uint64_t swapped = sum_of_kernel_keys(concat({folder, "memory.stat"}), {"total_swap"});
  return bytes_left_of(with_memory, cgroup_memory_limit(folder) + swapped);
}

}  // namespace

control_group::control_group(std::string root)
    : root_(std::move(root)),
      cpu_folders_(folders_of("cpu")),
      memory_folders_(folders_of("memory")) {}

// A mount is "ID PARENT DEVICE TOP POINT ... - TYPE SOURCE OPTIONS". In a container, TOP may be its own group.
std::vector<std::string> control_group::folders_of(std::string_view controller) const {
  const cgroup_membership own =
      cgroup_membership_in(concat({root_, "/proc/self/cgroup"}), controller);
  std::vector<std::string> folders;
  std::ifstream mounts(concat({root_, "/proc/self/mountinfo"}));
  for (std::string line, skipped, top, point; std::getline(mounts, line);) {
    if (line.find(own.is_unified ? " - cgroup2 " : " - cgroup ") == std::string::npos) continue;
    if (!own.is_unified && !lists_controller(line.substr(line.rfind(' ') + 1), controller))
      continue;
    std::istringstream(line) >> skipped >> skipped >> skipped >> top >> point;
    if (!top.ends_with('/')) top += '/';
    if (!own.path.starts_with(top)) continue;
    folders.clear();  // A later mount may hide an earlier one.
    const std::string below = own.path.substr(top.size() - 1);
    for (std::size_t slash = 0; slash != std::string::npos; slash = below.find('/', slash + 1))
      folders.insert(folders.begin(), concat({root_, point, below.substr(0, slash + 1)}));
  }
  return folders;
}

std::optional<std::uint64_t> control_group::max_cores() const {
  std::uint64_t cores = no_cgroup_limit;
  for (const std::string& folder : cpu_folders_) {
    std::uint64_t quota = cgroup_number(folder, "cpu.cfs_quota_us");
    std::uint64_t period = cgroup_number(folder, "cpu.cfs_period_us", 0);
    std::ifstream(concat({folder, "cpu.max"})) >> quota >> period;
    if (quota > 0 && quota < no_cgroup_limit && period > 0)
      cores = std::min(cores, (quota - 1) / period + 1);
  }
  return cores < no_cgroup_limit ? std::optional(cores) : std::nullopt;
}

std::optional<memory_headroom> control_group::headroom() const {
  memory_headroom tightest{no_cgroup_limit, no_cgroup_limit};
  for (const std::string& folder : memory_folders_) {
    const std::uint64_t limit = cgroup_memory_limit(folder);
    if (limit == no_cgroup_limit) continue;
    const std::uint64_t left = bytes_left_of(limit, unreclaimable_bytes(folder));
    if (left < tightest.free_bytes) tightest = {limit, left};
  }
  if (tightest.limit_bytes == no_cgroup_limit) return std::nullopt;
  std::uint64_t free_swap =
      sum_of_kernel_keys(concat({root_, "/proc/meminfo"}), {"SwapFree:"}) * 1024;
  for (const std::string& folder : memory_folders_) {
    if (free_swap > 0) free_swap = std::min(free_swap, cgroup_free_swap(folder));
  }
  tightest.free_bytes += free_swap;
  return tightest;
}

std::map<int, std::uint64_t> control_group::bytes_by_process_group() const {
  std::map<int, std::uint64_t> sizes;
  if (memory_folders_.empty()) return sizes;
  std::ifstream members(concat({memory_folders_.front(), "cgroup.procs"}));
  for (pid_t member = 0; members >> member;)
    sizes[::getpgid(member)] += unbacked_bytes_of(member, root_);
  return sizes;
}

// A sandbox such as gVisor may report only the sum.
std::uint64_t unbacked_bytes_of(int process, const std::string& root) {
  const std::string status = concat({root, "/proc/", std::to_string(process), "/status"});
  const std::uint64_t kibibytes = sum_of_kernel_keys(status, {"RssAnon:", "RssShmem:"});
  return (kibibytes > 0 ? kibibytes : sum_of_kernel_keys(status, {"VmRSS:"})) * 1024;
}

std::uint32_t usable_cores() {
  static const std::uint64_t cores = [] {
    std::uint64_t count = std::max(1U, std::thread::hardware_concurrency());
    if (cpu_set_t allowed{}; ::sched_getaffinity(::getpid(), sizeof allowed, &allowed) == 0)
      count = static_cast<std::uint64_t>(CPU_COUNT(&allowed));
    return std::min(count, control_group().max_cores().value_or(count));
  }();
  return static_cast<std::uint32_t>(cores);
}

}  // namespace troupe::telemetry
