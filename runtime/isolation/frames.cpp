#include "runtime/isolation/frames.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "messages/failure_rules.hpp"

namespace troupe::isolation {
namespace {

static_assert(std::endian::native == std::endian::little, "numbers are copied as they are");

constexpr std::string_view head_mark = "TRP";
constexpr std::string_view end_mark = "END\n";
constexpr std::size_t head_mark_offset = 5;
constexpr std::size_t header_bytes = 16;
constexpr std::uint32_t max_list_items = 1024;
constexpr std::size_t max_idle_buffer_bytes = 1U << 20U;
// Sums and differences of such times cannot overflow.
constexpr auto max_nanoseconds = static_cast<std::uint64_t>(time_limit::century.count());

[[noreturn]] void reject_frame(std::string_view reason) {
  throw protocol_error(concat({"has broken the protocol: ", reason}));
}

class body_writer {
 public:
  static constexpr bool reads = false;

  explicit body_writer(std::string& out) : out_(out) {}

  template <class Number>
  void number(const Number& value) {
    out_.append(std::bit_cast<std::array<char, sizeof value>>(value).data(), sizeof value);
  }
  void text(std::string_view value) {
    number(static_cast<std::uint32_t>(value.size()));
    out_.append(value);
  }
  [[nodiscard]] static bool has_more() { return true; }

 private:
  std::string& out_;
};

class body_reader {
 public:
  static constexpr bool reads = true;

  explicit body_reader(std::string_view body) : rest_(body) {}

  template <class Number>
  void number(Number& value) {
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
  }
  template <class Text>
  void text(Text& value) {
    std::uint32_t size = 0;
    number(size);
    value = take(size);
  }
  [[nodiscard]] bool has_more() const { return !rest_.empty(); }

