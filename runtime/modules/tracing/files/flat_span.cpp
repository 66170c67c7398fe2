#include "runtime/modules/tracing/files/flat_span.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

#include "runtime/modules/tracing/files/json_fields.hpp"
#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

using tag_list = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

constexpr std::uint64_t max_microseconds = max_span_time.count() / 1000;
constexpr std::size_t max_references = 100;

std::uint64_t nanoseconds_in(std::string_view microseconds) {
  return std::min(unsigned_in(microseconds), max_microseconds + 1) * 1000;
}

void add_tag(tag_list& tags, std::string_view key, std::string_view text) {
  if (text.empty()) return;
  otlp::KeyValue& added = add_limited(tags);
  added.mutable_key()->assign(key);
  added.mutable_value()->mutable_string_value()->assign(text);
}

void read_tag_value(json_cursor& in, otlp::AnyValue& out) {
  const char first = in.peek();
  if (first == '{' || first == '[') return in.skip(out.mutable_string_value());
  const std::string_view text = in.text();
  if (first == 'n') return;
  if (first == 't' || first == 'f') return out.set_bool_value(first == 't');
  if (first != '"') {
    if (const auto integer = parse_number<std::int64_t>(text)) return out.set_int_value(*integer);
    if (const auto number = parse_number<double>(text)) return out.set_double_value(*number);
  }
  out.mutable_string_value()->assign(text);
}

void read_tag_member(json_cursor& in, std::string_view name, otlp::KeyValue& out) {
  if (name == "value") return read_tag_value(in, *out.mutable_value());
  if (name != "key") return in.skip();
  out.mutable_key()->assign(in.text());
}

// Zipkin has an object, and Jaeger an array of keys and values.
void read_tags(json_cursor& in, tag_list& out) {
  if (in.peek() == '{') {
    return in.members([&](std::string_view key) {
      otlp::KeyValue& added = add_limited(out);
      added.mutable_key()->assign(key);
      read_tag_value(in, *added.mutable_value());
    });
  }
  if (in.peek() != '[') return in.skip();
  in.items([&] {
    if (in.peek() != '{') return in.skip();
    otlp::KeyValue& added = add_limited(out);
    in.members([&](std::string_view name) { read_tag_member(in, name, added); });
  });
}

// That of Jaeger is a flag, and that of Zipkin a message, which may be empty. Python writes "False".
void read_error_tag(const otlp::AnyValue& value, otlp::Status& out) {
  const std::string& text = value.string_value();
  const bool is_text = value.value_case() == otlp::AnyValue::kStringValue;
  if (is_text ? equal_ignoring_case(text, "false") : !value.bool_value() && value.int_value() == 0)
    return;
  out.set_code(status_error);
  if (!text.empty() && !equal_ignoring_case(text, "true")) out.set_message(text);
}

[[noreturn]] void reject_version_1() {
  throw std::invalid_argument("that is version 1 of Zipkin's format; ask its /api/v2 instead");
}

// Exporters of OpenTelemetry append the attributes of an event to the value of its annotation.
void read_log_member(json_cursor& in, std::string_view name, otlp::Event& out) {
  if (name == "endpoint") reject_version_1();
  if (name == "timestamp") return out.set_time_unix_nano(nanoseconds_in(in.text()));
  if (name == "value") {
    const std::string_view text = in.text();
    const bool is_crash = text.starts_with("exception|") || text.starts_with("\"exception\":");
    out.mutable_name()->assign(is_crash ? crash_event : text);
    return;
  }
  if (name != "fields") return in.skip();
  tag_list& fields = *out.mutable_attributes();
  read_tags(in, fields);
  const auto title = std::ranges::find(fields, "event", &otlp::KeyValue::key);
  out.set_name(title == fields.end() ? "log" : title->value().string_value());
  if (title != fields.end()) fields.erase(title);
}

void read_logs(json_cursor& in, otlp::Span& out) {
  if (in.peek() != '[') return in.skip();
  in.items([&] {
    otlp::Event& added = add_limited(*out.mutable_events());
    in.members([&](std::string_view name) { read_log_member(in, name, added); });
  });
}

}  // namespace

void read_flat_process(json_cursor& in, otlp::Resource& out) {
  out.Clear();
  tag_list& attributes = *out.mutable_attributes();
  in.members([&](std::string_view name) {
    if (name == "serviceName") return add_tag(attributes, "service.name", in.text());
    if (name == "ipv4" || name == "ipv6") return add_tag(attributes, "ip", in.text());
    if (name == "tags") return read_tags(in, attributes);
    in.skip();
  });
}

void flat_span::clear() {
  span_.Clear();
  process_.Clear();
  for (std::string* text :
       {&process_key_, &kind_, &start_, &duration_, &remote_service_, &remote_address_})
    text->clear();
  references_.clear();
  is_of_zipkin_ = is_shared_ = has_attributes_ = false;
}

// Without these attributes, GCC makes a call for each comparison with a name.
[[gnu::flatten]] std::string* flat_span::id_member(std::string_view name) {
  if (name == "traceId" || name == "traceID") return span_.mutable_trace_id();
  if (name == "id" || name == "spanID") return span_.mutable_span_id();
  return name == "parentId" || name == "parentSpanID" ? span_.mutable_parent_span_id() : nullptr;
}

