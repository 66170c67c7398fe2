#include "runtime/shared/file_sets/file_listing.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <openssl/evp.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <stdexcept>
#include <vector>

#include "messages/printable_text.hpp"
#include "runtime/shared/sync_to_disk.hpp"

namespace troupe::file_sets {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view listing_head = "#!troupe-files 1\n";
constexpr std::size_t max_name_bytes = 512;
constexpr std::size_t max_listing_bytes = std::size_t{1} << 20U;

[[noreturn]] void reject_file(const fs::path& path, std::string_view reason) {
  throw std::runtime_error(clean_text(concat({path.native(), " ", reason})));
}

file_listing::file describe_file(const fs::path& path) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  bool is_good = hash && EVP_DigestInit_ex(hash.get(), EVP_sha256(), nullptr) == 1;
  std::ifstream input(path, std::ios::binary);
  std::uint64_t bytes = 0;
  for (std::string piece(std::size_t{1} << 16U, '\0'); is_good && input;) {
    const auto count =
        static_cast<std::size_t>(input.read(piece.data(), std::ssize(piece)).gcount());
    is_good = EVP_DigestUpdate(hash.get(), piece.data(), count) == 1;
    bytes += count;
  }
  std::array<std::uint8_t, 32> digest{};
  if (!is_good || !input.eof() || EVP_DigestFinal_ex(hash.get(), digest.data(), nullptr) != 1)
    reject_file(path, "cannot be read");
  return {bytes, to_hex(digest)};
}

void check_listed_name(const fs::path& name) {
  const std::string& text = name.native();
  const auto is_odd = [](const fs::path& part) {
    return part.empty() || part == "." || part.native().starts_with("..");
  };
  if (text.empty() || text.size() > max_name_bytes || !is_printable_text(text) ||
      name.is_absolute() || std::ranges::any_of(name, is_odd)) {
    reject_file(text.substr(0, max_name_bytes),
                "cannot be listed: a name is a relative path in UTF-8 of up to 512 bytes");
  }
}

void add_listed_line(file_listing& listing, std::string_view line) {
  const std::size_t gap = line.find(' ', 65);
  const bool has_hash = gap != std::string_view::npos &&
                        line.find_first_not_of("0123456789abcdef") == 64 && line[64] == ' ';
  const auto bytes =
      has_hash ? parse_number<std::uint64_t>(line.substr(65, gap - 65)) : std::nullopt;
  if (!bytes || *bytes > 1ULL << 40U)
    reject_file(listing_name, "has a line that is not SHA256 BYTES NAME");
  const fs::path name = line.substr(gap + 1);
  check_listed_name(name);
  if (listing.files.contains(name)) reject_file(name, "is listed twice");
  listing.files[name] = {*bytes, std::string(line.substr(0, 64))};
}

fs::path resolve_entry(const fs::path& path, const fs::path& root, const search_rules& rules) {
  if (!fs::is_directory(path) && !fs::is_regular_file(path))
    reject_file(path, "is no plain file or folder");
  if (rules.resolve) return rules.resolve(path);
  fs::path real = fs::canonical(path);
  if (!lies_in(real, root))
    reject_file(path, "is a link that leads out of the folder; put a copy there (cp -L)");
  return real;
}

bool is_skipped_entry(const fs::path& path, const search_rules& rules) {
  const std::string name = path.filename();
  const bool is_skipped =
      name == "__pycache__" || name.starts_with("..") || (rules.skips && rules.skips(path));
  if (rules.on_left_out && (is_skipped || (fs::is_directory(path) && fs::is_empty(path))))
    rules.on_left_out(path);
  return is_skipped;
}

}  // namespace

file_listing file_listing::of(const file_paths& paths) {
  file_listing out;
  for (const auto& [name, path] : paths) out.files[name] = describe_file(path);
  return out;
}

file_listing file_listing::parse(std::string_view text) {
  if (!text.starts_with(listing_head) || !text.ends_with('\n'))
    reject_file(listing_name, "is cut off, or has another format than 1");
  file_listing out;
  for (text.remove_prefix(listing_head.size()); !text.empty();
       text.remove_prefix(text.find('\n') + 1)) {
    add_listed_line(out, text.substr(0, text.find('\n')));
    if (out.files.size() > max_entries) reject_file(listing_name, "has more than 1,000 files");
  }
  if (out.files.empty()) reject_file(listing_name, "lists no file");
  return out;
}

file_listing file_listing::read(const fs::path& path) {
  const std::uintmax_t size = fs::file_size(path);
  if (size > max_listing_bytes) reject_file(path, "has more than 1 MiB");
  std::string bytes(size, '\0');
  if (!std::ifstream(path, std::ios::binary).read(bytes.data(), std::ssize(bytes)))
    reject_file(path, "cannot be read");
  return parse(bytes);
}

std::string file_listing::text() const {
  std::string out(listing_head);
  for (const auto& [name, listed] : files) {
    check_listed_name(name);
    out += concat({listed.sha256, " ", std::to_string(listed.bytes), " ", name.native(), "\n"});
  }
  return out;
}

