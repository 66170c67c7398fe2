#include "runtime/cluster/membership/member_file.hpp"

#include <troupe/error.hpp>
#include <troupe/log.hpp>
#include <troupe/support/output_file.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "actors/cluster/membership/former_members.hpp"
#include "actors/cluster/membership/member_table.hpp"
#include "runtime/net/endpoint.hpp"
#include "runtime/shared/sync_to_disk.hpp"

namespace troupe::cluster {
namespace {

constexpr std::string_view first_line = "troupe members 1";
constexpr std::uintmax_t max_file_bytes = 2U << 20U;  // 2,048 members with the longest texts fit.

remembered_members read_members(const std::filesystem::path& path) {
  remembered_members found{.is_complete = false};
  std::error_code problem;
  if (std::filesystem::file_size(path, problem) > max_file_bytes || problem) return found;
  std::ifstream file(path);
  if (std::string line; !std::getline(file, line) || line != first_line) return found;
  found.is_complete = ::access(path.parent_path().c_str(), W_OK) == 0;
  for (std::string name, address; file >> name;) {
    if (file >> address && is_member_name(name) && net::parse_endpoint(address)) {
      found.addresses[name] = address;
    } else {
      found.is_complete = false;
    }
  }
  return found;
}

error write_members(const std::filesystem::path& path, const remembered_members& members) {
  std::error_code problem;
  std::filesystem::create_directories(path.parent_path(), problem);
  if (problem) return write_error(path, problem.message());
  const auto file = output_file::open(path, 0600);
  if (!file) return file.error();
  (*file)->stream() << first_line << '\n';
  for (const auto& [name, address] : members.addresses)
    (*file)->stream() << name << ' ' << address << '\n';
  if (error failure = (*file)->commit()) return failure;
  problem = sync_to_disk(path);
  if (!problem) problem = sync_to_disk(path.parent_path());
  return problem ? write_error(path, problem.message()) : error();
}

}  // namespace

member_file::member_file(const std::filesystem::path& folder, const std::string& cluster_name,
                         const std::string& address, logger log)
    : path_(folder /
            concat({"cluster-members-",
                    http::sha256_hex(concat({cluster_name, "\n", address})).substr(0, 12)})),
      log_(std::move(log)),
      members_(read_members(path_)),
      written_(members_) {}

remembered_members member_file::get() const {
  const std::scoped_lock hold(lock_);
  return members_;
}

bool member_file::set(remembered_members members) {
  const std::scoped_lock hold(lock_);
  if (members == members_) return false;
  members_ = std::move(members);
  return true;
}

// A list with members makes the next start wait like an incomplete one. An older list must not stay, since it may be empty.
void member_file::write() {
  const std::scoped_lock hold(file_lock_);
  const remembered_members latest = get();
  if (std::exchange(written_, latest) == latest) return;
  const bool is_unknown = latest.addresses.empty() && !latest.is_complete;
  const error problem = is_unknown ? error() : write_members(path_, latest);
  if (is_unknown || problem) ::unlink(path_.c_str());
  if (!problem) return;
  log_.warn("members_not_saved",
            {{"reason", problem.text},
             {"advice",
              "set XDG_STATE_HOME to a folder that can be written, or give the node "
              "seeds with cluster.join"}});
}

}  // namespace troupe::cluster
