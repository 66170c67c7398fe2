// The JSON of OTLP differs from that of Protobuf: ids are hexadecimal, and enumerations are numbers.

#include <openssl/evp.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>

#include <cmath>

#include "messages/parse_json.hpp"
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

// The functions that read throw json::exception or std::invalid_argument.

/// Null if the object has none of these members.
const json& member_of(const json& object, std::initializer_list<const char*> names) {
  static const json missing;
  if (!object.is_object() && !object.is_null())
    throw std::invalid_argument(concat({"expected an object with ", *names.begin()}));
  for (const char* name : names) {
    if (object.contains(name)) return object[name];
  }
  return missing;
}

const json& list_in(const json& object, std::initializer_list<const char*> names) {
  const json& found = member_of(object, names);
  if (found.is_array() || found.is_null()) return found;
  throw std::invalid_argument(concat({*names.begin(), " must be an array"}));
}

std::string text_in(const json& object, std::initializer_list<const char*> names) {
  const json& found = member_of(object, names);
  return found.is_null() ? "" : found.get<std::string>();
}

template <class Number>
Number number_of(const json& value) {
  if (value.is_null()) return 0;
  const std::string text = value.is_string() ? value.get<std::string>() : dumped(value);
  if (const auto number = parse_number<Number>(text)) return *number;
  throw std::invalid_argument(
      concat({"'", span_text(text), "' is not the number that is expected there"}));
}

// Programs that have read a time into a double write it with an exponent.
std::uint64_t time_in(const json& object, std::initializer_list<const char*> names) {
  const json& found = member_of(object, names);
  const bool is_double = found.is_number_float() && found >= 0 && found < 1e19;
  return is_double ? static_cast<std::uint64_t>(found.get<double>())
                   : number_of<std::uint64_t>(found);
}

std::uint32_t enumeration_of(const json& value, std::initializer_list<std::string_view> endings) {
  std::uint32_t number = 0;
  for (const std::string_view ending : endings) {
    if (value.is_string() && value.get_ref<const std::string&>().ends_with(ending)) return number;
    ++number;
  }
  return number_of<std::uint32_t>(value);
}

/// A text that is no id gives bytes of another size, which `read_otlp` rejects.
std::string id_in(const json& object, std::initializer_list<const char*> names, std::size_t size) {
  const std::string text = text_in(object, names);
  std::size_t offset = 0;
  if (text.size() == 2 * size) return from_hex(text, offset).value_or(text);
  std::vector<std::uint8_t> bytes(2 * size);
  const bool is_base64 =
      text.size() == (size + 2) / 3 * 4 && text.ends_with('=') &&
      EVP_DecodeBlock(bytes.data(), as_bytes(text).data(), static_cast<int>(text.size())) > 0;
  if (is_base64) return std::string(as_text(bytes).substr(0, size));
  return text.empty() ? "" : "?";
}

void read_attributes(const json& owner, attribute_field* out) {
  for (const json& each : list_in(owner, {"attributes"})) {
    otlp::KeyValue& added = *out->Add();
    added.set_key(text_in(each, {"key"}));
    const json& value = member_of(each, {"value"});
    otlp::AnyValue& any = *added.mutable_value();
    if (const json& text = member_of(value, {"stringValue", "string_value"}); !text.is_null()) {
      any.set_string_value(text.get<std::string>());
    } else if (const json& flag = member_of(value, {"boolValue", "bool_value"}); !flag.is_null()) {
      any.set_bool_value(flag.get<bool>());
    } else if (const json& integer = member_of(value, {"intValue", "int_value"});
               !integer.is_null()) {
      any.set_int_value(number_of<std::int64_t>(integer));
    } else if (const json& number = member_of(value, {"doubleValue", "double_value"});
               !number.is_null()) {
      any.set_double_value(number_of<double>(number));
    } else {
      any.set_string_value(dumped(value));  // an array, a map or bytes
    }
  }
}

