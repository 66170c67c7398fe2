#include <troupe/support/trace_state.hpp>

#include <map>
#include <utility>

#include "messages/failure_text.hpp"
#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

constexpr std::size_t spans_in_batch = 256;
constexpr std::uint32_t flag_sampled = 1;
constexpr std::uint32_t flag_knows_parent = 0x100;

/// Adds attributes to a message. The first value of a key counts.
class attribute_writer {
 public:
  explicit attribute_writer(google::protobuf::RepeatedPtrField<otlp::KeyValue>* target)
      : target_(*target) {}

  void add(std::string_view key, const span_value& value) {
    for (const otlp::KeyValue& known : target_) {
      if (known.key() == key) return;
    }
    otlp::KeyValue& added = *target_.Add();
    added.set_key(std::string(key));
    otlp::AnyValue& any = *added.mutable_value();
    if (const auto* text = std::get_if<std::string>(&value)) any.set_string_value(*text);
    if (const auto* integer = std::get_if<std::int64_t>(&value)) any.set_int_value(*integer);
    if (const auto* number = std::get_if<double>(&value)) any.set_double_value(*number);
    if (const auto* flag = std::get_if<bool>(&value)) any.set_bool_value(*flag);
  }
  void add_text(std::string_view key, std::string_view text) {
    if (!text.empty()) add(key, std::string(text));
  }
  void add_all(const attribute_list& attributes) {
    for (const auto& [key, value] : attributes) add(key, value);
  }

 private:
  google::protobuf::RepeatedPtrField<otlp::KeyValue>& target_;
};

std::string big_endian(std::uint64_t value) {
  std::string bytes(sizeof value, '\0');
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, value >>= 8U)
    *byte = static_cast<char>(value);
  return bytes;
}

std::uint64_t unix_nano(duration time) { return static_cast<std::uint64_t>(time.count()); }

void write_attributes(const span& from, attribute_writer out) {
  const operation& source = *from.source;
  out.add_all(source.attributes);
  out.add_text(own_key::service, source.service);
  out.add_text(own_key::version, source.version);
  out.add_text(own_key::peer, source.peer);
  if (source.role != span_role::other)
    out.add_text(own_key::role, role_names.at(static_cast<std::size_t>(source.role)));
  if (source.role == span_role::call) out.add(own_key::queued, std::int64_t{from.queued.count()});
  if (source.role == span_role::hop) out.add(own_key::replied, from.has_reply);
  if (from.attempt > 0) out.add(own_key::attempt, std::int64_t{from.attempt});
  if (from.is_hedge) out.add(own_key::hedge, true);
  if (from.code == errc::cancelled) out.add(own_key::cancelled, true);
  if (from.status > 0) out.add("http.response.status_code", std::int64_t{from.status});
  if (from.has_failed()) out.add_text("error.type", from.error_type());
  if (from.details) out.add_all(from.details->attributes);
}

void write_span(const span& from, failure_texts texts, otlp::Span& out) {
  out.set_trace_id(big_endian(from.trace.high).append(big_endian(from.trace.low)));
  out.set_span_id(big_endian(from.id()));
  if (from.parent != 0) out.set_parent_span_id(big_endian(from.parent));
  out.set_trace_state(
      outgoing_state(from.details ? from.details->trace_state : "", from.trace.position));
  const bool is_remote =
      from.parent_at == parent_place::member || from.parent_at == parent_place::foreign;
  out.set_flags(flag_sampled | flag_knows_parent | (is_remote ? flag_remote_parent : 0) |
                (from.trace.position.is_random ? flag_random : 0));
  out.set_name(from.name());
  out.set_kind(static_cast<std::uint32_t>(from.source->kind));
  out.set_start_time_unix_nano(unix_nano(from.start));
  out.set_end_time_unix_nano(unix_nano(from.end));
  if (from.has_failed()) out.mutable_status()->set_code(status_error);
  write_attributes(from, attribute_writer(out.mutable_attributes()));
  if (!from.details) return;
  out.set_dropped_attributes_count(from.details->dropped_attributes);
  out.set_dropped_events_count(from.details->dropped_events);
  for (const span_event& event : from.details->events) {
    if (texts == failure_texts::omit && event.name == failure_event) continue;
    otlp::Event& added = *out.add_events();
    added.set_name(event.name);
    added.set_time_unix_nano(unix_nano(from.start + event.offset));
    attribute_writer(added.mutable_attributes()).add_all(event.attributes);
  }
}

otlp::ScopeSpans* add_process(const resource& process, otlp::Traces& out) {
  otlp::ResourceSpans& added = *out.add_resource_spans();
  attribute_writer attributes(added.mutable_resource()->mutable_attributes());
  attributes.add_text("service.name", process.program);
  attributes.add_text("service.instance.id", process.node);
  attributes.add_text("service.version", process.version);
  attributes.add_all(process.attributes);
  otlp::ScopeSpans* scope = added.add_scope_spans();
  scope->mutable_scope()->set_name("troupe");
  scope->mutable_scope()->set_version(TROUPE_VERSION);
  return scope;
}

}  // namespace

otlp::Traces to_otlp(std::span<const span> spans, failure_texts texts) {
  otlp::Traces out;
  std::map<const resource*, otlp::ScopeSpans*> scopes;
  for (const span& each : spans) {
    otlp::ScopeSpans*& scope = scopes[each.source->process.get()];
    if (scope == nullptr) scope = add_process(*each.source->process, out);
    write_span(each, texts, *scope->add_spans());
  }
  return out;
}

void for_each_batch(const span_set& spans, const std::function<void(const otlp::Traces&)>& visit) {
  const auto visit_all = [&](std::span<const span> rest) {
    for (std::size_t count = 0; !rest.empty(); rest = rest.subspan(count)) {
      count = std::min(rest.size(), spans_in_batch);
      visit(to_otlp(rest.first(count)));
    }
  };
  std::vector<span> batch;
  for (const shared_trace& trace : spans.kept) {
    trace.append_to(batch);
    if (batch.size() >= spans_in_batch) visit_all(std::exchange(batch, {}));
  }
  visit_all(batch);
  visit_all(spans.spans);
}

// Messages that follow each other read as one.
encoded_traces encode_traces(const std::vector<shared_trace>& traces, std::size_t max_spans,
                             std::size_t max_bytes, failure_texts texts) {
  encoded_traces out;
  std::vector<span> batch;
  const auto add_batch = [&] {
    const otlp::Traces message = to_otlp(std::exchange(batch, {}), texts);
    return out.bytes.size() + message.ByteSizeLong() <= max_bytes &&
           message.AppendToString(&out.bytes);
  };
  const std::size_t batch_size = std::min(spans_in_batch, max_bytes / 8192);
  for (const shared_trace& trace : traces) {
    if (trace.spans->size() > max_spans) break;
    max_spans -= trace.spans->size();
    trace.append_to(batch);
    if (batch.size() >= batch_size && !add_batch()) return out;
  }
  add_batch();
  return out;
}

}  // namespace troupe::tracing
