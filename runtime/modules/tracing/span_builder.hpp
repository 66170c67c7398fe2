#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {

using shared_process = std::shared_ptr<const resource>;

/// Adds spans of OTLP to a `span_set`, one at a time, with the limits of `trace_span` for their attributes and events.
/// Equal processes, operations and details are kept once.
class span_builder {
 public:
  /// With `detailed`, all other traces keep only the attributes and events that name a callee or a failure.
  explicit span_builder(span_set& out, std::optional<trace_id> detailed = {})
      : out_(out), detailed_(detailed) {}

  /// Its program is never empty.
  [[nodiscard]] const shared_process& process_of(const otlp::Resource& from);

  /// A span that lacks an id or a time is an error.
  [[nodiscard]] error add(const otlp::Span& from, const shared_process& process);
  /// Takes the bytes of an `otlp::ResourceSpans`, or of an `otlp::Traces`, which Tempo has in that place.
  [[nodiscard]] error add_encoded(std::string_view bytes);

  /// For a span whose process was not known when it was added.
  void move_to(const shared_process& process, span& added);

 private:
  [[nodiscard]] error add_process(std::string_view bytes);
  [[nodiscard]] const operation& operation_of(const otlp::Span& from,
                                              const shared_process& process);
  [[nodiscard]] span span_of(const otlp::Span& from, const shared_process& process);
  [[nodiscard]] std::shared_ptr<const span_details> shared(span_details details);

  span_set& out_;
  const std::optional<trace_id> detailed_;
  std::string key_;  // It keeps its memory from one look-up to the next.
  std::unordered_map<std::string, shared_process> processes_;
  std::unordered_map<std::string, const operation*> operations_;
  std::map<std::pair<const operation*, const resource*>, const operation*> moved_;
  std::unordered_map<std::string, std::shared_ptr<const span_details>> details_;
};

}  // namespace troupe::tracing
