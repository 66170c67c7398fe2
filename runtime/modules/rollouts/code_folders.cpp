#include "runtime/modules/rollouts/code_folders.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <sys/statvfs.h>
#include <unistd.h>

#include <fstream>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::rollouts {
namespace {

namespace fs = std::filesystem;

[[noreturn]] void reject_path(const fs::path& path, std::string_view reason) {
  throw std::runtime_error(concat({path.native(), " ", reason}));
}

// Kubernetes mounts its read-only volumes with the mode 777.
bool is_open_to_all(const fs::path& path) {
  if ((fs::status(path).permissions() & fs::perms::others_write) == fs::perms::none) return false;
  struct statvfs volume{};
  return ::statvfs(path.c_str(), &volume) != 0 || (volume.f_flag & ST_RDONLY) == 0;
}

bool is_binary(const fs::path& file) {
  std::string start(4, '\0');
  std::ifstream(file, std::ios::binary).read(start.data(), std::ssize(start));
  return start == "\177ELF";
}

file_sets::file_paths take_litter(file_sets::file_paths& files,
                                  const file_sets::file_listing& listed) {
  file_sets::file_paths litter;
  for (const auto& [name, file] : files) {
    if (file_sets::is_litter(name) && !listed.files.contains(name)) litter.emplace(name, file);
  }
  for (const auto& [name, file] : litter) files.erase(name);
  return litter;
}

}  // namespace

code_folders::code_folders(const std::vector<std::string>& folders, fs::path state_folder)
    : state_folder_(std::move(state_folder)) {
  for (const std::string& folder : folders) {
    if (std::error_code problem; !fs::is_directory(folder, problem)) {
      throw std::runtime_error(concat({"rollouts.code_folders: '", folder,
                                       "' is no folder; create it, or take it out of the list"}));
    }
    folders_.push_back(fs::absolute(folder));
  }
}

fs::path code_folders::resolve(const fs::path& path) const {
  fs::path real = fs::canonical(path);
  for (const fs::path& folder : folders_) {
    std::error_code problem;
    const fs::path root = fs::canonical(folder, problem);
    if (problem || !file_sets::lies_in(real, root)) continue;
    for (fs::path part = real;; part = part.parent_path()) {
      if (is_open_to_all(part))
        reject_path(part, "may be changed by every user; run chmod o-w on it");
      if (part == root) return real;
    }
  }
  reject_path(path, "is a link that leads out of rollouts.code_folders; put a copy there");
}

code_entry code_folders::entry_at(const fs::path& path) const try {
  code_entry entry{resolve(path), fs::is_directory(path)};
  static_cast<void>(resolve(path.parent_path()));  // Whoever may write there can add a link.
  if (!entry.is_folder && (!fs::is_regular_file(path) || access(path.c_str(), R_OK | X_OK) != 0))
    reject_path(path, "is no file that the node may read and execute; see chmod +x");
  return entry;
} catch (const std::runtime_error& problem) {
  return {.rejection = problem.what()};
}

// Most services have no folder. A file that goes away meanwhile is left out.
std::map<std::string, code_entry> code_folders::list(const std::string& service) const {
  std::map<std::string, fs::path> paths;
  for (const fs::path& folder : folders_) {
    std::error_code problem;
    for (fs::directory_iterator file(folder / service, problem), end; !problem && file != end;
         file.increment(problem)) {
      if (std::string name = file->path().filename(); is_version_name(name))
        paths.try_emplace(std::move(name), file->path());
    }
  }
  std::multimap<fs::file_time_type, std::string, std::greater<>> newest_first;
  for (const auto& [version, path] : paths) {
    std::error_code problem;  // `entry_at` reports it.
    newest_first.emplace(fs::last_write_time(path, problem), version);
  }
  std::map<std::string, code_entry> entries;
  for (const auto& [time, version] : newest_first) {
    if (entries.size() < max_versions) entries.emplace(version, entry_at(paths.at(version)));
  }
  return entries;
}

file_sets::file_paths code_folders::files_of(const code_entry& entry) const {
  if (!entry.is_folder) return {{entry.path.filename(), entry.path}};
  const auto resolve_entry = [this](const fs::path& path) {
    return fs::is_directory(fs::symlink_status(path)) ? path : resolve(path);
  };
  return file_sets::find_files(entry.path, {.resolve = resolve_entry});
}

std::uint64_t code_folders::stamp_of(const code_entry& entry) const try {
  std::uint64_t stamp = 1;
  for (const auto& [name, file] : files_of(entry)) {
    if (file_sets::is_litter(name)) continue;
    const std::uint64_t own = file_sets::stamp_of_file(file);
    if (own == 0) return 0;
    stamp = mix(mix(stamp, fs::hash_value(name)), own);
  }
  return stamp;
} catch (const std::runtime_error&) {
  return 0;
}

result<std::string> code_folders::sha256_of(const code_entry& entry) const try {
  file_sets::file_paths files = files_of(entry);
  if (const auto seal = files.find(file_sets::listing_name); seal != files.end())
    return file_sets::file_listing::read(seal->second).sha256();
  static_cast<void>(take_litter(files, {}));
  return file_sets::file_listing::of(files).sha256();
} catch (const std::runtime_error& problem) {
  return error{errc::bad_input, problem.what()};
}

result<std::shared_ptr<const fixed_code>> code_folders::fix(const code_entry& entry) const try {
  using file_sets::file_listing;
  file_sets::file_paths files = files_of(entry);
  const auto fixed = std::make_shared<fixed_code>();
  fixed->path = entry.path;
  fixed->is_sealed = entry.is_folder && files.contains(file_sets::listing_name);
  if (fixed->is_sealed)
    fixed->listing = file_listing::read(files.extract(file_sets::listing_name).mapped());
  if (entry.is_folder) fixed->litter = take_litter(files, fixed->listing);
  const std::uint64_t bytes = file_sets::total_bytes_of(files);
  const bool stays = entry.is_folder ? fixed->is_sealed && bytes > file_sets::max_copied_bytes
                                     : is_binary(entry.path);
  if (!stays) {
    if (bytes > max_bytes) reject_path(entry.path, "has more than 64 GiB; use `deploy`");
    const fs::path copy = fixed->copy.emplace(state_folder_, bytes).path() / "version";
    fixed->path = entry.is_folder ? copy : copy / entry.path.filename();
    files = file_sets::copy_files(files, copy);
  }
  if (fixed->is_sealed) {
    fixed->listing.verify(files);
  } else {
    fixed->listing = file_listing::of(files);
  }
  fixed->sha256 =
      entry.is_folder ? fixed->listing.sha256() : fixed->listing.files.begin()->second.sha256;
  return std::shared_ptr<const fixed_code>(fixed);
} catch (const std::runtime_error& problem) {
  return error{errc::bad_input, problem.what()};
}

}  // namespace troupe::rollouts
