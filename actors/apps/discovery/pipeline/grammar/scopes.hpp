#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::grammar {

using bytes_view = std::span<const std::uint8_t>;

/// One of the messages that a format is learnt from. The bytes belong to the traffic group.
struct sample {
  static constexpr std::uint32_t no_request = 0xffffffffU;

  bytes_view bytes;
  direction dir = direction::client_to_server;
  std::uint32_t flow = 0;
  duration since_start{0};
  std::uint32_t request = no_request;  // the sample that this one may answer, see `link_requests`
  std::uint32_t client = 0;            // IPv4 addresses of the flow's endpoints, 0 if unknown
  std::uint32_t server = 0;
  std::uint32_t message = 0;  // index in the traffic group
};

using sample_list = std::vector<sample>;

[[nodiscard]] inline double seconds_of(const sample& sample) {
  return std::chrono::duration<double>(sample.since_start).count();
}

/// Sets `request` of every sample to the last sample before it in the other direction of its flow.
void link_requests(sample_list& samples);

/// A range of bytes of one sample in which a body is read. Offsets inside a scope count from its
/// begin, so that columns line up behind parts of varying size.
struct scope {
  std::uint32_t sample_index = 0;  // index into the samples
  std::uint32_t begin = 0;
  std::uint32_t end = 0;
  bytes_view bytes;  // of the scope

  [[nodiscard]] std::uint32_t size() const noexcept { return end - begin; }
};

using scope_list = std::vector<scope>;

[[nodiscard]] inline scope message_scope(const sample_list& samples, std::uint32_t index) {
  const auto bytes = samples[index].bytes;
  return {.sample_index = index,
          .begin = 0,
          .end = static_cast<std::uint32_t>(bytes.size()),
          .bytes = bytes};
}

/// Returns `outer` without its first `count` bytes.
[[nodiscard]] inline scope drop_front(const scope& outer, std::uint32_t count) {
  return {.sample_index = outer.sample_index,
          .begin = outer.begin + count,
          .end = outer.end,
          .bytes = outer.bytes.subspan(count)};
}

/// Returns the `size` bytes of `outer` from `offset` on.
[[nodiscard]] inline scope subscope(const scope& outer, std::uint32_t offset, std::uint32_t size) {
  return {.sample_index = outer.sample_index,
          .begin = outer.begin + offset,
          .end = outer.begin + offset + size,
          .bytes = outer.bytes.subspan(offset, size)};
}

[[nodiscard]] scope_list message_scopes(const sample_list& samples);

/// Returns the first of each set of scopes with the same bytes.
[[nodiscard]] scope_list without_duplicates(std::span<const scope> scopes);

/// Whether all scopes begin at the same offset of their messages.
[[nodiscard]] bool are_aligned(std::span<const scope> scopes);

/// Returns "3 of 4".
[[nodiscard]] std::string ratio_text(std::size_t part, std::size_t all);

[[nodiscard]] std::uint32_t min_size(std::span<const scope> scopes);
[[nodiscard]] std::uint32_t max_size(std::span<const scope> scopes);
[[nodiscard]] std::uint32_t distinct_sizes(std::span<const scope> scopes);

/// Returns the number of scopes with different bytes, counted up to `limit`.
[[nodiscard]] std::uint32_t distinct_contents(std::span<const scope> scopes, std::uint32_t limit);

/// Returns at most `max_count` scopes, evenly spread. Use it for what single scopes show.
[[nodiscard]] scope_list subsample(std::span<const scope> scopes, std::size_t max_count);

/// Returns at most `max_count` scopes in up to 16 runs of neighbours, from the first scope to the
/// last. Use it for what shows from one scope to the next, such as counters and answers.
[[nodiscard]] scope_list subsample_runs(std::span<const scope> scopes, std::size_t max_count);

}  // namespace troupe::grammar
