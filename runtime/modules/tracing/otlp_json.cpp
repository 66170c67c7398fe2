// The JSON of OTLP differs from that of Protobuf: ids are hexadecimal, and enumerations are numbers.

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <cmath>

#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

using json = nlohmann::json;
using attribute_field = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

json json_of(const otlp::AnyValue& any) {
  switch (any.value_case()) {
    case otlp::AnyValue::kBoolValue: return {{"boolValue", any.bool_value()}};
    case otlp::AnyValue::kIntValue: return {{"intValue", std::to_string(any.int_value())}};
    case otlp::AnyValue::kDoubleValue: break;
    default: return {{"stringValue", any.string_value()}};
  }
  const double value = any.double_value();
  if (std::isfinite(value)) return {{"doubleValue", value}};
  const char* const infinity = value > 0 ? "Infinity" : "-Infinity";
  return {{"doubleValue", std::isnan(value) ? "NaN" : infinity}};
}

json json_of(const attribute_field& attributes) {
  json out = json::array();
  for (const otlp::KeyValue& each : attributes)
    out.push_back({{"key", each.key()}, {"value", json_of(each.value())}});
  return out;
}

json json_of(const otlp::Span& from) {
  json out{{"traceId", to_hex(from.trace_id())},
           {"spanId", to_hex(from.span_id())},
           {"traceState", from.trace_state()},
           {"flags", from.flags()},
           {"name", from.name()},
           {"kind", from.kind()},
           {"startTimeUnixNano", std::to_string(from.start_time_unix_nano())},
           {"endTimeUnixNano", std::to_string(from.end_time_unix_nano())},
           {"attributes", json_of(from.attributes())}};
  if (!from.parent_span_id().empty()) out["parentSpanId"] = to_hex(from.parent_span_id());
  if (from.has_status()) out["status"]["code"] = from.status().code();
  if (from.dropped_attributes_count() > 0)
    out["droppedAttributesCount"] = from.dropped_attributes_count();
  if (from.dropped_events_count() > 0) out["droppedEventsCount"] = from.dropped_events_count();
  for (const otlp::Event& event : from.events()) {
    out["events"].push_back({{"timeUnixNano", std::to_string(event.time_unix_nano())},
                             {"name", event.name()},
                             {"attributes", json_of(event.attributes())}});
  }
  return out;
}

std::string dumped(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

// Each span is written by itself, since a whole document would need ten times the memory of its text.
std::string text_of_processes(const otlp::Traces& traces) {
  const auto text_of_scope = [](const otlp::ScopeSpans& scope) {
    return concat(
        {R"({"scope":)",
         dumped({{"name", scope.scope().name()}, {"version", scope.scope().version()}}),
         R"(,"spans":[)",
         join(scope.spans(), ",", [](const otlp::Span& each) { return dumped(json_of(each)); }),
         "]}"});
  };
  const auto text_of_process = [&](const otlp::ResourceSpans& process) {
    return concat({R"({"resource":{"attributes":)",
                   dumped(json_of(process.resource().attributes())), R"(},"scopeSpans":[)",
                   join(process.scope_spans(), ",", text_of_scope), "]}"});
  };
  return join(traces.resource_spans(), ",", text_of_process);
}

constexpr std::string_view document_start = R"({"resourceSpans":[)";

}  // namespace

std::string to_json(const otlp::Traces& traces) {
  return concat({document_start, text_of_processes(traces), "]}\n"});
}

// A text that grows by itself is there twice while it moves. Pages that are only reserved need no memory.
std::string to_json(const span_set& spans) {
  constexpr std::size_t reserved_bytes_of_span = 1024;
  std::size_t count = spans.spans.size();
  for (const shared_trace& trace : spans.kept) count += trace.spans->size();
  std::string text(document_start);
  text.reserve(count * reserved_bytes_of_span);
  for_each_batch(spans, [&](const otlp::Traces& batch) {
    text.append(text.size() > document_start.size() ? "," : "").append(text_of_processes(batch));
  });
  text += "]}\n";
  return text;
}

// Zipkin has ids of 16 digits, and Jaeger and Tempo leave out zeros at the front.
result<trace_id> parse_trace_id(std::string_view text) {
  constexpr std::size_t half = 16;
  const std::string_view id =
      text.size() > 2 * half + 3 && text[2] == '-' ? text.substr(3, 2 * half) : text;
  if (id.size() >= half && id.size() <= 2 * half) {
    const std::size_t split = id.size() - half;
    const auto high = parse_number<std::uint64_t>(split == 0 ? "0" : id.substr(0, split), 16);
    const auto low = parse_number<std::uint64_t>(id.substr(split), 16);
    if (high && low && (*high != 0 || *low != 0)) return trace_id{*high, *low};
  }
  return error{
      errc::bad_input,
      "the id of a trace has 16 to 32 hexadecimal digits, as in `trace list` and in traceparent"};
}

}  // namespace troupe::tracing
