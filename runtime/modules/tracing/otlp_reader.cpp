#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <map>

#include "actors/tracing/trace_tree.hpp"
#include "runtime/modules/tracing/otlp.hpp"

namespace troupe::tracing {
namespace {

using key_values = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

constexpr std::uint64_t max_unix_nano = max_span_time.count();

span_value value_of(const otlp::AnyValue& any) {
  switch (any.value_case()) {
    case otlp::AnyValue::kBoolValue: return any.bool_value();
    case otlp::AnyValue::kIntValue: return std::int64_t{any.int_value()};
    case otlp::AnyValue::kDoubleValue: return any.double_value();
    default: return span_text(any.string_value());
  }
}

const otlp::AnyValue& find_value(const key_values& attributes,
                                 std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    for (const otlp::KeyValue& each : attributes) {
      if (each.key() == key) return each.value();
    }
  }
  return otlp::AnyValue::default_instance();
}

std::string find_text(const key_values& attributes, std::initializer_list<std::string_view> keys) {
  const otlp::AnyValue& found = find_value(attributes, keys);
  return found.value_case() == otlp::AnyValue::kIntValue ? std::to_string(found.int_value())
                                                         : span_text(found.string_value());
}

/// Those that no member of a `span` or its operation holds.
attribute_list other_attributes(const key_values& attributes) {
  constexpr std::array held{own_key::service,   own_key::version,  own_key::role,  own_key::peer,
                            own_key::queued,    own_key::attempt,  own_key::hedge, own_key::replied,
                            own_key::cancelled, own_key::cache_hit};
  attribute_list out;
  for (const otlp::KeyValue& each : attributes) {
    if (out.size() < trace_span::max_attributes && std::ranges::count(held, each.key()) == 0)
      out.push_back({span_text(each.key()), value_of(each.value())});
  }
  return out;
}

std::uint64_t number_in(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const std::uint8_t byte : as_bytes(bytes)) value = value << 8U | byte;
  return value;
}

bool mentions_timeout(std::string text) {
  for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text == "504" || text == "408" || text.find("timeout") != std::string::npos ||
         text.find("timed out") != std::string::npos || text.find("deadline") != std::string::npos;
}

void read_outcome(const otlp::Span& from, span& out, span_details& details) {
  const key_values& attributes = from.attributes();
  if (find_value(attributes, {own_key::cancelled}).bool_value()) out.code = errc::cancelled;
  out.status = parse_number<std::uint16_t>(
                   find_text(attributes, {"http.response.status_code", "http.status_code"}))
                   .value_or(0);
  if (from.status().code() != status_error) return;
  std::string type =
      find_text(attributes, {"error.type", "http.response.status_code", "http.status_code"});
  for (const otlp::Event& event : from.events()) {
    if (type.empty()) type = find_text(event.attributes(), {"exception.type"});
  }
  constexpr std::int64_t grpc_deadline_exceeded = 4;
  const bool is_timeout =
      mentions_timeout(type) || mentions_timeout(span_text(from.status().message())) ||
      find_value(attributes, {"rpc.grpc.status_code"}).int_value() == grpc_deadline_exceeded;
  out.code = type == to_string(errc::crashed) ? errc::crashed : errc::internal;
  if (is_timeout) out.code = errc::deadline_exceeded;
  if (type.empty()) type = span_text(from.status().message());
  details.error = type.empty() ? "error" : type;
}

/// Reads the spans of one process.
class process_reader {
 public:
  process_reader(const key_values& attributes, span_set& out)
      : process_(std::make_shared<const resource>(resource{
            .program = find_text(attributes, {"service.name"}),
            .node = find_text(attributes, {"k8s.pod.name", "service.instance.id", "host.name"}),
            .version = find_text(attributes, {"service.version"}),
            .attributes = other_attributes(attributes)})),
        out_(out) {}

  [[nodiscard]] error add(const otlp::Span& from) {
    const auto problem = [&](std::string_view text) {
      return error{errc::bad_input, concat({"the span '", span_text(from.name()), "' ", text})};
    };
    if (from.trace_id().size() != 16 || from.span_id().size() != 8 ||
        number_in(from.span_id()) == 0 || from.trace_id() == std::string(16, '\0') ||
        (!from.parent_span_id().empty() && from.parent_span_id().size() != 8)) {
      return problem(
          "needs a traceId of 32 hexadecimal digits, and a spanId and a parentSpanId of 16; the "
          "first two must not be zero");
    }
    if (from.start_time_unix_nano() == 0 ||
        std::max(from.start_time_unix_nano(), from.end_time_unix_nano()) > max_unix_nano) {
      return problem("needs startTimeUnixNano and endTimeUnixNano, in nanoseconds since 1970");
    }
    out_.spans.push_back(span_of(from));
    return {};
  }

