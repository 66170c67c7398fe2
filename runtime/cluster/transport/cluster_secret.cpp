#include "runtime/cluster/transport/cluster_secret.hpp"

#include <troupe/error.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <iterator>
#include <string>
#include <system_error>

#include "runtime/cluster/transport/secret_handshake.hpp"
#include "runtime/shared/sync_to_disk.hpp"

namespace troupe::cluster {
namespace {

namespace fs = std::filesystem;

// The file gets its name only when it is complete, and `link` never replaces that of a faster process.
std::error_code create_secret(const fs::path& path) {
  std::error_code problem;
  if (fs::create_directories(path.parent_path(), problem))
    fs::permissions(path.parent_path(), fs::perms::owner_all, problem);
  if (problem) return problem;
  const std::string text = concat({to_hex(random_secret_bytes()), "\n"});
  const std::string draft =
      concat({path.string(), ".", to_hex(random_secret_bytes().substr(0, 8))});
  const int descriptor = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0) return {errno, std::generic_category()};
  const ssize_t written = ::write(descriptor, text.data(), text.size());
  if (written != std::ssize(text))
    problem = {written < 0 ? errno : ENOSPC, std::generic_category()};
  ::close(descriptor);
  if (!problem) problem = sync_to_disk(draft);
  if (!problem && ::link(draft.c_str(), path.c_str()) != 0 && errno != EEXIST)
    problem = {errno, std::generic_category()};
  ::unlink(draft.c_str());
  return problem;
}

bool is_private(const fs::path& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && (status.st_mode & 077U) == 0 &&
         status.st_uid == ::geteuid();
}

}  // namespace

result<std::string> load_secret(const cluster_section& settings, const fs::path& state_folder,
                                const logger& log) {
  const bool is_default = settings.secret_file.empty();
  const fs::path path =
      is_default ? state_folder / "cluster-secret" : fs::absolute(settings.secret_file);
  const std::error_code problem =
      ::access(path.c_str(), F_OK) == 0 ? std::error_code() : create_secret(path);
  if (problem) {
    const std::string reason = concat({path.string(), " cannot be made: ", problem.message()});
    if (!is_default) return error{errc::bad_config, concat({"cluster.secret_file: ", reason})};
    log.warn("cluster_secret_not_saved",
             {{"reason", reason},
              {"advice", "only processes of this user can be members; see cluster.secret_file"}});
    return std::string();
  }
  if (is_default && !is_private(path)) {
    return error{errc::bad_config,
                 concat({"the secret of the cluster, ", path.string(),
                         ", must belong to this user and have the mode 600; to share a secret "
                         "between users, name its file in cluster.secret_file"})};
  }
  return http::read_token(path.string(), "cluster.secret_file");
}

}  // namespace troupe::cluster
