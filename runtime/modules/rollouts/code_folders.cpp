#include "runtime/modules/rollouts/code_folders.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <openssl/evp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::rollouts {
namespace {

namespace fs = std::filesystem;

[[noreturn]] void reject_path(const fs::path& path, std::string_view reason) {
  throw std::runtime_error(concat({path.native(), " ", reason}));
}

bool lies_in(const fs::path& path, const fs::path& folder) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

bool is_binary(const fs::path& file) {
  std::string start(4, '\0');
  std::ifstream(file, std::ios::binary).read(start.data(), std::ssize(start));
  return start == "\177ELF";
}

// The file is read in pieces, since it may be larger than the node.
std::string sha256_of_file(const fs::path& file) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  bool is_good = hash && EVP_DigestInit_ex(hash.get(), EVP_sha256(), nullptr) == 1;
  std::ifstream input(file, std::ios::binary);
  for (std::string piece(std::size_t{1} << 16U, '\0'); is_good && input;) {
    const auto count =
        static_cast<std::size_t>(input.read(piece.data(), std::ssize(piece)).gcount());
    is_good = EVP_DigestUpdate(hash.get(), piece.data(), count) == 1;
  }
  std::array<std::uint8_t, 32> digest{};
  if (!is_good || !input.eof() || EVP_DigestFinal_ex(hash.get(), digest.data(), nullptr) != 1)
    reject_path(file, "cannot be read");
  return to_hex(digest);
}

fs::path make_private_folder() {
  std::string name = fs::temp_directory_path() / "troupe-code-XXXXXX";
  if (mkdtemp(name.data()) == nullptr)
    reject_path(name, "cannot be made for a copy of the code; see TMPDIR");
  return name;
}

}  // namespace

fixed_code::~fixed_code() {
  std::error_code ignored;  // Nobody could do anything about it.
  if (!temporary_folder_.empty()) fs::remove_all(temporary_folder_, ignored);
}

code_folders::code_folders(const std::vector<std::string>& folders) {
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
    if (problem || !lies_in(real, root)) continue;
    for (fs::path part = real;; part = part.parent_path()) {
      if ((fs::status(part).permissions() & fs::perms::others_write) != fs::perms::none)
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

code_folders::file_map code_folders::files_of(const code_entry& entry) const {
  if (!entry.is_folder) return {{entry.path.filename(), entry.path}};
  file_map files;
  std::size_t count = 0;
  for (fs::recursive_directory_iterator file(entry.path), end; file != end; ++file) {
    if (file->path().filename() == "__pycache__") {  // Python would prefer it to the source.
      file.disable_recursion_pending();
      continue;
    }
    if (++count > max_files) reject_path(entry.path, "has more than 1,000 files and folders");
    if (file->is_directory() && !file->is_symlink()) continue;
    if (!file->is_regular_file()) reject_path(file->path(), "is no plain file or folder");
    files.emplace(file->path().lexically_relative(entry.path), resolve(file->path()));
  }
  return files;
}

std::uint64_t code_folders::stamp_of(const code_entry& entry) const try {
  std::uint64_t stamp = 1;
  for (const auto& [name, file] : files_of(entry)) {
    struct stat facts {};
    if (stat(file.c_str(), &facts) != 0) return 0;
    stamp = mix(mix(stamp, fs::hash_value(name)), facts.st_ino);
    for (const std::int64_t part : {facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec})
      stamp = mix(stamp, static_cast<std::uint64_t>(part));
  }
  return stamp;
} catch (const std::runtime_error&) {
  return 0;
}

result<std::shared_ptr<const fixed_code>> code_folders::fix(const code_entry& entry) const try {
  const file_map files = files_of(entry);
  std::uint64_t bytes = 0;
  for (const auto& [name, file] : files) bytes += fs::file_size(file);
  if (bytes > max_bytes) reject_path(entry.path, "has more than 4 GiB");
  const auto fixed = std::make_shared<fixed_code>();
  fixed->path = entry.path;
  if (entry.is_folder || !is_binary(entry.path)) {
    const fs::path copy = fixed->temporary_folder_ = make_private_folder();
    fixed->path = entry.is_folder ? copy : copy / entry.path.filename();
    for (const auto& [name, file] : files) {
      fs::create_directories((copy / name).parent_path());
      fs::copy_file(file, copy / name);
    }
  }
  std::string lines;
  for (const auto& [name, file] : files) {
    fixed->sha256 = sha256_of_file(entry.is_folder ? fixed->path / name : fixed->path);
    lines += concat({fixed->sha256, "  ", name.native(), "\n"});
  }
  if (entry.is_folder) fixed->sha256 = http::sha256_hex(lines);
  return std::shared_ptr<const fixed_code>(fixed);
} catch (const std::runtime_error& problem) {
  return error{errc::bad_input, problem.what()};
}

}  // namespace troupe::rollouts
