#include "runtime/modules/serving/data_sample.hpp"

#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <fstream>

#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_sampled_files = 10'000;
constexpr std::uint64_t sampled_blocks = 16U << 10U;
constexpr std::uint64_t block_bytes = 4U << 10U;

// The order of a folder's entries differs between hosts, so a part of them would say nothing.
file_sets::file_paths files_to_sample(const fs::path& data) {
  if (!fs::is_directory(data)) return {{"", data}};
  file_sets::file_paths files;
  for (fs::recursive_directory_iterator entry(data); entry != fs::end(entry); ++entry) {
    if (file_sets::is_tooling(entry->path()) || file_sets::is_litter(entry->path().filename())) {
      entry.disable_recursion_pending();
    } else if (entry->is_regular_file()) {
      files[entry->path().lexically_relative(data)] = entry->path();
    }
    if (files.size() > max_sampled_files) return {};
  }
  return files;
}

// A file that has no more blocks than these is read whole.
std::string hash_of_blocks(const fs::path& path, std::uint64_t blocks) {
  const std::uint64_t bytes = fs::file_size(path);
  const std::uint64_t step = std::max(block_bytes, (bytes + blocks - 1) / blocks);
  std::ifstream file(path, std::ios::binary);
  std::string sample = std::to_string(bytes);
  std::string block(block_bytes, '\0');
  for (std::uint64_t offset = 0; offset < bytes; offset += step) {
    file.seekg(static_cast<std::streamoff>(offset)).read(block.data(), std::ssize(block));
    sample.append(block, 0, static_cast<std::size_t>(file.gcount()));
  }
  return http::sha256_hex(sample);
}

}  // namespace

// Each file gets the same part, since a small one may be all that a training has changed.
std::string sample_hash_of(const fs::path& data) try {
  const file_sets::file_paths files = files_to_sample(data);
  if (files.empty()) return {};
  const std::uint64_t blocks = std::min<std::uint64_t>(sampled_blocks / files.size(), 1024);
  std::string sample;
  for (const auto& [name, path] : files)
    sample += concat({name.native(), "/", hash_of_blocks(path, blocks)});
  return http::sha256_hex(sample).substr(0, 12);
} catch (const fs::filesystem_error&) {
  return {};  // The status says already that the data is no part of the id.
}

}  // namespace troupe::serving