void read_span(const json& from, otlp::Span& out) {
  out.set_trace_id(id_in(from, {"traceId", "trace_id"}, 16));
  out.set_span_id(id_in(from, {"spanId", "span_id"}, 8));
  out.set_parent_span_id(id_in(from, {"parentSpanId", "parent_span_id"}, 8));
  out.set_trace_state(text_in(from, {"traceState", "trace_state"}));
  out.set_flags(number_of<std::uint32_t>(member_of(from, {"flags"})));
  out.set_name(text_in(from, {"name"}));
  out.set_kind(enumeration_of(member_of(from, {"kind"}), {"UNSPECIFIED", "INTERNAL", "SERVER",
                                                          "CLIENT", "PRODUCER", "CONSUMER"}));
  out.set_start_time_unix_nano(time_in(from, {"startTimeUnixNano", "start_time_unix_nano"}));
  out.set_end_time_unix_nano(time_in(from, {"endTimeUnixNano", "end_time_unix_nano"}));
  const json& status = member_of(from, {"status"});
  out.mutable_status()->set_code(
      enumeration_of(member_of(status, {"code"}), {"UNSET", "OK", "ERROR"}));
  out.mutable_status()->set_message(text_in(status, {"message"}));
  read_attributes(from, out.mutable_attributes());
  for (const json& event : list_in(from, {"events"})) {
    otlp::Event& added = *out.add_events();
    added.set_name(text_in(event, {"name"}));
    added.set_time_unix_nano(time_in(event, {"timeUnixNano", "time_unix_nano"}));
    read_attributes(event, added.mutable_attributes());
  }
}

// "batches" and "instrumentationLibrarySpans" are the names of Tempo and of OTLP before 1.0.
error read_document(const json& document, span_set& out) try {
  const json& processes = list_in(document, {"resourceSpans", "resource_spans", "batches"});
  // A collector may write logs and metrics into the same file.
  if (processes.is_null() && member_of(document, {"resourceLogs", "resourceMetrics"}).is_null() &&
      !document.empty()) {
    return {errc::bad_input,
            "there is no member resourceSpans: save the traces as OTLP JSON, not in the format "
            "of Jaeger or Zipkin"};
  }
  otlp::Traces traces;
  for (const json& process : processes) {
    otlp::ResourceSpans& added = *traces.add_resource_spans();
    read_attributes(member_of(process, {"resource"}),
                    added.mutable_resource()->mutable_attributes());
    otlp::ScopeSpans& scope = *added.add_scope_spans();
    for (const json& part :
         list_in(process, {"scopeSpans", "scope_spans", "instrumentationLibrarySpans"})) {
      for (const json& each : list_in(part, {"spans"})) read_span(each, *scope.add_spans());
    }
  }
  return read_otlp(traces, out);
} catch (const std::exception& failure) {
  const std::string_view reason = failure.what();
  return {errc::bad_input,
          concat({"that is no OTLP: ",
                  span_text(reason.substr(reason.starts_with('[') ? reason.find("] ") + 2 : 0))})};
}

error read_text(std::string_view text, span_set& out) {
  const result<json> parsed = parse_json(text, report_limits);
  if (!parsed) return parsed.error();
  if (!parsed->is_array()) return read_document(*parsed, out);
  for (const json& document : *parsed) {
    if (auto problem = read_document(document, out)) return problem;
  }
  return {};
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

result<span_set> read_otlp_json(std::string_view text) {
  span_set out;
  const std::string_view first_line = trimmed(trimmed(text).substr(0, trimmed(text).find('\n')));
  const bool has_lines = first_line.starts_with('{') && first_line.ends_with('}') &&
                         !check_json_limits(first_line, report_limits) && json::accept(first_line);
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view part = has_lines ? text.substr(0, text.find('\n')) : text;
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    if (trimmed(part).empty()) continue;
    if (error problem = read_text(part, out)) {
      if (has_lines) problem.text = concat({"line ", std::to_string(number), ": ", problem.text});
      return problem;
    }
  }
  return out;
}

}  // namespace troupe::tracing
