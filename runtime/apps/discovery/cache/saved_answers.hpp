#pragma once

#include <troupe/error.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

#include "actors/apps/discovery/cache/saved_page.hpp"

namespace troupe::cache {

/// Returns the current time of this machine's clocks and the id of its last boot.
[[nodiscard]] page_stamp stamp_now();

/// Returns a source that reads a file of `save_answers` page by page. Each call blocks while the
/// disk is read. If `may_be_missing` is true, it is no error if the file does not exist yet.
[[nodiscard]] warm_source warm_from_file(std::string path, bool may_be_missing);

/// Decodes the pages of a running node, one after another.
class page_sequence {
 public:
  /// `node` names it in errors.
  explicit page_sequence(std::string node) : node_(std::move(node)) {}

  /// Where the page begins that must be read next.
  [[nodiscard]] std::uint64_t next_from() const noexcept { return from_; }
  /// The clocks of two machines are never compared. Instead, the whole duration of the request is added
  /// to the age of the entries: not more time can have passed since the node sent them.
  [[nodiscard]] warm_batch read(std::string_view page, duration request_time);

 private:
  std::string node_;
  std::uint64_t from_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t entries_ = 0;
};

/// Returns a source that reads the cache of a running node page by page. Each call blocks for at
/// most `timeout`. The duration of the request is added to the age of the entries.
[[nodiscard]] warm_source warm_from_node(std::string url, std::string token, duration timeout);

/// Returns the URL of the page of a node's cache that begins at `from`.
[[nodiscard]] std::string page_url(std::string node, std::uint64_t from);

struct saved_totals {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
};

/// Writes the pages of a cache to a file, from the first to the last. `fetch_page` returns the page
/// that begins at `from`. The file is replaced only when all pages are written; after an error, an
/// earlier file is unchanged.
[[nodiscard]] result<saved_totals> save_answers(
    const std::filesystem::path& file,
    const std::function<result<std::string>(std::uint64_t from)>& fetch_page);

}  // namespace troupe::cache
