#include "actors/apps/discovery/pipeline/encodings/proto_export.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

namespace troupe::encodings {
namespace {

std::string scalar_name(const protobuf_field& entry) {
  if (entry.kind == value_kind::varint) return "int64";
  if (entry.kind == value_kind::text) return "string";
  if (entry.wire == wire_type::delimited) return "bytes";
  const bool is_wide = entry.wire == wire_type::fixed64;
  if (entry.kind == value_kind::real) return is_wide ? "double" : "float";
  return concat({entry.is_signed ? "s" : "", is_wide ? "fixed64" : "fixed32"});
}

/// Returns why a schema cannot have a field, or "". protoc then prints it by its number.
std::string_view obstacle_to(const protobuf_field& entry, const protobuf_schema& fields) {
  if (entry.number >= 19'000 && entry.number <= 19'999) return "its number is reserved";
  const auto same = std::ranges::equal_range(fields, entry.number, {}, &protobuf_field::number);
  return same.size() > 1 ? "it has several wire types" : "";
}

std::string packed_comment(const protobuf_field& entry) {
  if (!entry.packed_range) return "";
  return concat({"  // or packed numbers from ", std::to_string(entry.packed_range->first), " to ",
                 std::to_string(entry.packed_range->second)});
}

/// Nested messages follow at the top level, since protoc limits how deeply declarations nest.
std::string message_text(const std::string& name, const protobuf_schema& fields) {
  std::string text = concat({"message ", name, " {\n"});
  std::string nested;
  for (const protobuf_field& entry : fields) {
    const std::string number = std::to_string(entry.number);
    std::string type = scalar_name(entry);
    if (const std::string_view obstacle = obstacle_to(entry, fields); !obstacle.empty()) {
      text += concat({"  // Field ", number, " (", type, ") is left out: ", obstacle, ".\n"});
      continue;
    }
    if (entry.kind == value_kind::record) {
      const std::string inner = concat({name, "_F", number});
      nested += concat({"\n", message_text(inner, entry.fields)});
      if (entry.has_other_content) text += concat({"  // Most of its values are a ", inner, ".\n"});
      if (!entry.has_other_content) type = inner;
    }
    text += concat({entry.is_repeated ? "  repeated " : "  optional ", type, " field_", number,
                    " = ", number, ";", packed_comment(entry), "\n"});
  }
  return concat({text, "}\n", nested});
}

}  // namespace

std::string export_proto(std::span<const proto_message> messages) {
  std::string text =
      "// Inferred by Troupe. The wire has no names, and does not tell int64 from sint64, bool or "
      "an enum.\n"
      "syntax = \"proto2\";\n";
  parser::unique_names names;
  for (const auto& [group, type] : messages) {
    std::string name =
        names.take(type.name.empty() ? "message" : type.name.substr(0, type.name.find(',')));
    name[0] = static_cast<char>(name[0] - 'a' + 'A');
    text += concat({"\n// ", clean_text(group), ": ", describe(type.where), ", in ",
                    std::to_string(type.decoded.size()), " of ", std::to_string(type.message_count),
                    " messages.\n", message_text(name, type.schema)});
  }
  return text;
}

}  // namespace troupe::encodings
