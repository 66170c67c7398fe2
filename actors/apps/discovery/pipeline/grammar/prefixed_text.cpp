#include "actors/apps/discovery/pipeline/grammar/prefixed_text.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

// The limits in this file are chosen by hand; no measurement is recorded.
constexpr std::uint32_t min_run_bytes = 4;

/// Counts of what stands before runs of text.
struct prefix_counts {
  std::size_t runs = 0;
  std::size_t one_byte = 0;           // the byte before is the run's length
  std::size_t two_bytes = 0;          // a zero, then the length
  std::size_t four_bytes = 0;         // three zeros, then the length
  std::size_t little_two_bytes = 0;   // the length, then a zero
  std::size_t little_four_bytes = 0;  // the length, then three zeros
};

/// Returns whether `bytes[length_offset]` is the length of a string that starts at `begin`. The run
/// of text may be longer than the string, because the length of the next string may be printable.
bool is_length(bytes_view bytes, std::size_t length_offset, std::size_t begin,
               std::size_t run_bytes) {
  return bytes[length_offset] >= min_run_bytes && bytes[length_offset] <= run_bytes &&
         begin + bytes[length_offset] <= bytes.size() &&
         (bytes[length_offset] == run_bytes || bytes[begin + bytes[length_offset]] < 0x7f);
}

bool has_zeros_before(bytes_view bytes, std::size_t end, std::size_t count) {
  return end >= count && are_zeros(bytes.subspan(end - count, count));
}

void count_run(bytes_view bytes, std::size_t begin, std::size_t run_bytes, prefix_counts& counts) {
  ++counts.runs;
  if (begin >= 1 && bytes[begin - 1] == run_bytes) {
    ++counts.one_byte;
    counts.two_bytes += has_zeros_before(bytes, begin - 1, 1) ? 1U : 0U;
    counts.four_bytes += has_zeros_before(bytes, begin - 1, 3) ? 1U : 0U;
  }
  if (begin >= 2 && has_zeros_before(bytes, begin, 1) &&
      is_length(bytes, begin - 2, begin, run_bytes)) {
    ++counts.little_two_bytes;
  }
  if (begin >= 4 && has_zeros_before(bytes, begin, 3) &&
      is_length(bytes, begin - 4, begin, run_bytes)) {
    ++counts.little_four_bytes;
  }
}

void count_runs(bytes_view bytes, prefix_counts& counts) {
  for (std::size_t offset = 0; offset + min_run_bytes <= bytes.size();) {
    // Any long enough run that begins between `offset` and this byte contains this byte.
    const auto last_of_window = offset + min_run_bytes - 1;
    if (!is_text_byte(bytes[last_of_window])) {
      offset = last_of_window + 1;
      continue;
    }
    auto begin = last_of_window;
    auto end = last_of_window;
    while (begin > offset && is_text_byte(bytes[begin - 1])) --begin;
    while (end < bytes.size() && is_text_byte(bytes[end])) ++end;
    // If the length is printable, it looks like the first byte of the run.
    if (end - begin > min_run_bytes && bytes[begin] == end - begin - 1) ++begin;
    if (end - begin >= min_run_bytes) count_run(bytes, begin, end - begin, counts);
    offset = end + 1;
  }
}

}  // namespace

std::optional<text_prefix> learn_text_prefix(std::span<const scope> scopes) {
  constexpr std::size_t max_scopes = 256;
  constexpr std::size_t min_prefixed_runs = 8;
  prefix_counts counts;
  for (const auto& scope : subsample(scopes, max_scopes)) count_runs(scope.bytes, counts);
  const auto best = std::max({counts.one_byte, counts.little_two_bytes, counts.little_four_bytes});
  if (best < min_prefixed_runs || best * 10 < counts.runs) return std::nullopt;
  if (counts.little_four_bytes == best) return text_prefix{4, byte_order::little};
  if (counts.little_two_bytes == best) return text_prefix{2, byte_order::little};
  // If nearly every length byte has zeros before it, these belong to the length.
  if (counts.four_bytes * 10 >= counts.one_byte * 9) return text_prefix{4, byte_order::big};
  if (counts.two_bytes * 10 >= counts.one_byte * 9) return text_prefix{2, byte_order::big};
  return text_prefix{1, byte_order::big};
}

std::optional<std::uint32_t> prefixed_text_size(const scope& scope, const text_prefix& prefix,
                                                std::uint32_t offset) {
  if (offset + prefix.width > scope.size()) return std::nullopt;
  const auto size = parser::read_number(scope.bytes.subspan(offset, prefix.width), prefix.order);
  if (size > scope.size() - offset - prefix.width) return std::nullopt;
  const auto text = scope.bytes.subspan(offset + prefix.width, static_cast<std::size_t>(size));
  if (!std::ranges::all_of(text, is_text_byte)) return std::nullopt;
  return static_cast<std::uint32_t>(size);
}

std::optional<std::uint32_t> find_prefixed_text(std::span<const scope> scopes,
                                                const text_prefix& prefix,
                                                std::uint32_t last_offset) {
  if (scopes.size() < 2) return std::nullopt;
  const auto subset = subsample(scopes, 256);
  const auto end = std::min(last_offset + 1, min_size(subset));
  for (std::uint32_t offset = 0; offset < end; ++offset) {
    std::size_t failed = 0;
    std::size_t filled = 0;
    std::uint32_t max_text_size = 0;
    for (const auto& scope : subset) {
      const auto size = prefixed_text_size(scope, prefix, offset);
      if (!size && ++failed * 50 > subset.size()) break;
      if (!size || *size == 0) continue;
      ++filled;
      max_text_size = std::max(max_text_size, *size);
    }
    if (failed * 50 <= subset.size() && filled * 2 >= subset.size() && max_text_size >= 3)
      return offset;
  }
  return std::nullopt;
}

std::optional<std::uint32_t> find_terminated_text(std::span<const scope> scopes) {
  if (distinct_sizes(scopes) < 2) return std::nullopt;
  for (std::uint32_t offset = 0, end = std::min(min_size(scopes), 128U); offset < end; ++offset) {
    std::size_t max_text_size = 0;
    std::size_t characters = 0;
    std::size_t padded = 0;
    const auto is_terminated = [&](const scope& scope) {
      const auto rest = as_text(scope.bytes.subspan(offset));
      const auto size =
          static_cast<std::size_t>(std::ranges::find_if_not(rest, is_text_byte) - rest.begin());
      max_text_size = std::max(max_text_size, size);
      characters += size;
      padded += rest.substr(size).starts_with(std::string_view("\0\0", 2)) ? 1U : 0U;
      return rest.substr(size).starts_with('\0');
    };
    if (!std::ranges::all_of(scopes, is_terminated)) continue;
    const bool sizes_vary = characters < max_text_size * scopes.size();
    if (sizes_vary && characters >= min_run_bytes * scopes.size() && 2 * padded < scopes.size())
      return offset;
  }
  return std::nullopt;
}

}  // namespace troupe::grammar
