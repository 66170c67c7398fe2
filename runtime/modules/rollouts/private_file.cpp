#include "runtime/modules/rollouts/private_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>

#include "runtime/shared/sync_to_disk.hpp"

namespace troupe::rollouts {

std::error_code replace_private_file(const std::filesystem::path& file, std::string_view content) {
  std::error_code failure;
  if (content.empty()) {
    std::filesystem::remove(file, failure);
    return failure;
  }
  const std::filesystem::path draft = file.native() + ".part";
  std::filesystem::create_directories(file.parent_path(), failure);
  std::filesystem::remove(draft, failure);
  const int created = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (created < 0) return {errno, std::generic_category()};
  ::close(created);
  std::ofstream out(draft);
  out << content << '\n';
  out.close();
  if (!out) return {errno, std::generic_category()};
  failure = sync_to_disk(draft);
  if (!failure) std::filesystem::rename(draft, file, failure);
  return failure ? failure : sync_to_disk(file.parent_path() / ".");
}

}  // namespace troupe::rollouts
