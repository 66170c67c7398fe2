#include "runtime/modules/tracing/files/json_fields.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>

#include "messages/codecs/base64.hpp"

namespace troupe::tracing {
namespace {

using attribute_messages = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

[[noreturn]] void reject_value(std::string_view text, std::string_view expected) {
  throw std::invalid_argument(concat({tables::quoted_cell(text), " is not ", expected}));
}

constexpr bool is_either(std::string_view name, std::string_view camel_case,
                         std::string_view snake_case) {
  return name == camel_case || name == snake_case;
}

std::optional<std::uint32_t> enumeration_in(std::string_view text,
                                            std::initializer_list<std::string_view> names) {
  if (text.empty()) return 0;
  if (text.ends_with(".0")) text.remove_suffix(2);
  if (const auto number = parse_number<std::uint32_t>(text)) return number;
  const auto* const found = std::ranges::find_if(names, [&](std::string_view name) {
    return equal_ignoring_case(name, text.substr(text.size() - std::min(text.size(), name.size())));
  });
  if (found == names.end()) return std::nullopt;
  return static_cast<std::uint32_t>(found - names.begin());
}

std::optional<std::uint32_t> kind_in(std::string_view text) {
  return enumeration_in(text,
                        {"UNSPECIFIED", "INTERNAL", "SERVER", "CLIENT", "PRODUCER", "CONSUMER"});
}

std::uint32_t required(std::optional<std::uint32_t> number, std::string_view text) {
  if (!number) reject_value(text, "a kind or a status of OTLP");
  return *number;
}

// A number that does not fit stays a text.
void read_value_member(json_cursor& in, std::string_view name, otlp::AnyValue& out) {
  const bool is_integer = is_either(name, "intValue", "int_value");
  const bool is_double = is_either(name, "doubleValue", "double_value");
  const bool is_flag = is_either(name, "boolValue", "bool_value");
  if (!is_integer && !is_double && !is_flag && !is_either(name, "stringValue", "string_value")) {
    std::string copy = concat({"{\"", name, "\":"});  // an array, a map or bytes
    if (in.peek() == 'n') return in.skip();
    in.skip(&copy);
    return out.set_string_value(copy.append("}"));
  }
  if (in.peek() == 'n') return in.skip();
  const std::string_view text = in.text();
  if (is_flag) return out.set_bool_value(text == "true");
  if (const auto integer = is_integer ? parse_number<std::int64_t>(text) : std::nullopt)
    return out.set_int_value(*integer);
  if (const auto number = is_double ? parse_number<double>(text) : std::nullopt)
    return out.set_double_value(*number);
  out.mutable_string_value()->assign(text);
}

void read_attribute_member(json_cursor& in, std::string_view name, otlp::KeyValue& out) {
  if (name == "key") {
    out.mutable_key()->assign(in.text());
  } else if (name == "value") {
    in.members([&](std::string_view type) { read_value_member(in, type, *out.mutable_value()); });
  } else {
    in.skip();
  }
}

void read_otlp_attributes(json_cursor& in, attribute_messages& out) {
  in.items([&] {
    otlp::KeyValue& added = add_limited(out);
    in.members([&](std::string_view name) { read_attribute_member(in, name, added); });
  });
}

void read_event_member(json_cursor& in, std::string_view name, otlp::Event& out) {
  if (name == "attributes") return read_otlp_attributes(in, *out.mutable_attributes());
  if (is_either(name, "timeUnixNano", "time_unix_nano"))
    return out.set_time_unix_nano(unsigned_in(in.text()));
  if (name != "name") return in.skip();
  out.mutable_name()->assign(in.text());
}

void read_status_member(json_cursor& in, std::string_view name, otlp::Status& out) {
  if (name == "message") {
    out.mutable_message()->assign(in.text());
  } else if (name == "code") {
    const std::string_view text = in.text();
    out.set_code(required(enumeration_in(text, {"UNSET", "OK", "ERROR"}), text));
  } else {
    in.skip();
  }
}

void read_nested_member(json_cursor& in, std::string_view name, otlp::Span& out) {
  if (name == "attributes") return read_otlp_attributes(in, *out.mutable_attributes());
  if (name == "status")
    return in.members(
        [&](std::string_view part) { read_status_member(in, part, *out.mutable_status()); });
  if (name != "events") return in.skip();
  in.items([&] {
    otlp::Event& added = add_limited(*out.mutable_events());
    in.members([&](std::string_view part) { read_event_member(in, part, added); });
  });
}

void read_span_member(json_cursor& in, std::string_view name, otlp::Span& out) {
  if (is_either(name, "traceId", "trace_id")) {
    set_id(*out.mutable_trace_id(), in.text(), 16);
  } else if (is_either(name, "spanId", "span_id")) {
    set_id(*out.mutable_span_id(), in.text(), 8);
  } else if (is_either(name, "parentSpanId", "parent_span_id")) {
    set_id(*out.mutable_parent_span_id(), in.text(), 8);
  } else if (name == "name") {
    out.mutable_name()->assign(in.text());
  } else if (name == "kind") {
    const std::string_view text = in.text();
    out.set_kind(required(kind_in(text), text));
  } else if (is_either(name, "startTimeUnixNano", "start_time_unix_nano")) {
    out.set_start_time_unix_nano(unsigned_in(in.text()));
  } else if (is_either(name, "endTimeUnixNano", "end_time_unix_nano")) {
    out.set_end_time_unix_nano(unsigned_in(in.text()));
  } else if (is_either(name, "traceState", "trace_state")) {
    out.mutable_trace_state()->assign(in.text());
  } else if (name == "flags") {
    out.set_flags(static_cast<std::uint32_t>(unsigned_in(in.text())));
  } else {
    read_nested_member(in, name, out);
  }
}

constexpr std::size_t as_index(char c) { return static_cast<unsigned char>(c); }

// By a table, since ids can be a third of a file.
bool decode_hex_id(std::string_view digits, std::span<char> out) {
  constexpr unsigned no_digit = 0x10;
  static constexpr auto values = [] {
    std::array<std::uint8_t, 256> table{};
    table.fill(no_digit);
    for (std::uint8_t value = 0; value < 16; ++value)
      table[as_index("0123456789abcdef"[value])] = table[as_index("0123456789ABCDEF"[value])] =
          value;
    return table;
  }();
  if (digits.size() > 2 * out.size()) return false;
  std::size_t left = digits.size();
  unsigned seen = 0;
  for (std::size_t index = out.size(); index-- > 0;) {
    const unsigned low = left > 0 ? values[as_index(digits[--left])] : 0U;
    const unsigned high = left > 0 ? values[as_index(digits[--left])] : 0U;
    seen |= low | high;
    out[index] = static_cast<char>(high << 4U | low);
  }
  return (seen & no_digit) == 0;
}

}  // namespace

std::uint64_t unsigned_in(std::string_view text) {
  if (text.empty()) return 0;
  if (const auto number = parse_number<std::uint64_t>(text)) return *number;
  const auto number = parse_number<double>(text);
  if (number && *number >= 0 && *number < 1e19) return static_cast<std::uint64_t>(*number);
  reject_value(text, "the number that is expected there");
}

void set_id(std::string& out, std::string_view text, std::size_t size) {
  out.resize(text.empty() ? 0 : size);
  if (text.empty() || decode_hex_id(text, out)) return;
  const bool has_size = text.size() == (size + 2) / 3 * 4 && text.ends_with('=');
  out = has_size ? codecs::decode_base64(text).value_or("?") : "?";
}

std::uint32_t kind_named(std::string_view text) { return kind_in(text).value_or(0); }

void read_otlp_resource(json_cursor& in, otlp::Resource& out) {
  out.Clear();
  in.members([&](std::string_view name) {
    if (name != "attributes") return in.skip();
    read_otlp_attributes(in, *out.mutable_attributes());
  });
}

void read_otlp_span(json_cursor& in, otlp::Span& out) {
  out.Clear();
  in.members([&](std::string_view name) { read_span_member(in, name, out); });
}

}  // namespace troupe::tracing