 private:
  std::string_view take(std::size_t size) {
    if (size > rest_.size()) reject_frame("a frame ends within a field");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::string_view rest_;
};

// Each layout stands once, for both directions. The values are const when they are written.

template <class Value, class Type>
concept holds = std::same_as<std::remove_const_t<Value>, Type>;

// The first flag is the lowest bit of the byte.
template <class Io, class... Flag>
void flag_field(Io& io, Flag&... values) {
  unsigned bits = 0;
  unsigned bit = 0;
  ((bits |= (values ? 1U : 0U) << bit++), ...);
  auto byte = static_cast<std::uint8_t>(bits);
  io.number(byte);
  if constexpr (Io::reads) {
    unsigned position = 0;
    ((values = (byte & (1U << position++)) != 0), ...);
  }
}

template <class Io, class Enum>
void enum_field(Io& io, Enum& value, std::remove_const_t<Enum> last) {
  io.number(value);
  if (Io::reads && value > last) reject_frame("a level, a priority or a fault is out of range");
}

template <class Io, holds<duration> Period>
void field(Io& io, Period& value) {
  auto count = static_cast<std::uint64_t>(std::max(value, duration{0}).count());
  io.number(count);
  if constexpr (Io::reads) value = duration(std::min(count, max_nanoseconds));
}

template <class Io, holds<time_point> Time>
void field(Io& io, Time& value) {
  duration since_boot = value.time_since_epoch();
  field(io, since_boot);
  if constexpr (Io::reads) value = time_point(since_boot);
}

errc code_named(std::string_view name) {
  if (name.empty()) return errc::none;
  for (auto code = errc::crashed; code <= errc::internal; code = errc(static_cast<int>(code) + 1)) {
    if (to_string(code) == name) return code;
  }
  reject_frame(concat({"there is no error code '", clean_text(name.substr(0, 40)), "'"}));
}

template <class Io, holds<errc> Code>
void field(Io& io, Code& value) {
  std::string_view name = value == errc::none ? std::string_view() : to_string(value);
  io.text(name);
  if constexpr (Io::reads) value = code_named(name);
}

template <class Io, holds<trace_id> Trace>
void field(Io& io, Trace& value) {
  constexpr std::array flags{&trace_position::is_decided, &trace_position::is_sampled,
                             &trace_position::awaits_end, &trace_position::is_random};
  io.number(value.high);
  io.number(value.low);
  io.number(value.position.span);
  io.number(value.position.probability);
  unsigned bits = 0;
  for (std::size_t bit = 0; bit < flags.size(); ++bit)
    bits |= (value.position.*flags.at(bit) ? 1U : 0U) << bit;
  auto byte = static_cast<std::uint8_t>(bits);
  io.number(byte);
  if constexpr (Io::reads) {
    for (std::size_t bit = 0; bit < flags.size(); ++bit)
      value.position.*flags.at(bit) = (byte & (1U << bit)) != 0;
    const float probability = value.position.probability;
    value.position.probability = probability > 0 && probability <= 1 ? probability : 1;
  }
}

template <class Io, holds<wire_context> Context>
void field(Io& io, Context& value) {
  field(io, value.deadline);
  io.number(value.id.value);
  field(io, value.trace);
  enum_field(io, value.priority, call_priority::urgent);
  io.text(value.caller);
  io.text(value.routing_key);
  io.text(value.trace_state);
}

// It stands apart, so that a worker which copies the context into its calls does not pass it on.
template <class Io, holds<wire_context> Context>
void identity_field(Io& io, Context& value, bool is_last = true) {
  if (Io::reads ? !io.has_more() : is_last && value.idempotency_key.empty()) return;
  io.text(value.idempotency_key);
  flag_field(io, value.accepts_changed_request);
}

template <class Io, class List, class Item>
void list_field(Io& io, List& list, const Item& item) {
  auto count = static_cast<std::uint32_t>(std::min<std::size_t>(list.size(), max_list_items));
  io.number(count);
  if (count > max_list_items) reject_frame("a list has more than 1024 items");
  if constexpr (Io::reads) list.resize(count);
  for (std::size_t index = 0; index < count; ++index) item(list[index]);
}

void pairs_field(auto& io, auto& pairs) {
  list_field(io, pairs, [&io](auto& pair) {
    io.text(pair.first);
    io.text(pair.second);
  });
}

template <class Io, holds<span_attribute> Attribute>
void field(Io& io, Attribute& value) {
  io.text(value.key);
  auto type = static_cast<std::uint8_t>(value.value.index());
  io.number(type);
  if constexpr (Io::reads) {
    const std::array<span_value, 4> blanks{std::string(), std::int64_t{0}, 0.0, false};
    if (type >= blanks.size()) reject_frame("an attribute has an unknown type");
    value.value = blanks.at(type);
  }
  if (auto* text = std::get_if<std::string>(&value.value)) io.text(*text);
  if (auto* integer = std::get_if<std::int64_t>(&value.value)) io.number(*integer);
  if (auto* real = std::get_if<double>(&value.value)) io.number(*real);
  if (auto* truth = std::get_if<bool>(&value.value)) flag_field(io, *truth);
}

void layout(auto& io, holds<start_message> auto& message) {
  io.number(message.protocol);
  io.text(message.service);
  io.text(message.version);
  io.number(message.max_message_bytes);
  io.number(message.min_log_level);
  flag_field(io, message.never_repeats);
  io.number(message.seed);
  io.number(message.number);
  field(io, message.default_deadline);
  if (io.has_more()) flag_field(io, message.takes_metrics);
}

void layout(auto& io, holds<hello_message> auto& message) {
  io.number(message.protocol_version);
  if (message.protocol_version != protocol_version) return;  // The rest may differ.
  io.text(message.request_type);
  io.text(message.response_type);
  flag_field(io, message.takes_batches, message.streams, message.is_concurrent);
  io.text(message.schema);
  if (io.has_more()) io.text(message.json_schema);
}

void layout(auto& io, holds<request_message> auto& message) {
  field(io, message.context);
  enum_field(io, message.fault, process_fault::leak);
  io.text(message.payload);
  flag_field(io, message.is_cancellable);
  identity_field(io, message.context, message.credit == 0);
  if (io.reads ? io.has_more() : message.credit > 0) io.number(message.credit);
}

void layout(auto& io, holds<batch_message> auto& message) { io.number(message.count); }
void layout(auto& io, holds<response_message> auto& message) { io.text(message.payload); }
void layout(auto& /*io*/, holds<cancel_message> auto& /*message*/) {}
void layout(auto& io, holds<crash_message> auto& message) { io.text(message.reason); }
void layout(auto& io, holds<chunk_message> auto& message) { io.text(message.payload); }
void layout(auto& io, holds<credit_message> auto& message) { io.number(message.chunks); }

void layout(auto& io, holds<metric_message> auto& message) {
  io.number(message.type);
  io.text(message.name);
  io.text(message.help);
  pairs_field(io, message.labels);
  io.number(message.value);
  list_field(io, message.bounds, [&io](auto& bound) { io.number(bound); });
}

template <class Io>
void layout(Io& io, holds<error_message> auto& message) {
  field(io, message.code);
  if (io.reads && message.code == errc::none) reject_frame("an error has no code");
  io.text(message.text);
  field(io, message.retry_after);
  if (io.has_more()) flag_field(io, message.may_have_run);
  if (io.has_more()) io.number(message.cause);
  if (io.has_more()) flag_field(io, message.is_passed_on);
  if constexpr (Io::reads)
    message.cause = cause_of_number(static_cast<std::uint8_t>(message.cause));
}

void layout(auto& io, holds<log_message> auto& message) {
  enum_field(io, message.level, log_level::error);
  io.text(message.event);
  io.number(message.ids.request.value);
  io.number(message.ids.trace.high);
  io.number(message.ids.trace.low);
  pairs_field(io, message.fields);
}

void layout(auto& io, holds<span_message> auto& message) {
  field(io, message.trace);
  io.number(message.parent);
  field(io, message.start);
  field(io, message.end);
  io.text(message.name);
  field(io, message.code);
  list_field(io, message.attributes, [&io](auto& attribute) { field(io, attribute); });
  list_field(io, message.events, [&io](auto& event) {
    io.text(event.name);
    field(io, event.offset);
  });
}

void layout(auto& io, holds<call_message> auto& message) {
  io.text(message.service);
  io.text(message.request_type);
  io.text(message.response_type);
  field(io, message.context);
  io.text(message.payload);
  if (io.has_more()) io.text(message.version);
  identity_field(io, message.context);
}

}  // namespace

void frame_reader::append(std::string_view bytes) {
  buffer_.erase(0, std::exchange(offset_, 0));
  if (buffer_.empty() && buffer_.capacity() > max_idle_buffer_bytes) buffer_.shrink_to_fit();
  buffer_.append(bytes);
}

std::optional<frame> frame_reader::next() {
  const std::string_view rest = std::string_view(buffer_).substr(offset_);
  if (rest.size() < header_bytes) return std::nullopt;
  std::uint32_t size = 0;
  std::array<char, head_mark.size()> mark{};
  frame out;
  body_reader header(rest);
  header.number(size);
  header.number(out.kind);
  header.number(mark);
  header.number(out.id);
  if (rest.substr(head_mark_offset, mark.size()) != head_mark)
    reject_frame(concat({"'", clean_text(rest.substr(0, header_bytes)), "' is no frame"}));
  if (out.kind < frame_kind::start || out.kind > frame_kind::metric)
    reject_frame(
        concat({"there is no frame of kind ", std::to_string(static_cast<int>(out.kind))}));
  if (size > max_payload_bytes_ + max_overhead_bytes) {
    reject_frame(
        concat({"a frame has ", std::to_string(size), " bytes, and isolation.max_message_bytes is ",
                std::to_string(max_payload_bytes_)}));
  }
  if (rest.size() < header_bytes + size + end_mark.size()) return std::nullopt;
  if (rest.substr(header_bytes + size, end_mark.size()) != end_mark)
    reject_frame("a frame does not end where its size says");
  out.body = rest.substr(header_bytes, size);
  offset_ += header_bytes + size + end_mark.size();
  return out;
}

template <class Message>
void append_frame(std::string& out, std::uint64_t id, const Message& message) {
  const std::size_t begin = out.size();
  body_writer writer(out);
  writer.number(std::uint32_t{0});
  writer.number(Message::kind);
  out.append(head_mark);
  writer.number(id);
  layout(writer, message);
  const auto size = static_cast<std::uint32_t>(out.size() - begin - header_bytes);
  std::memcpy(&out[begin], &size, sizeof size);
  out.append(end_mark);
}

template <class Message>
Message read_body(const frame& whole) {
  if (whole.kind != Message::kind) {
    reject_frame(
        concat({"a frame of kind ", std::to_string(static_cast<int>(whole.kind)),
                " came in place of kind ", std::to_string(static_cast<int>(Message::kind))}));
  }
  Message message;
  body_reader reader(whole.body);
  layout(reader, message);
  return message;
}

template void append_frame(std::string&, std::uint64_t, const start_message&);
template start_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const hello_message&);
template hello_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const request_message&);
template request_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const batch_message&);
template batch_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const response_message&);
template response_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const error_message&);
template error_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const cancel_message&);
template cancel_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const log_message&);
template log_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const span_message&);
template span_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const call_message&);
template call_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const crash_message&);
template crash_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const chunk_message&);
template chunk_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const credit_message&);
template credit_message read_body(const frame&);
template void append_frame(std::string&, std::uint64_t, const metric_message&);
template metric_message read_body(const frame&);

}  // namespace troupe::isolation
