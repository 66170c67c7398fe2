#include "runtime/modules/serving/private_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <troupe/support/text.hpp>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <system_error>

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view folder_prefix = "troupe-served-files-";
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
    const int folder = path.filename().string().starts_with(folder_prefix) ? open_folder(path) : -1;
    if (folder < 0) continue;
    struct stat status {};
    if (::fstat(folder, &status) == 0 && status.st_uid == ::geteuid() &&
        fs::exists(path / marker_name, ignored) && ::flock(folder, LOCK_EX | LOCK_NB) == 0)
      fs::remove_all(path, ignored);
    ::close(folder);
  }
}

}  // namespace

private_folder::private_folder() {
  const fs::path parent = fs::absolute(fs::temp_directory_path());
  remove_abandoned(parent);
  std::string name = (parent / concat({folder_prefix, "XXXXXX"})).string();
  if (::mkdtemp(name.data()) == nullptr) {
    throw std::system_error(
        errno, std::generic_category(),
        concat({"set TMPDIR, since no folder can be made in ", parent.string()}));
  }
  path_ = name;
  lock_ = open_folder(path_);
  // Without a lock it gets no marker, and nobody else removes it.
  if (::flock(lock_, LOCK_EX | LOCK_NB) == 0) std::ofstream(path_ / marker_name).close();
}

private_folder::~private_folder() {
  std::error_code ignored;
  fs::remove_all(path_, ignored);
  ::close(lock_);
}

void private_folder::write(const fs::path& name, std::string_view bytes) const {
  const fs::path target = path_ / name;
  fs::create_directories(target.parent_path());
  std::ofstream file(target, std::ios::binary);
  file.write(bytes.data(), std::ssize(bytes));
  file.close();
  if (!file)
    throw std::system_error(errno, std::generic_category(), "cannot write " + target.string());
}

}  // namespace troupe::serving