std::string file_listing::sha256() const {
  std::string lines;
  for (const auto& [name, listed] : files)
    lines += concat({listed.sha256, "  ", name.native(), "\n"});
  return http::sha256_hex(lines);
}

std::uint64_t file_listing::total_bytes() const {
  std::uint64_t total = 0;
  for (const auto& [name, listed] : files) total += listed.bytes;
  return total;
}

std::string file_listing::summary() const {
  const bool is_single = files.size() == 1;
  return concat({is_single ? clean_text(files.begin()->first.native())
                           : std::to_string(files.size()) + " files",
                 ", ", std::to_string(total_bytes()), " bytes, SHA-256 ",
                 (is_single ? files.begin()->second.sha256 : sha256()).substr(0, 12)});
}

void file_listing::check_sizes(const file_paths& found) const {
  for (const auto& [name, listed] : files) {
    if (!found.contains(name)) reject_file(name, "is missing, so the version is incomplete");
    const std::uintmax_t size = fs::file_size(found.at(name));
    if (size == listed.bytes) continue;
    reject_file(name, concat({"has ", std::to_string(size), " bytes in place of ",
                              std::to_string(listed.bytes), ": it is incomplete or was changed"}));
  }
  for (const auto& [name, path] : found) {
    if (!files.contains(name) && !is_litter(name))
      reject_file(name, "was added to the version, which must not change");
  }
}

void file_listing::verify(const file_paths& found) const {
  check_sizes(found);
  for (const auto& [name, listed] : files) {
    if (describe_file(found.at(name)) != listed)
      reject_file(name, "was changed or damaged: its SHA-256 is not that of the version");
  }
}

// The limit also ends a circle of links.
file_paths find_files(const fs::path& folder, const search_rules& rules) {
  const fs::path root = fs::canonical(folder);
  file_paths found;
  std::size_t count = 0;
  for (file_paths pending{{"", root}}; !pending.empty();) {
    const auto parent = pending.extract(pending.begin());
    for (const fs::directory_entry& entry : fs::directory_iterator(parent.mapped())) {
      if (is_skipped_entry(entry, rules)) continue;
      if (++count > max_entries) reject_file(folder, "has more than 1,000 files and folders");
      const fs::path real = resolve_entry(entry, root, rules);
      (fs::is_directory(real) ? pending : found)[parent.key() / entry.path().filename()] = real;
    }
  }
  return found;
}

bool is_tooling(const fs::path& path) {
  std::error_code unreadable;
  return path.filename().native().starts_with('.') || fs::exists(path / "pyvenv.cfg", unreadable) ||
         fs::exists(path / run_marker_name, unreadable);
}

bool is_litter(const fs::path& name) {
  return std::ranges::any_of(name, [](const fs::path& part) {
    constexpr std::array names{".DS_Store",   "__MACOSX",   "Thumbs.db",
                               "desktop.ini", ".directory", ".ipynb_checkpoints"};
    const std::string& text = part.native();
    return std::ranges::count(names, text) > 0 || text.starts_with("._") ||
           text.starts_with(".nfs") || text.ends_with('~') || text.ends_with(":Zone.Identifier") ||
           (text.starts_with('.') && text.ends_with(".swp"));
  });
}

bool lies_in(const fs::path& path, const fs::path& folder) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

std::uint64_t total_bytes_of(const file_paths& paths) {
  std::uint64_t total = 0;
  for (const auto& [name, path] : paths) total += fs::file_size(path);
  return total;
}

std::uint64_t stamp_of_file(const fs::path& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0) return 0;
  std::uint64_t stamp = facts.st_ino;
  for (const std::int64_t part : {facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec})
    stamp = mix(stamp, static_cast<std::uint64_t>(part));
  return stamp;
}

// `copy_file` may report a full disk as an error of input or output.
file_paths copy_files(const file_paths& paths, const fs::path& folder) {
  file_paths copies;
  for (const auto& [name, path] : paths) {
    const fs::path& copy = copies[name] = folder / name;
    fs::create_directories(copy.parent_path());
    std::error_code problem;
    if (fs::copy_file(path, copy, problem)) continue;
    if (fs::space(folder).available == 0) problem.assign(ENOSPC, std::generic_category());
    throw std::system_error(problem,
                            concat({"cannot copy ", path.native(), " to ", folder.native()}));
  }
  return copies;
}

void write_file(const fs::path& path, std::string_view bytes) {
  fs::create_directories(path.parent_path());
  std::ofstream file(path, std::ios::binary);
  file.write(bytes.data(), std::ssize(bytes));
  file.close();
  if (!file)
    throw std::system_error(errno, std::generic_category(), "cannot write " + path.string());
}

void freeze_files(const fs::path& folder) {
  using enum fs::perms;
  std::vector<fs::path> paths(fs::recursive_directory_iterator(folder), {});
  paths.push_back(folder);
  for (const fs::path& path : paths) {
    fs::permissions(
        path, fs::is_directory(path) ? others_write : owner_write | group_write | others_write,
        fs::perm_options::remove);
    if (const std::error_code failure = sync_to_disk(path))
      throw std::system_error(failure, "cannot write " + path.string());
  }
}

}  // namespace troupe::file_sets
