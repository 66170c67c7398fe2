#include "runtime/modules/serving/loaded_data.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <system_error>

namespace troupe::serving {
namespace {

constexpr off_t first_byte_of_changes = 1;

// A length of 0 means all further bytes.
std::optional<off_t> any_locked_byte(int file, off_t start, off_t length = 0) {
  struct flock range{};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  range.l_start = start;
  range.l_len = length;
  if (::fcntl(file, F_GETLK, &range) != 0 || range.l_type == F_UNLCK) return std::nullopt;
  return range.l_start;
}

}  // namespace

loaded_data::loaded_data(const std::string& path, bool is_listed,
                         const std::filesystem::path& state_folder)
    : path_(clean_text(path)),
      is_listed_(is_listed),
      folder_(state_folder),
      locks_(::open(file().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
  if (locks_ < 0)
    throw std::system_error(errno, std::generic_category(), "cannot create " + file().string());
}

loaded_data::~loaded_data() { ::close(locks_); }

std::string loaded_data::disagreement() const {
  const std::optional<off_t> changed = any_locked_byte(locks_, first_byte_of_changes);
  if (!changed) return {};
  if (!any_locked_byte(locks_, 0, *changed) && !any_locked_byte(locks_, *changed + 1)) return {};
  return concat({"workers have loaded different data, since ", path_,
                 " has changed between their starts; restart the node, or pass a database that "
                 "they share with --argument"});
}

std::string loaded_data::warning() const {
  if (std::string reason = disagreement(); !reason.empty()) return reason;
  if (is_listed_ && any_locked_byte(locks_, first_byte_of_changes))
    return concat({path_, " has changed, so the workers have newer data than the id says"});
  return {};
}

}  // namespace troupe::serving
