#include "runtime/modules/tracing/files/trace_json.hpp"

#include <troupe/support/text.hpp>

#include <cstring>

#include "runtime/modules/tracing/files/json_fields.hpp"

namespace troupe::tracing {
namespace {

constexpr std::string_view readable_formats =
    "save the traces as OTLP JSON or Protobuf, or as the JSON of Jaeger, Tempo or Zipkin; they may "
    "be packed with gzip, zstd or xz";

// Each member of a span passes these comparisons, and most end at the size.
template <std::size_t... Sizes>
bool is_any(std::string_view name, const char (&... names)[Sizes]) {  // NOLINT(*-avoid-c-arrays)
  return ((name.size() == Sizes - 1 && std::memcmp(name.data(), names, Sizes - 1) == 0) || ...);
}

}  // namespace

void trace_json_reader::read(json_cursor& in) {
  while (!in.is_at_end(readable_formats)) read_any(in);
}

void trace_json_reader::read_any(json_cursor& in) {
  if (in.peek() == '[') return in.items([&] { read_any(in); });
  read_object(in);
}

void trace_json_reader::read_object(json_cursor& in) {
  const std::size_t first = out_.spans.size();
  object_state object;
  flat_.clear();
  in.members([&](std::string_view name) {
    object.has_members = true;
    if (read_container(in, name, object)) object.is_known = true;
  });
  if (object.is_known) {
    assign_processes(first, object);
  } else if (flat_.has_ids()) {
    const otlp::Span& finished = flat_.finish();
    const bool has_process = flat_.process_key().empty() || flat_.process().attributes_size() > 0;
    add(finished,
        has_process ? builder_.process_of(flat_.process()) : waiting_for(flat_.process_key()));
  } else if (!object.complaint.empty()) {
    throw std::invalid_argument(
        concat({"the server has answered with an error: ", span_text(object.complaint)}));
  } else if (object.has_members) {
    throw std::invalid_argument(
        concat({"an object is no span, and has no member resourceSpans, batches or spans: ",
                readable_formats}));
  }
}

// Reads any member, and returns whether it is one that holds spans. "batches" and "trace" are of Tempo, and "result",
// "data" and "spans" of Jaeger. A collector may write its other signals into the same file.
bool trace_json_reader::read_container(json_cursor& in, std::string_view name,
                                       object_state& object) {
  if (is_any(name, "resourceSpans", "resource_spans", "batches")) {
    in.items([&] { read_resource_spans(in); });
  } else if (is_any(name, "trace", "result", "data", "spans")) {
    const bool is_nested = in.peek() == '{' || in.peek() == '[';
    if (!is_nested) {
      in.skip();
      return false;
    }
    read_any(in);
  } else if (name == "processes") {
    in.members([&](std::string_view key) {
      shared_process& process = object.processes[span_text(key)];
      read_flat_process(in, resource_);
      process = builder_.process_of(resource_);
    });
  } else if (is_any(name, "resourceLogs", "resourceMetrics", "resourceProfiles")) {
    in.skip();
  } else if (is_any(name, "status", "error", "errors")) {
    read_verdict(in, name == "status", object);
    return false;
  } else {
    flat_.read_member(in, name);
    return false;
  }
  return true;
}

void trace_json_reader::read_verdict(json_cursor& in, bool is_status, object_state& object) {
  std::string value;
  in.skip(&value);
  is_partial_ = is_partial_ || value == "\"PARTIAL\"" || value.starts_with("[{");
  if (!is_status && !is_any(value, "null", "[]")) object.complaint = std::move(value);
}

// "instrumentationLibrarySpans" is the name of OTLP before 1.0, which Grafana still writes.
void trace_json_reader::read_resource_spans(json_cursor& in) {
  const std::size_t first = out_.spans.size();
  shared_process process;
  in.members([&](std::string_view name) {
    if (name == "resource") {
      read_otlp_resource(in, resource_);
      process = builder_.process_of(resource_);
    } else if (is_any(name, "scopeSpans", "scope_spans", "instrumentationLibrarySpans",
                      "instrumentation_library_spans")) {
      in.items([&] { read_scope(in, process ? process : waiting_for("")); });
    } else {
      in.skip();
    }
  });
  if (!process) process = builder_.process_of({});
  for (span& each : std::span(out_.spans).subspan(first)) {
    if (waits_for_process(each)) builder_.move_to(process, each);
  }
}

void trace_json_reader::read_scope(json_cursor& in, const shared_process& process) {
  in.members([&](std::string_view name) {
    if (name != "spans") return in.skip();
    in.items([&] {
      read_otlp_span(in, span_);
      add(span_, process);
    });
  });
}

void trace_json_reader::assign_processes(std::size_t first, const object_state& object) {
  for (span& each : std::span(out_.spans).subspan(first)) {
    if (!waits_for_process(each)) continue;
    const std::string& key = each.source->process->node;
    const auto found = object.processes.find(key);
    if (found == object.processes.end())
      throw std::invalid_argument(concat({"the span '", each.name(), "' has the processID '", key,
                                          "', which the processes of its trace lack"}));
    builder_.move_to(found->second, each);
  }
}

const shared_process& trace_json_reader::waiting_for(const std::string& key) {
  shared_process& known = waiting_[key];
  if (!known) known = std::make_shared<const resource>(resource{.node = span_text(key)});
  return known;
}

void trace_json_reader::add(const otlp::Span& from, const shared_process& process) {
  if (const error problem = builder_.add(from, process)) throw std::invalid_argument(problem.text);
}

}  // namespace troupe::tracing
