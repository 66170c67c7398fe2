#include "actors/apps/discovery/cache/saved_page.hpp"

#include <xxhash.h>

#include <algorithm>
#include <concepts>
#include <utility>

#include "actors/apps/discovery/cache/result_cache.hpp"

namespace troupe::cache {

namespace {

constexpr std::string_view page_magic = "TRPC";
constexpr std::uint32_t page_format = 1;
constexpr std::size_t checked_bytes = page_header_bytes - sizeof(std::uint64_t);

template <std::integral T>
void put(std::string& out, T value) {
  auto bits = static_cast<std::uint64_t>(value);
  for (std::size_t i = 0; i < sizeof(T); ++i, bits >>= 8U) {
    out.push_back(static_cast<char>(bits & 0xffU));
  }
}

/// `from` must have at least sizeof(T) bytes.
template <std::integral T>
T take(std::string_view& from) {
  std::uint64_t bits = 0;
  for (std::size_t i = sizeof(T); i-- > 0;) bits = bits << 8U | static_cast<std::uint8_t>(from[i]);
  from.remove_prefix(sizeof(T));
  return static_cast<T>(bits);
}

std::string_view text_of(decode_error reason) {
  switch (reason) {
    case decode_error::foreign_format: return "is not of this version of the format";
    case decode_error::damaged: return "is damaged";
    case decode_error::another_key:
    case decode_error::another_model: break;
  }
  return "is something else";
}

/// Makes an error like "file: entry 3 at offset 4711 is damaged".
error problem_at(const page_location& location, std::uint64_t entry, std::uint64_t offset,
                 std::string_view problem) {
  std::string text = location.name;
  text.append(": entry ").append(std::to_string(location.first_entry + entry));
  text.append(" at offset ").append(std::to_string(location.offset + page_header_bytes + offset));
  return {errc::bad_input, text.append(" ").append(problem)};
}

}  // namespace

std::optional<duration> elapsed_since(const page_stamp& then, const page_stamp& now) noexcept {
  const bool same_run = then.boot == now.boot && then.boot != content_hash{};
  const auto from = same_run ? then.monotonic : then.unix_time;
  const auto to = same_run ? now.monotonic : now.unix_time;
  if (from < duration{0} || from > to) return std::nullopt;
  return to - from;
}

bool page_writer::add(const cached_entry& entry) {
  const auto bytes = encode(*entry.result, {entry.key, entry.model_version, entry.age});
  const auto needed = bytes.size() + sizeof(std::uint32_t);
  if (needed > limit_) return true;
  if (body_.size() + needed > limit_) return false;
  put(body_, static_cast<std::uint32_t>(bytes.size()));
  body_ += bytes;
  ++entries_;
  return true;
}

std::string page_writer::finish(std::uint64_t next, const page_stamp& now) const {
  std::string out(page_magic);
  put(out, page_format);
  put(out, static_cast<std::uint32_t>(body_.size()));
  put(out, entries_);
  put(out, next);
  put(out, now.boot.high);
  put(out, now.boot.low);
  put(out, now.monotonic.count());
  put(out, now.unix_time.count());
  put(out, XXH3_64bits(out.data(), out.size()));
  return out + body_;
}

std::variant<page_header, decode_error> read_page_header(std::string_view bytes) {
  if (!bytes.starts_with(page_magic)) return decode_error::foreign_format;
  if (bytes.size() < page_header_bytes) return decode_error::damaged;
  const auto sum = XXH3_64bits(bytes.data(), checked_bytes);
  bytes.remove_prefix(page_magic.size());
  if (take<std::uint32_t>(bytes) != page_format) return decode_error::foreign_format;
  page_header out;
  out.body_bytes = take<std::uint32_t>(bytes);
  out.entries = take<std::uint32_t>(bytes);
  out.next = take<std::uint64_t>(bytes);
  out.written.boot.high = take<std::uint64_t>(bytes);
  out.written.boot.low = take<std::uint64_t>(bytes);
  out.written.monotonic = duration{take<duration::rep>(bytes)};
  out.written.unix_time = duration{take<duration::rep>(bytes)};
  if (take<std::uint64_t>(bytes) != sum) return decode_error::damaged;
  if (out.body_bytes > page_limit_bytes) return decode_error::damaged;
  return out;
}

warm_batch read_page_body(const page_header& header, std::string_view entries,
                          std::optional<duration> elapsed, const page_location& location) {
  warm_batch out;
  out.bytes = page_header_bytes + entries.size();
  out.last = header.next == 0;
  const auto reject = [&](warm_outcome outcome, std::uint64_t count, error error) {
    out.rejected.add(outcome, count);
    if (!out.first_error) out.first_error = std::move(error);
  };
  auto rest = entries;
  for (std::uint32_t i = 0; i < header.entries; ++i) {
    const auto offset = entries.size() - rest.size();
    const auto size = rest.size() < sizeof(std::uint32_t) ? 0 : take<std::uint32_t>(rest);
    if (size == 0 || size > rest.size()) {  // the start of the next entry is unknown
      reject(warm_outcome::damaged, header.entries - i,
             problem_at(location, i, offset, "breaks off"));
      return out;
    }
    auto decoded = decode_any(rest.substr(0, size));
    rest.remove_prefix(size);
    if (const auto* reason = std::get_if<decode_error>(&decoded)) {
      reject(*reason == decode_error::foreign_format ? warm_outcome::foreign_format
                                                     : warm_outcome::damaged,
             1, problem_at(location, i, offset, text_of(*reason)));
      continue;
    }
    auto& [result, entry_header] = std::get<stored_result>(decoded);
    if (!elapsed || entry_header.held_for < duration{0}) {
      reject(warm_outcome::expired, 1,
             problem_at(location, i, offset,
                        "is of a time that this machine's clock has not reached"));
      continue;
    }
    // Neither time is bounded, so the sum saturates instead of overflowing. An entry that old is
    // expired in any case.
    const auto age =
        entry_header.held_for + std::min(*elapsed, duration::max() - entry_header.held_for);
    const auto weight = weight_of(*result);
    out.entries.push_back({.key = entry_header.key,
                           .result = std::move(result),
                           .model_version = entry_header.model_version,
                           .age = age,
                           .bytes = weight});
  }
  if (!rest.empty() && !out.first_error) {
    out.first_error =
        problem_at(location, header.entries, entries.size() - rest.size(), "is one too many");
  }
  return out;
}

}  // namespace troupe::cache
