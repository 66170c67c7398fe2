#include "runtime/shared/file_sets/private_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <troupe/support/text.hpp>

#include <array>
#include <cstdlib>
#include <fstream>
#include <stdexcept>

namespace troupe::file_sets {
namespace {

namespace fs = std::filesystem;

// It is written under the lock, so a folder that is just being made is not taken for an abandoned one.
constexpr const char* marker_name = ".made-by-troupe";

int open_folder(const fs::path& path) {
  return ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

// What cannot be removed now is tried again at the next start.
void remove_abandoned(const fs::path& parent) {
  std::error_code ignored;
  for (fs::directory_iterator entry(parent, ignored), end; entry != end; entry.increment(ignored)) {
    const fs::path& path = entry->path();
    const int folder =
        path.filename().string().starts_with(private_folder::name_prefix) ? open_folder(path) : -1;
    if (folder < 0) continue;
    struct stat status{};
    if (::fstat(folder, &status) == 0 && status.st_uid == ::geteuid() &&
        fs::exists(path / marker_name, ignored) && ::flock(folder, LOCK_EX | LOCK_NB) == 0)
      fs::remove_all(path, ignored);
    ::close(folder);
  }
}

fs::path make_private_folder(const fs::path& state_folder, std::uint64_t bytes) {
  std::error_code unusable;  // The next one is tried.
  std::array<fs::path, 3> parents{fs::temp_directory_path(unusable), state_folder, "/dev/shm"};
  if (bytes > 16U << 20U && fs::space(state_folder, unusable).available / 4 > bytes)
    std::swap(parents[0], parents[1]);
  for (const fs::path& parent : parents) {
    if (parent.empty()) continue;
    remove_abandoned(parent);
    std::string name = fs::absolute(parent) / concat({private_folder::name_prefix, "XXXXXX"});
    if (::mkdtemp(name.data()) != nullptr) return fs::canonical(name);
  }
  throw std::runtime_error("no temporary folder can be made; set TMPDIR to one that has room");
}

}  // namespace

private_folder::private_folder(const fs::path& state_folder, std::uint64_t bytes)
    : path_(make_private_folder(state_folder, bytes)) {
  lock_ = open_folder(path_);
  // Without a lock it gets no marker, and nobody else removes it.
  if (::flock(lock_, LOCK_EX | LOCK_NB) == 0) std::ofstream(path_ / marker_name).close();
}

private_folder::~private_folder() {
  std::error_code ignored;
  fs::remove_all(path_, ignored);
  ::close(lock_);
}

}  // namespace troupe::file_sets
