#include "runtime/modules/serving/run_folder.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <vector>

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;

constexpr const char* stamp_name = ".troupe-stamp";

// Null if another one has the lock, or the file is missing.
std::shared_ptr<const void> lock_on(const fs::path& file, int operation) {
  const int descriptor = ::open(file.c_str(), O_RDWR | O_CLOEXEC);
  if (descriptor < 0) return nullptr;
  std::shared_ptr<const void> lock(stamp_name, [descriptor](const void*) { ::close(descriptor); });
  while (::flock(descriptor, operation) != 0) {
    if (errno != EINTR) return nullptr;
  }
  return lock;
}

// It changes with each write. The first number is that of the format.
std::string stamp_of_run(const fs::path& folder) {
  std::uint64_t sum = 0;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder)) {
    const fs::path name = entry.path().lexically_relative(folder);
    if (name == stamp_name || name.filename() == "__pycache__" ||
        name.parent_path().filename() == "__pycache__")
      continue;
    sum += mix(fs::hash_value(name),
               fs::is_regular_file(entry.symlink_status()) ? file_sets::stamp_of_file(entry) : 0);
  }
  return concat({"1 ", std::to_string(sum)});
}

bool is_unwritten(const fs::path& folder) try {
  std::string recorded(32, '\0');
  std::ifstream file(folder / stamp_name);
  recorded.resize(
      static_cast<std::size_t>(file.read(recorded.data(), std::ssize(recorded)).gcount()));
  return recorded == stamp_of_run(folder);
} catch (const fs::filesystem_error&) {
  return false;  // Somebody is changing it, or has changed its modes.
}

// The rename keeps a half-removed folder from being taken for a written one.
void remove_unused_runs(const fs::path& kept, const fs::path& staged) {
  fs::remove_all(staged);
  for (const fs::path& folder :
       std::vector<fs::path>(fs::directory_iterator(kept.parent_path()), {})) {
    if (folder == kept || !lock_on(folder / stamp_name, LOCK_EX | LOCK_NB) || !is_unwritten(folder))
      continue;
    fs::rename(folder, staged);
    fs::remove_all(staged);
  }
}

void fill_run(const fs::path& folder, const run_folder::contents& files) try {
  if (!files.late_file.empty())
    throw std::runtime_error(files.late_file.string() + " has writes that a copy would lack");
  fs::create_directory(folder);
  const file_sets::file_paths copies = file_sets::copy_files(files.sources, folder);
  files.listing.verify(copies);
  file_sets::freeze_files(folder);
  for (const auto& [name, copy] : copies) {
    fs::permissions(copy, fs::perms::owner_write, fs::perm_options::add);
    // A write must change the time, also where that counts in seconds.
    fs::last_write_time(copy, fs::last_write_time(copy) - std::chrono::minutes(1));
  }
  for (const auto& [name, target] : files.links) {
    fs::create_directories((folder / name).parent_path());
    fs::create_symlink(target, folder / name);
  }
  file_sets::write_file(folder / stamp_name, stamp_of_run(folder));
} catch (const std::exception&) {
  std::error_code ignored;  // The first error is the one to report.
  fs::remove_all(folder, ignored);
  throw;
}

// The project may have moved since the folder was made. What the workers have put in a link's place stays.
// Returns whether there are more links now.
bool renew_shared_links(const fs::path& folder, const file_sets::file_paths& shared) {
  bool has_added = false;
  for (const auto& [name, target] : shared) {
    const fs::path link = folder / name;
    const bool is_new = !fs::exists(fs::symlink_status(link));
    const bool has_moved = fs::is_symlink(link) && fs::read_symlink(link) != target;
    if (!has_moved && !(is_new && fs::is_directory(link.parent_path()))) continue;
    fs::remove(link);
    fs::create_symlink(target, link);
    has_added |= is_new;
  }
  return has_added;
}

std::string changes_in_run(const fs::path& folder, const file_sets::file_listing& listing) {
  for (const auto& [name, listed] : listing.files) {
    const fs::path file = folder / name;
    if (!fs::is_regular_file(file) ||
        file_sets::file_listing::of({{name, file}}).files.at(name) != listed)
      return concat({file.native(), " has changed since the version first ran, and stays so"});
  }
  return {};
}

constexpr std::size_t run_hash_digits = 12;

std::string hash_of_run(const run_folder::contents& files) {
  file_sets::file_listing listing = files.listing;
  for (const auto& [name, target] : files.links)
    listing.files[name] = {0, http::sha256_hex(target.native())};
  return listing.sha256().substr(0, run_hash_digits);
}

// What a version takes from the first one may be different at each start.
std::string writes_in_earlier_run(const fs::path& folder) {
  const auto without_hash = [](const std::string& path) {
    return path.substr(0, path.size() - run_hash_digits);
  };
  for (const fs::path& other :
       std::vector<fs::path>(fs::directory_iterator(folder.parent_path()), {})) {
    if (other != folder && without_hash(other) == without_hash(folder) && !is_unwritten(other))
      return concat({"it had other files before, and what it wrote then is in ", other.native()});
  }
  return {};
}

}  // namespace

run_folder::run_folder(const fs::path& parent, const std::string& version, const contents& files)
    : path_(parent / concat({version, "-", hash_of_run(files)})) {
  const fs::path marker = parent / file_sets::run_marker_name;
  file_sets::write_file(marker, {});
  const std::shared_ptr<const void> turn = lock_on(marker, LOCK_EX);
  if (!turn) throw std::runtime_error(concat({"cannot lock ", marker.native()}));
  const fs::path staged = parent / ".staged";
  remove_unused_runs(path_, staged);
  if (!fs::exists(path_)) {
    fill_run(staged, files);
    fs::rename(staged, path_);
  }
  const bool is_written = !is_unwritten(path_);
  if (is_written) warning_ = changes_in_run(path_, files.listing);
  if (renew_shared_links(path_, files.shared) && !is_written)
    file_sets::write_file(path_ / stamp_name, stamp_of_run(path_));
  if (const std::string earlier = writes_in_earlier_run(path_); !earlier.empty())
    warning_ = concat({warning_, warning_.empty() ? "" : "; ", earlier});
  lock_ = lock_on(path_ / stamp_name, LOCK_SH);  // Without a stamp, nobody removes the folder.
}

}  // namespace troupe::serving
