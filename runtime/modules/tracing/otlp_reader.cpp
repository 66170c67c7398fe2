#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <bit>
#include <unordered_set>
#include <utility>

#include "actors/modules/tracing/trace_tree.hpp"
#include "messages/failure_text.hpp"
#include "runtime/modules/tracing/span_builder.hpp"

namespace troupe::tracing {
namespace {

using key_values = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

constexpr std::uint64_t max_unix_nano = max_span_time.count();
// Details that do not repeat among so many are not worth a key.
constexpr std::size_t max_shared_details = 1U << 15U;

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
  if (attributes.empty()) return {};
  const otlp::AnyValue& found = find_value(attributes, keys);
  if (found.value_case() == otlp::AnyValue::VALUE_NOT_SET) return {};
  return found.value_case() == otlp::AnyValue::kIntValue ? std::to_string(found.int_value())
                                                         : span_text(found.string_value());
}

// Zipkin has only texts as values.
std::int64_t find_integer(const key_values& attributes, std::string_view key) {
  const otlp::AnyValue& found = find_value(attributes, {key});
  if (found.value_case() != otlp::AnyValue::kStringValue) return found.int_value();
  return parse_number<std::int64_t>(found.string_value()).value_or(0);
}

bool find_flag(const key_values& attributes, std::string_view key) {
  const otlp::AnyValue& found = find_value(attributes, {key});
  return found.bool_value() || found.string_value() == "true";
}

bool names_callee_or_failure(const otlp::KeyValue& each) {
  // clang-format off
  static const std::unordered_set<std::string_view> keys{
      "server.address", "server.port", "peer.service", "peer.hostname", "peer.address", "service.peer.name",
      "net.peer.name", "net.peer.ip", "net.peer.port", "net.sock.peer.addr", "network.peer.address", "upstream_cluster",
      "url.full", "http.url", "http.host", "rpc.system", "rpc.service", "db.system", "db.system.name", "db.type",
      "db.name", "db.namespace", "messaging.system", "messaging.destination", "messaging.destination.name",
      "http.response.status_code", "http.status_code", "rpc.grpc.status_code", "grpc.status_code",
      "rpc.response.status_code", "db.response.status_code", "response_flags", "error.type", "error.kind",
      "exception.type", "exception.message"};
  // clang-format on
  return keys.contains(each.key());
}

/// Those that no member of a `span` or its operation holds. The ones that the analysis needs always get a place.
attribute_list other_attributes(const key_values& attributes, bool is_detailed) {
  constexpr std::array held{own_key::service,   own_key::version,  own_key::role,  own_key::peer,
                            own_key::queued,    own_key::attempt,  own_key::hedge, own_key::replied,
                            own_key::cancelled, own_key::cache_hit};
  const auto needed = std::ranges::count_if(attributes, names_callee_or_failure);
  auto room = is_detailed ? std::ptrdiff_t{trace_span::max_attributes} - needed : 0;
  attribute_list out;
  out.reserve(std::min(static_cast<std::size_t>(needed), trace_span::max_attributes));
  for (const otlp::KeyValue& each : attributes) {
    if (out.size() == trace_span::max_attributes) break;
    if (!names_callee_or_failure(each)) {
      if (room <= 0 || std::ranges::count(held, each.key()) > 0) continue;
      --room;
    }
    attribute& added = out.emplace_back(attribute{span_text(each.key()), value_of(each.value())});
    auto* const text = std::get_if<std::string>(&added.value);
    if (!is_detailed && text != nullptr && (added.key == "url.full" || added.key == "http.url"))
      *text = text->substr(0, text->find('?'));  // Queries seldom repeat.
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
  if (find_flag(attributes, own_key::cancelled)) out.code = errc::cancelled;
  out.status = parse_number<std::uint16_t>(
                   find_text(attributes, {"http.response.status_code", "http.status_code"}))
                   .value_or(0);
  if (from.status().code() != status_error) return;
  std::string type =
      find_text(attributes, {"error.type", "http.response.status_code", "http.status_code"});
  for (const otlp::Event& event : from.events()) {
    if (type.empty()) type = find_text(event.attributes(), {"exception.type", "error.kind"});
  }
  constexpr std::int64_t grpc_deadline_exceeded = 4;
  const bool is_timeout =
      mentions_timeout(type) || mentions_timeout(span_text(from.status().message())) ||
      find_integer(attributes, "rpc.grpc.status_code") == grpc_deadline_exceeded;
  out.code = type == to_string(errc::crashed) ? errc::crashed : errc::internal;
  if (is_timeout) out.code = errc::deadline_exceeded;
  if (type.empty()) type = span_text(from.status().message());
  details.error = type.empty() ? "error" : type;
}

duration time_in(std::uint64_t unix_nano) {
  return duration(static_cast<duration::rep>(std::min(unix_nano, max_unix_nano)));
}

std::vector<span_event> kept_events(const otlp::Span& from, bool is_detailed) {
  std::vector<span_event> out;
  if (from.end_time_unix_nano() < from.start_time_unix_nano()) out.push_back({"never ended"});
  for (const otlp::Event& event : from.events()) {
    const bool is_own = event.name().starts_with("troupe.");
    const bool is_needed = is_own || event.name() == crash_event || event.name() == "error";
    if (!is_detailed && !is_needed) continue;
    if (out.size() == trace_span::max_events) break;
    if (event.name() == failure_event && !event.attributes().empty()) {
      out.push_back(make_failure_event(event.attributes(0).value().string_value()));
      continue;
    }
    out.push_back({span_text(event.name()),
                   time_in(event.time_unix_nano()) - time_in(from.start_time_unix_nano()),
                   other_attributes(event.attributes(), is_detailed || is_own)});
  }
  return out;
}

// Each part of a key shows where it ends, so that equal keys have equal parts.

template <class Value>
void append_key(std::string& key, const Value& value) {
  if constexpr (std::is_arithmetic_v<Value>) {
    key.append(std::bit_cast<std::array<char, sizeof value>>(value).data(), sizeof value);
  } else {
    append_key(key, value.size());
    key.append(value);
  }
}

void append_key(std::string& key, const attribute_list& attributes) {
  append_key(key, attributes.size());
  for (const attribute& each : attributes) {
    append_key(key, each.key);
    key += static_cast<char>(each.value.index());
    std::visit([&](const auto& value) { append_key(key, value); }, each.value);
  }
}

/// The messages that a field of an encoded message holds, or `nullopt` if that is damaged.
std::optional<std::vector<std::string_view>> messages_in(std::string_view bytes,
                                                         std::uint32_t field) {
  enum wire_type : std::uint8_t { varint = 0, fixed64 = 1, with_size = 2, fixed32 = 5 };
  google::protobuf::io::CodedInputStream in(as_bytes(bytes).data(), static_cast<int>(bytes.size()));
  std::vector<std::string_view> found;
  while (in.CurrentPosition() < std::ssize(bytes)) {
    const std::uint32_t tag = in.ReadTag();
    const std::uint32_t type = tag & 7U;
    std::uint64_t number = 0;
    int size = type == fixed64 ? 8 : 0;
    if (type == fixed32) size = 4;
    const bool has_head = size > 0 || (type == varint && in.ReadVarint64(&number)) ||
                          (type == with_size && in.ReadVarintSizeAsInt(&size));
    const auto start = static_cast<std::size_t>(in.CurrentPosition());
    if (tag == 0 || !has_head || !in.Skip(size)) return std::nullopt;
    if (tag == (field << 3U | with_size))
      found.push_back(bytes.substr(start, static_cast<std::size_t>(size)));
  }
  return found;
}

error no_otlp() { return {errc::bad_input, "that is no OTLP"}; }

bool parse_into(google::protobuf::MessageLite& message, std::string_view bytes) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace

// "hostname" and "ip" are the names of Jaeger's clients.
const shared_process& span_builder::process_of(const otlp::Resource& from) {
  from.SerializeToString(&key_);
  shared_process& known = processes_[key_];
  if (known) return known;
  const key_values& attributes = from.attributes();
  const std::string program = find_text(attributes, {"service.name"});
  known = std::make_shared<const resource>(resource{
      .program = program.empty() ? "unknown_service" : program,
      .node = find_text(attributes,
                        {"k8s.pod.name", "service.instance.id", "host.name", "hostname", "ip"}),
      .version = find_text(attributes, {"service.version"}),
      .attributes = other_attributes(attributes, true)});
  return known;
}

error span_builder::add(const otlp::Span& from, const shared_process& process) {
  const auto problem = [&](std::string_view text) {
    return error{errc::bad_input, concat({"the span '", span_text(from.name()), "' ", text})};
  };
  if (from.trace_id().size() != 16 || from.span_id().size() != 8 ||
      number_in(from.span_id()) == 0 ||
      from.trace_id().find_first_not_of('\0') == std::string::npos ||
      (!from.parent_span_id().empty() && from.parent_span_id().size() != 8)) {
    return problem(
        "needs a traceId of 32 hexadecimal digits, and a spanId and a parentSpanId of 16; the "
        "first two must not be zero");
  }
  if (from.start_time_unix_nano() == 0 ||
      std::max(from.start_time_unix_nano(), from.end_time_unix_nano()) > max_unix_nano) {
    return problem("needs the time of its start, and must lie between 1970 and 2116");
  }
  if (out_.spans.size() == max_read_spans)
    return {errc::too_large, "there are more than 16 million spans; read them in parts"};
  // Room that is not used yet needs no memory, while the allocator keeps that of each outgrown list.
  if (out_.spans.size() == out_.spans.capacity()) out_.spans.reserve(4 * out_.spans.size());
  out_.spans.push_back(span_of(from, process));
  return {};
}

// Only the `ResourceSpans` has messages in the field of its scopes. Its `Resource` has none there.
error span_builder::add_encoded(std::string_view bytes) {
  const auto scopes = messages_in(bytes, otlp::ResourceSpans::kScopeSpansFieldNumber);
  if (scopes && !scopes->empty()) return add_process(bytes);
  const auto processes = messages_in(bytes, otlp::Traces::kResourceSpansFieldNumber);
  if (!processes) return no_otlp();
  for (const std::string_view each : *processes) {
    if (error problem = add_process(each)) return problem;
  }
  return {};
}

// Span by span, since a whole message would need ten times the memory of its bytes.
error span_builder::add_process(std::string_view bytes) {
  const auto resources = messages_in(bytes, otlp::ResourceSpans::kResourceFieldNumber);
  const auto scopes = messages_in(bytes, otlp::ResourceSpans::kScopeSpansFieldNumber);
  if (!resources || !scopes) return no_otlp();
  if (scopes->empty()) return {};
  otlp::Resource described;
  if (!resources->empty() && !parse_into(described, resources->back())) return no_otlp();
  const shared_process& process = process_of(described);
  otlp::Span message;
  for (const std::string_view scope : *scopes) {
    const auto spans = messages_in(scope, otlp::ScopeSpans::kSpansFieldNumber);
    if (!spans) return no_otlp();
    for (const std::string_view each : *spans) {
      if (error problem = parse_into(message, each) ? add(message, process) : no_otlp())
        return problem;
    }
  }
  return {};
}

void span_builder::move_to(const shared_process& process, span& added) {
  const operation*& known = moved_[{added.source, process.get()}];
  if (known == nullptr) {
    operation& copy = out_.operations->emplace_back(*added.source);
    copy.process = process;
    known = &copy;
  }
  added.source = known;
}

const operation& span_builder::operation_of(const otlp::Span& from, const shared_process& process) {
  const key_values& attributes = from.attributes();
  const auto kind = static_cast<span_kind>(from.kind() >= 1 && from.kind() <= 5 ? from.kind() : 1);
  const std::string role = find_text(attributes, {own_key::role});
  const std::string version = find_text(attributes, {own_key::version});
  const std::string peer = find_text(attributes, {own_key::peer});
  std::string service = find_text(attributes, {own_key::service});
  if (service.empty() && kind == span_kind::client)
    service = find_text(attributes, {"peer.service", "db.system.name", "db.system"});
  attribute_list of_cache;
  if (find_value(attributes, {own_key::cache_hit}).value_case() != otlp::AnyValue::VALUE_NOT_SET)
    of_cache.push_back(
        {std::string(own_key::cache_hit), find_flag(attributes, own_key::cache_hit)});
  key_.assign(1, static_cast<char>(kind));
  append_key(key_, std::bit_cast<std::uintptr_t>(process.get()));
  append_key(key_, from.name());
  // These have no control character.
  for (const std::string* text : {&role, &version, &peer, &std::as_const(service)})
    key_.append(*text).push_back('\n');
  append_key(key_, of_cache);
  const operation*& known = operations_[key_];
  if (known != nullptr) return *known;
  const auto role_index = std::ranges::find(role_names, role) - role_names.begin();
  known = &out_.operations->emplace_back(
      operation{.name = span_text(from.name()),
                .kind = kind,
                .role = static_cast<span_role>(role_index % std::ssize(role_names)),
                .service = service,
                .version = version,
                .peer = peer,
                .attributes = std::move(of_cache),
                .process = process});
  return *known;
}

// A span that was never ended lasts for no time.
span span_builder::span_of(const otlp::Span& from, const shared_process& process) {
  const key_values& attributes = from.attributes();
  const std::string_view trace = from.trace_id();
  const std::string& state = from.trace_state();
  span out{.trace = {number_in(trace.substr(0, 8)),
                     number_in(trace.substr(8)),
                     {.span = number_in(from.span_id()),
                      .probability = probability_in(state).value_or(1.0F),
                      .is_decided = true,
                      .is_sampled = true,
                      .is_random = (from.flags() & flag_random) != 0}},
           .parent = number_in(from.parent_span_id()),
           .start = time_in(from.start_time_unix_nano()),
           .end = time_in(std::max(from.start_time_unix_nano(), from.end_time_unix_nano())),
           .source = &operation_of(from, process),
           .attempt = static_cast<std::uint8_t>(find_integer(attributes, own_key::attempt)),
           .is_hedge = find_flag(attributes, own_key::hedge),
           .has_reply = find_flag(attributes, own_key::replied)};
  out.queued =
      std::clamp(duration(find_integer(attributes, own_key::queued)), duration{0}, out.elapsed());
  if ((from.flags() & flag_remote_parent) != 0)
    out.parent_at =
        out.source->role == span_role::call ? parent_place::member : parent_place::foreign;
  if (out.parent == 0) out.parent_at = parent_place::none;
  const bool is_detailed = !detailed_ || *detailed_ == out.trace;
  span_details details{.trace_state = is_detailed ? clean_state(state) : "",
                       .attributes = other_attributes(attributes, is_detailed),
                       .events = kept_events(from, is_detailed)};
  if (!is_detailed && out.source->kind == span_kind::server)  // Each connection has another one.
    std::erase_if(details.attributes,
                  [](const attribute& each) { return each.key == "net.peer.port"; });
  read_outcome(from, out, details);
  out.details = shared(std::move(details));
  return out;
}

std::shared_ptr<const span_details> span_builder::shared(span_details details) {
  if (!details.events.empty())  // Their times do not repeat.
    return std::make_shared<const span_details>(std::move(details));
  if (details.error.empty() && details.trace_state.empty() && details.attributes.empty())
    return nullptr;
  key_.clear();
  append_key(key_, details.error);
  append_key(key_, details.trace_state);
  append_key(key_, details.attributes);
  if (details_.size() == max_shared_details) details_.clear();
  std::shared_ptr<const span_details>& known = details_[key_];
  if (!known) known = std::make_shared<const span_details>(std::move(details));
  return known;
}

error read_otlp(const encoded_traces& traces, span_set& out) {
  const auto processes = messages_in(traces.bytes, otlp::Traces::kResourceSpansFieldNumber);
  if (!processes) return no_otlp();
  span_builder builder(out);
  for (const std::string_view each : *processes) {
    if (error problem = builder.add_encoded(each)) return problem;
  }
  return {};
}

}  // namespace troupe::tracing
