#pragma once

#include <troupe/span_feed.hpp>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// A span that has ended, as the runtime records it and as the analysis reads it. What many spans have in
// common stands once, in their `operation`.

namespace troupe::tracing {

using troupe::kept_trace;
using troupe::parent_place;
using troupe::sampler_kind;
using troupe::sampling_rules;
using troupe::span_details;
using troupe::span_event;
using troupe::span_kind;
using troupe::span_role;

using attribute = span_attribute;
using attribute_list = std::vector<attribute>;

/// The process that has recorded a span.
struct resource {
  std::string program = {};
  std::string node = {};
  std::string version = {};
  attribute_list attributes = {};  // all others
};

struct operation {
  std::string name;
  span_kind kind = span_kind::internal;
  span_role role = span_role::other;
  std::string service =
      {};  // that does the work; empty for that of the parent, or else the program
  std::string version = {};  // of the service
  std::string peer = {};     // the node that a hop goes to
  attribute_list attributes = {};
  // The histogram that measures it, and a label of its series.
  std::string histogram = {};
  std::pair<std::string, std::string> label = {};
  std::shared_ptr<const resource> process = {};  // never null in a span
};

inline constexpr std::string_view crash_event = "exception";
inline constexpr std::string_view rejection_event = "troupe.rejected";
inline constexpr std::string_view breaker_event = "troupe.breaker_open";

struct span {
  trace_id trace;  // Its position is the span itself.
  std::uint64_t parent = 0;
  duration start{0};  // by the node's clock until it is collected, and then since 1970
  duration end{0};
  duration queued{0};
  const operation* source = nullptr;  // It belongs to a tracer, collector or `span_set`.
  errc code = errc::none;
  parent_place parent_at = parent_place::node;
  std::uint8_t attempt = 0;  // counts from 1
  bool is_hedge = false;
  bool has_reply = false;    // of a hop
  std::uint16_t status = 0;  // of HTTP
  std::shared_ptr<const span_details> details = {};

  [[nodiscard]] std::uint64_t id() const noexcept { return trace.position.span; }
  [[nodiscard]] duration elapsed() const noexcept { return end - start; }
  [[nodiscard]] bool has_failed() const noexcept {
    return code != errc::none && code != errc::cancelled;
  }
  [[nodiscard]] const std::string& name() const noexcept {
    return details && !details->name.empty() ? details->name : source->name;
  }
  [[nodiscard]] std::string_view error_type() const noexcept {
    return details && !details->error.empty() ? details->error : to_string(code);
  }
  [[nodiscard]] bool has_event(std::string_view event_name) const noexcept;
  /// An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const noexcept;
};

/// A quick success of an entity, in a trace that is kept only if it fails or is slow. Its spans are made when that is known.
struct brief_call {
  /// That of the call, and that of its attempt.
  [[nodiscard]] std::array<span, 2> spans() const noexcept {
    span of_call{.trace = trace, .parent = parent, .start = time, .end = time, .source = call};
    of_call.trace.position.span ^= 2U;
    return {of_call, span{.trace = trace,
                          .parent = of_call.id(),
                          .start = time,
                          .end = time,
                          .source = attempt,
                          .attempt = 1}};
  }

  trace_id trace;  // Its position is the attempt, whose id is odd.
  std::uint64_t parent = 0;
  duration time{0};
  const operation* call = nullptr;
  const operation* attempt = nullptr;
};

/// The last 56 bits of the id as a number above 0 and up to 1. A trace is sampled if this is at most the
/// probability, so all nodes agree (OpenTelemetry, "TraceState: Probability Sampling").
[[nodiscard]] constexpr double randomness_of(const trace_id& id) noexcept {
  constexpr std::uint64_t range = std::uint64_t{1} << 56U;
  return static_cast<double>(range - id.low % range) / static_cast<double>(range);
}

/// Returns valid UTF-8 without control characters, of at most `trace_span::max_text_bytes`.
[[nodiscard]] std::string span_text(std::string_view raw);

}  // namespace troupe::tracing