 private:
  const operation& operation_of(const otlp::Span& from) {
    const key_values& attributes = from.attributes();
    const std::string role = find_text(attributes, {own_key::role});
    const auto role_index = std::ranges::find(role_names, role) - role_names.begin();
    operation read{
        .name = span_text(from.name()),
        .kind = static_cast<span_kind>(from.kind() >= 1 && from.kind() <= 5 ? from.kind() : 1),
        .role = static_cast<span_role>(role_index % std::ssize(role_names)),
        .service = find_text(attributes, {own_key::service}),
        .version = find_text(attributes, {own_key::version}),
        .peer = find_text(attributes, {own_key::peer}),
        .process = process_};
    if (read.service.empty() && read.kind == span_kind::client)
      read.service = find_text(attributes, {"peer.service", "db.system.name", "db.system"});
    if (read.service.empty() && process_->program.empty()) read.service = "unknown_service";
    const otlp::AnyValue& hit = find_value(attributes, {own_key::cache_hit});
    if (hit.value_case() == otlp::AnyValue::kBoolValue)
      read.attributes.push_back({std::string(own_key::cache_hit), hit.bool_value()});
    const operation*& known =
        known_[concat({read.name, "\n", std::to_string(from.kind()), role, "\n", read.service, "\n",
                       read.version, "\n", read.peer, "\n", hit.SerializeAsString()})];
    if (known == nullptr) known = &out_.operations->emplace_back(std::move(read));
    return *known;
  }

  // A span that was never ended lasts for no time.
  span span_of(const otlp::Span& from) {
    const key_values& attributes = from.attributes();
    const std::string_view trace = from.trace_id();
    const auto time = [](std::uint64_t nano) {
      return duration(static_cast<duration::rep>(std::min(nano, max_unix_nano)));
    };
    span out{.trace = {number_in(trace.substr(0, 8)),
                       number_in(trace.substr(8)),
                       {.span = number_in(from.span_id()),
                        .probability = probability_in(from.trace_state()).value_or(1.0F),
                        .is_decided = true,
                        .is_sampled = true}},
             .parent = number_in(from.parent_span_id()),
             .start = time(from.start_time_unix_nano()),
             .end = time(std::max(from.start_time_unix_nano(), from.end_time_unix_nano())),
             .source = &operation_of(from),
             .attempt =
                 static_cast<std::uint8_t>(find_value(attributes, {own_key::attempt}).int_value()),
             .is_hedge = find_value(attributes, {own_key::hedge}).bool_value(),
             .has_reply = find_value(attributes, {own_key::replied}).bool_value()};
    out.queued = std::clamp(duration(find_value(attributes, {own_key::queued}).int_value()),
                            duration{0}, out.elapsed());
    if ((from.flags() & flag_remote_parent) != 0)
      out.parent_at =
          out.source->role == span_role::call ? parent_place::member : parent_place::foreign;
    if (out.parent == 0) out.parent_at = parent_place::none;
    span_details details{.trace_state = clean_state(from.trace_state()),
                         .attributes = other_attributes(attributes)};
    if (from.end_time_unix_nano() < from.start_time_unix_nano())
      details.events.push_back({"never ended"});
    for (const otlp::Event& event : from.events()) {
      if (details.events.size() == trace_span::max_events) break;
      details.events.push_back({span_text(event.name()), time(event.time_unix_nano()) - out.start,
                                other_attributes(event.attributes())});
    }
    read_outcome(from, out, details);
    out.details = std::make_shared<const span_details>(std::move(details));
    return out;
  }

  const std::shared_ptr<const resource> process_;
  span_set& out_;
  std::map<std::string, const operation*> known_;
};

}  // namespace

error read_otlp(const otlp::Traces& traces, span_set& out) {
  for (const otlp::ResourceSpans& of_process : traces.resource_spans()) {
    process_reader reader(of_process.resource().attributes(), out);
    for (const otlp::ScopeSpans& scope : of_process.scope_spans()) {
      for (const otlp::Span& each : scope.spans()) {
        if (auto problem = reader.add(each)) return problem;
      }
    }
  }
  return {};
}

// The message has one field, which is repeated.
error read_otlp(const encoded_traces& traces, span_set& out) {
  const std::span<const std::uint8_t> bytes = as_bytes(traces.bytes);
  google::protobuf::io::CodedInputStream in(bytes.data(), static_cast<int>(bytes.size()));
  for (int start = 0; start < std::ssize(bytes); start = in.CurrentPosition()) {
    int size = 0;
    otlp::Traces part;
    if (in.ReadTag() == 0 || !in.ReadVarintSizeAsInt(&size) || !in.Skip(size) ||
        !part.ParseFromArray(&bytes[static_cast<std::size_t>(start)], in.CurrentPosition() - start))
      return {errc::bad_input, "that is no OTLP"};
    if (error problem = read_otlp(part, out)) return problem;
  }
  return {};
}

result<trace_id> parse_trace_id(std::string_view text) {
  constexpr std::size_t digits = 32;
  const std::string_view id =
      text.size() > digits + 3 && text[2] == '-' ? text.substr(3, digits) : text;
  const auto high = parse_number<std::uint64_t>(id.substr(0, digits / 2), 16);
  const auto low =
      id.size() == digits ? parse_number<std::uint64_t>(id.substr(digits / 2), 16) : std::nullopt;
  if (high && low && (*high != 0 || *low != 0)) return trace_id{*high, *low};
  return error{
      errc::bad_input,
      "the id of a trace has 32 hexadecimal digits, as in `trace list` and in traceparent"};
}

}  // namespace troupe::tracing
