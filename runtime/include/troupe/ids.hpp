#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace troupe {

/// The only clock of the runtime, which is monotonic. Only actors and `main` read it. All other
/// code gets the time as an argument.
using time_point = std::chrono::steady_clock::time_point;
using duration = std::chrono::nanoseconds;

/// Converts a duration for logs and reports.
[[nodiscard]] constexpr double in_milliseconds(duration time) noexcept {
  return std::chrono::duration<double, std::milli>(time).count();
}

/// A number with a type of its own, so that ids of different kinds cannot be mixed up. 0 means
/// "none".
template <class Tag>
struct strong_id {
  std::uint64_t value = 0;

  [[nodiscard]] explicit operator bool() const noexcept { return value != 0; }
  friend auto operator<=>(const strong_id&, const strong_id&) = default;
};

/// Identifies one client request, also across retries and nodes.
using request_id = strong_id<struct request_id_tag>;

/// Identifies a client for rate limits: a hash of its name or address. 0 means the process itself.
using client_id = strong_id<struct client_id_tag>;

/// Counts the incarnations of one supervised child, from 1 for its first start. 0 means "not
/// running".
using incarnation_id = strong_id<struct incarnation_tag>;

/// Where a request is within its trace, and what a sampler has decided. See docs/guides/tracing.md.
struct trace_position {
  /// Who has begun the span: this node, a member of its cluster, or another system.
  enum class source : std::uint8_t { node, member, foreign };

  std::uint64_t span = 0;  // the parent of what follows; 0 means "none"
  float probability = 1;   // with which a trace like this one is sampled
  source origin = source::node;
  bool is_decided = false;
  bool is_sampled = false;
  bool awaits_end = false;  // It is also kept if it fails or is slow.
  bool is_random = false;   // The flag of Trace Context Level 2 that the trace came with.

  [[nodiscard]] constexpr bool is_recorded() const noexcept { return is_sampled || awaits_end; }
  /// For work that belongs to no trace.
  [[nodiscard]] static constexpr trace_position untraced() noexcept { return {.is_decided = true}; }
};

/// 128-bit trace id of W3C Trace Context, section 3.2.2.3. All zero means "none". The position travels
/// with it, so that whoever passes the id on continues the trace. It is no part of the id's value.
struct trace_id {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  trace_position position = {};

  friend constexpr bool operator==(const trace_id& a, const trace_id& b) noexcept {
    return a.high == b.high && a.low == b.low;
  }
  friend constexpr std::strong_ordering operator<=>(const trace_id& a, const trace_id& b) noexcept {
    return a.high != b.high ? a.high <=> b.high : a.low <=> b.low;
  }
  /// For `auto [high, low] = id`.
  template <std::size_t Index>
  [[nodiscard]] constexpr std::uint64_t& get() noexcept {
    return Index == 0 ? high : low;
  }
  template <std::size_t Index>
  [[nodiscard]] constexpr const std::uint64_t& get() const noexcept {
    return Index == 0 ? high : low;
  }
};

/// Returns 32 lower-case hexadecimal digits, as in a `traceparent` header.
[[nodiscard]] std::string to_string(const trace_id& id);

/// 128-bit hash of some content (XXH3-128 of its bytes). Equal content has the same hash on every
/// machine.
struct content_hash {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  friend auto operator<=>(const content_hash&, const content_hash&) = default;
};

/// Returns 32 lower-case hexadecimal digits.
[[nodiscard]] std::string to_string(const content_hash& hash);

}  // namespace troupe

template <>
struct std::tuple_size<troupe::trace_id> : std::integral_constant<std::size_t, 2> {};
template <std::size_t Index>
struct std::tuple_element<Index, troupe::trace_id> : std::type_identity<std::uint64_t> {};

template <class Tag>
struct std::hash<troupe::strong_id<Tag>> {
  std::size_t operator()(const troupe::strong_id<Tag>& id) const noexcept {
    return std::hash<std::uint64_t>{}(id.value);
  }
};

template <>
struct std::hash<troupe::content_hash> {
  std::size_t operator()(const troupe::content_hash& content) const noexcept {
    return static_cast<std::size_t>(content.low);
  }
};
