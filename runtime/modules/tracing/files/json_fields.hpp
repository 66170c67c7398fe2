#pragma once

#include <string>
#include <string_view>

#include "messages/tracing/otlp.pb.h"
#include "runtime/modules/tracing/files/json_cursor.hpp"

// The parts of OTLP's JSON. They also take what the JSON mapping of Protobuf writes: names with underscores, ids in
// base64, and enumerations by their names. They throw what a `json_cursor` throws.

namespace troupe::tracing {

/// An empty text is 0. Programs that have read a time into a double write it with an exponent.
[[nodiscard]] std::uint64_t unsigned_in(std::string_view text);

/// Zeros at the front may be missing. A text that is no id gives bytes of another size, which a `span_builder` rejects.
void set_id(std::string& out, std::string_view text, std::size_t size);

/// The number of "SPAN_KIND_SERVER", "SpanKind.SERVER", "server" or "2"; 0 for others.
[[nodiscard]] std::uint32_t kind_named(std::string_view text);

/// Adds an attribute or an event. Each one beyond a thousand replaces the last.
template <class Message>
[[nodiscard]] Message& add_limited(google::protobuf::RepeatedPtrField<Message>& list) {
  if (list.size() == 1000) list.RemoveLast();
  return *list.Add();
}

void read_otlp_resource(json_cursor& in, otlp::Resource& out);
void read_otlp_span(json_cursor& in, otlp::Span& out);

}  // namespace troupe::tracing
