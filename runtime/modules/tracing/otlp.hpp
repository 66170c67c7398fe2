#pragma once

#include <troupe/result.hpp>

#include <array>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "actors/modules/tracing/trace_baseline.hpp"
#include "actors/modules/tracing/trace_store.hpp"
#include "messages/tracing/otlp.pb.h"

// Spans as messages of the OpenTelemetry Protocol, and those as its JSON.

namespace troupe::tracing {

/// Spans, with the operations of those that were read.
struct span_set {
  std::vector<span> spans = {};
  std::unique_ptr<std::deque<operation>> operations = std::make_unique<std::deque<operation>>();
  std::vector<std::string> missing_members = {};  // that have not responded
  std::vector<shared_trace> kept = {};            // further spans, of this node
  std::vector<cluster_event> events = {};
  // For a root cause; both may be null.
  std::shared_ptr<span_set> healthy = {};
  std::shared_ptr<const trace_baseline> remembered = {};
};

/// See messages/failure_text.hpp.
enum class failure_texts : std::uint8_t { omit, include };

[[nodiscard]] otlp::Traces to_otlp(std::span<const span> spans,
                                   failure_texts texts = failure_texts::omit);

[[nodiscard]] std::string to_json(const otlp::Traces& traces);

// A span in a message needs ten times its own memory. So the following make messages of a few hundred spans at a time,
// each of which names its processes again.

void for_each_batch(const span_set& spans, const std::function<void(const otlp::Traces&)>& visit);
[[nodiscard]] std::string to_json(const span_set& spans);

/// An `otlp::Traces` between members, as its bytes.
struct encoded_traces {
  std::string bytes = {};

  // NOLINTBEGIN(readability-identifier-naming): the functions of a `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const { return bytes; }
  bool ParseFromString(const std::string& received) {
    bytes = received;
    return true;
  }
  [[nodiscard]] static std::string GetTypeName() { return otlp::Traces().GetTypeName(); }
  // NOLINTEND(readability-identifier-naming)
};

/// The first traces that fit into both limits.
[[nodiscard]] encoded_traces encode_traces(const std::vector<shared_trace>& traces,
                                           std::size_t max_spans, std::size_t max_bytes,
                                           failure_texts texts = failure_texts::omit);
/// Adds the spans to `out`, as a `span_builder` does.
[[nodiscard]] error read_otlp(const encoded_traces& traces, span_set& out);

inline constexpr std::size_t max_read_spans = 16'000'000;

/// 16 to 32 hexadecimal digits, or a whole `traceparent`.
[[nodiscard]] result<trace_id> parse_trace_id(std::string_view text);

/// The attributes for what the semantic conventions have no name for.
namespace own_key {
inline constexpr std::string_view service = "troupe.service";
inline constexpr std::string_view version = "troupe.version";
inline constexpr std::string_view role = "troupe.role";
inline constexpr std::string_view peer = "troupe.peer";
inline constexpr std::string_view queued = "troupe.queue.time_ns";
inline constexpr std::string_view attempt = "troupe.attempt";
inline constexpr std::string_view hedge = "troupe.hedge";
inline constexpr std::string_view replied = "troupe.replied";
inline constexpr std::string_view cancelled = "troupe.cancelled";
inline constexpr std::string_view cache_hit = "troupe.cache.hit";
}  // namespace own_key

inline constexpr std::array<std::string_view, 4> role_names{"other", "call", "attempt", "hop"};
inline constexpr std::uint32_t status_error = 2;
inline constexpr std::uint32_t flag_random = 2;
inline constexpr std::uint32_t flag_remote_parent = 0x200;

}  // namespace troupe::tracing