[[gnu::flatten]] std::string* flat_span::text_member(std::string_view name) {
  if (name == "name" || name == "operationName") return span_.mutable_name();
  if (name == "timestamp" || name == "startTime") return &start_;
  if (name == "duration") return &duration_;
  if (name == "kind") return &kind_;
  return name == "processID" ? &process_key_ : nullptr;
}

void flat_span::read_member(json_cursor& in, std::string_view name) {
  if (name == "traceId") is_of_zipkin_ = true;
  if (name == "attributes") has_attributes_ = true;
  if (name == "shared") {
    is_shared_ = in.text() == "true";
    return;
  }
  if (std::string* const id = id_member(name))
    return set_id(*id, in.text(), id == &span_.trace_id() ? 16 : 8);
  if (name == "tags") return read_tags(in, *span_.mutable_attributes());
  if (name == "annotations" || name == "logs") return read_logs(in, span_);
  if (name == "localEndpoint" || name == "process") return read_flat_process(in, process_);
  if (name == "remoteEndpoint") return read_remote_endpoint(in);
  if (name == "references") return in.items([&] { read_reference(in); });
  if (name == "binaryAnnotations") reject_version_1();
  std::string* const text = text_member(name);
  if (text == nullptr) return in.skip();
  text->assign(in.text());
}

void flat_span::read_reference(json_cursor& in) {
  if (references_.size() == max_references) return in.skip();
  reference& added = references_.emplace_back();
  in.members([&](std::string_view name) {
    if (name == "traceID") return set_id(added.trace, in.text(), 16);
    if (name == "spanID") return set_id(added.span, in.text(), 8);
    if (name != "refType") return in.skip();
    added.type = in.text();
  });
}

void flat_span::read_remote_endpoint(json_cursor& in) {
  in.members([&](std::string_view name) {
    if (name != "serviceName" && name != "ipv4" && name != "ipv6") return in.skip();
    std::string& target = name == "serviceName" ? remote_service_ : remote_address_;
    target = in.text();
  });
}

// Returns whether the tag stands for a field of OTLP.
bool flat_span::absorb(const otlp::KeyValue& tag) {
  const std::string& key = tag.key();
  const std::string& text = tag.value().string_value();
  if (key == "span.kind") {
    kind_ = text;
  } else if (key == "w3c.tracestate") {
    span_.set_trace_state(text);
  } else if (key == "otel.status_description") {
    span_.mutable_status()->set_message(text);
  } else if (key == "otel.status_code") {
    if (text.ends_with("ERROR")) span_.mutable_status()->set_code(status_error);
  } else if (key == "error") {
    read_error_tag(tag.value(), *span_.mutable_status());
  } else {
    return false;
  }
  return true;
}

// A span without a duration has not ended. Clocks that were set back give negative ones, which Jaeger writes unsigned.
void flat_span::set_times() {
  const std::uint64_t start = nanoseconds_in(start_);
  span_.set_start_time_unix_nano(start == 0 && is_of_zipkin_ ? start_of_addition : start);
  const double duration = parse_number<double>(duration_).value_or(0);
  if (duration_.empty() || duration < 0 || duration > static_cast<double>(max_microseconds)) return;
  span_.set_end_time_unix_nano(start + nanoseconds_in(duration_));
}

const otlp::Span& flat_span::finish() {
  if (has_attributes_)  // Its parent, service and status would be lost.
    throw std::invalid_argument(
        "a span has attributes in the place of tags, as the console exporter of an SDK prints "
        "it; export it with OTLP instead");
  if (is_shared_ && kind_.empty()) kind_ = "SERVER";
  tag_list& tags = *span_.mutable_attributes();
  int kept = 0;
  for (int index = 0; index < tags.size(); ++index) {
    // Zipkin has no other place for the attributes of a process.
    if (is_of_zipkin_ &&
        tables::is_among(tags[index].key(),
                         "service.version service.instance.id k8s.pod.name host.name"))
      *process_.add_attributes() = tags[index];
    if (!absorb(tags[index])) tags.SwapElements(kept++, index);
  }
  while (tags.size() > kept) tags.RemoveLast();
  span_.set_kind(kind_named(kind_));
  if (static_cast<span_kind>(span_.kind()) == span_kind::client ||
      static_cast<span_kind>(span_.kind()) == span_kind::producer) {
    add_tag(tags, "peer.service", remote_service_);
    add_tag(tags, "network.peer.address", remote_address_);
  }
  // The parent is the first reference within the trace, and rather one that waits for the span.
  std::erase_if(references_, [&](const reference& each) {
    return !each.trace.empty() && each.trace != span_.trace_id();
  });
  auto parent = std::ranges::find(references_, "CHILD_OF", &reference::type);
  if (parent == references_.end()) parent = references_.begin();
  if (parent != references_.end()) span_.set_parent_span_id(parent->span);
  set_times();
  return span_;
}

}  // namespace troupe::tracing
