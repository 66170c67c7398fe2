#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "actors/apps/discovery/cache/result_codec.hpp"
#include "messages/discovery/warming.hpp"

namespace troupe::cache {

/// When a page was written, on two clocks. Until the machine is restarted, the monotonic clock
/// gives the age of the page, whatever happens to the wall clock. After a restart only the wall
/// clock can.
struct page_stamp {
  content_hash boot;     // identifies the machine's run since its last start; empty if not known
  duration monotonic{};  // since that start
  duration unix_time{};  // wall clock, since 1970
};

/// Time from `then` to `now`. `nullopt` if `then` is in the future, because the wall clock was set
/// back.
[[nodiscard]] std::optional<duration> elapsed_since(const page_stamp& then,
                                                    const page_stamp& now) noexcept;

inline constexpr std::uint64_t page_limit_bytes = 4ULL << 20U;
inline constexpr std::size_t page_header_bytes = 64;

/// Header of a page.
struct page_header {
  std::uint32_t body_bytes = 0;  // size of the entries that follow the header
  std::uint32_t entries = 0;
  std::uint64_t next = 0;  // where the next page of this cache begins; 0: this is the last page
  page_stamp written;
};

/// Serializes some entries of a cache as one page. A file of saved answers is a sequence of pages.
///
///   "TRPC" | u32 format | u32 body bytes | u32 entries | u64 next | stamp | u64 XXH3-64 of these
///   then for each entry: u32 bytes | the result as `encode` writes it, with its age in `held_for`
class page_writer {
 public:
  /// `limit` bounds the size of the entries, in bytes.
  explicit page_writer(std::uint64_t limit = page_limit_bytes) : limit_(limit) {}

  /// Returns false, and adds nothing, if the page is full. Leaves out an entry that is too large
  /// for any page, and returns true.
  [[nodiscard]] bool add(const cached_entry& entry);
  [[nodiscard]] std::uint32_t entries() const noexcept { return entries_; }
  [[nodiscard]] std::string finish(std::uint64_t next, const page_stamp& now) const;

 private:
  std::uint64_t limit_;
  std::string body_;
  std::uint32_t entries_ = 0;
};

/// Decodes the header, which is the first `page_header_bytes` of a page.
[[nodiscard]] std::variant<page_header, decode_error> read_page_header(std::string_view bytes);

/// Where a page comes from, for error messages.
struct page_location {
  std::string name;               // of the file or node
  std::uint64_t offset = 0;       // of the page, in bytes
  std::uint64_t first_entry = 0;  // number of its first entry, from 0
};

/// Decodes the entries of a page and adds `elapsed`, the time since the page was written, to their
/// ages. `nullopt` means that this time is unknown; all entries are then rejected as expired.
/// Entries that cannot be read are counted, and the first one is described in the batch's error.
[[nodiscard]] warm_batch read_page_body(const page_header& header, std::string_view entries,
                                        std::optional<duration> elapsed,
                                        const page_location& location);

}  // namespace troupe::cache
