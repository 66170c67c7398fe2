#pragma once

#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>

#include <array>
#include <cctype>
#include <memory>
#include <stdexcept>

#include "runtime/http/plain_json_reader.hpp"
#include "runtime/http/plain_json_writer.hpp"

// Messages with all field types, and the comparison of plain JSON with Protobuf's converter.

namespace troupe::http::json_reference {

namespace protobuf = google::protobuf;
using message_ptr = std::unique_ptr<protobuf::Message>;

// The first twelve can be the keys of a map.
inline constexpr std::array plain_types{
    "int32",    "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32",
    "sfixed64", "bool",  "string", "bytes",  "float",  "double", "Color",   "Part"};
inline constexpr std::array well_known_types{
    "Any",        "Duration",    "Timestamp",  "FieldMask",  "Struct",      "Value",
    "ListValue",  "NullValue",   "Empty",      "BoolValue",  "BytesValue",  "StringValue",
    "FloatValue", "DoubleValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value"};

/// The packages `proto2` and `proto3`. For each type T, `of_T` has it in every kind of field. They
/// are made at run time, because generated code for them would be slow to compile.
class schemas {
 public:
  schemas() {
    add("proto2", R"(
      message_type { name: "Part"
        field { name: "id" number: 1 type: TYPE_INT32 label: LABEL_REQUIRED }
        field { name: "text" number: 2 type: TYPE_STRING default_value: "x" } }
      message_type { name: "Unusual"
        field { name: "b" number: 2 type: TYPE_INT32 json_name: "c" }
        field { name: "a" number: 1 type: TYPE_INT32 json_name: "b" }
        field { name: "group" number: 3 type: TYPE_GROUP type_name: "Part" }
        extension_range { start: 9 end: 10 } }
      extension { name: "added" number: 9 type: TYPE_INT32 extendee: "Unusual" })");
    add("proto3", R"(
      message_type { name: "Part"
        field { name: "id" number: 1 type: TYPE_INT32 }
        field { name: "text" number: 2 type: TYPE_STRING } })");
  }

  [[nodiscard]] message_ptr make(const std::string& name) {
    return message_ptr(factory_.GetPrototype(pool_.FindMessageTypeByName(name))->New());
  }

 private:
  static std::string type_text(std::string type) {
    if (std::isupper(type.front()) != 0 || type.front() == '.') return "type_name: '" + type + "'";
    for (char& letter : type) letter = static_cast<char>(std::toupper(letter));
    return "type: TYPE_" + type;
  }

  static std::string holder(bool is_proto3, const std::string& type, const std::string& key) {
    std::string text = R"(
      message_type { name: "of_$NAME" oneof_decl { name: "choice" } $ONEOF
        field { name: "with_presence" number: 2 $TYPE $OPTIONAL }
        field { name: "single" number: 1 $TYPE }
        field { name: "list" number: 3 $TYPE label: LABEL_REPEATED }
        field { name: "unpacked" number: 536870911 $TYPE label: LABEL_REPEATED options { packed: false } }
        field { name: "left" number: 4 $TYPE oneof_index: 0 }
        field { name: "right" number: 16 $TYPE oneof_index: 0 }
        field { name: "table" number: 2048 type_name: "TableEntry" label: LABEL_REPEATED }
        field { name: "child" number: 5 type_name: "of_$NAME" }
        field { name: "children" number: 6 type_name: "ChildrenEntry" label: LABEL_REPEATED }
        nested_type { name: "TableEntry" options { map_entry: true }
          field { name: "key" number: 1 $KEY }
          field { name: "value" number: 2 $TYPE } }
        nested_type { name: "ChildrenEntry" options { map_entry: true }
          field { name: "key" number: 1 type: TYPE_STRING }
          field { name: "value" number: 2 type_name: "of_$NAME" } } })";
    const auto fill = [&](const char* name, const std::string& value) {
      text = protobuf::StringReplace(text, name, value, true);
    };
    fill("$NAME", type.substr(type.rfind('.') + 1));
    fill("$TYPE", type_text(type));
    fill("$KEY", type_text(key));
    fill("$ONEOF", is_proto3 ? "oneof_decl { name: '_with_presence' }" : "");
    fill("$OPTIONAL", is_proto3 ? "oneof_index: 1 proto3_optional: true" : "");
    return text;
  }

  void add(const std::string& syntax, std::string text) {
    text += R"(
      enum_type { name: "Color" options { allow_alias: true }
        value { name: "NONE" number: 0 } value { name: "DARK" number: -1 }
        value { name: "RED" number: 1 } value { name: "ROUGE" number: 1 } })";
    for (const char* key : {"name", "package", "syntax"})
      text += concat({key, ": '", syntax, "' "});
    for (const char* name :
         {"any", "duration", "timestamp", "field_mask", "struct", "empty", "wrappers"})
      text += concat({"dependency: 'google/protobuf/", name, ".proto' "});
    const bool is_proto3 = syntax == "proto3";
    for (std::size_t index = 0; index < plain_types.size(); ++index)
      text += holder(is_proto3, plain_types[index], index < 12 ? plain_types[index] : "string");
    for (const char* type : well_known_types)
      text += holder(is_proto3, concat({".google.protobuf.", type}), "string");
    protobuf::FileDescriptorProto file;
    if (!protobuf::TextFormat::ParseFromString(text, &file) || pool_.BuildFile(file) == nullptr)
      throw std::logic_error("this schema is invalid: " + text);
  }

  protobuf::DescriptorPool pool_{protobuf::DescriptorPool::generated_pool()};
  protobuf::DynamicMessageFactory factory_;
};

/// Equal bytes mean equal presence, unknown fields and signs of zero.
inline std::string sorted_bytes(const protobuf::Message& message) {
  std::string bytes;
  {
    protobuf::io::StringOutputStream stream(&bytes);
    protobuf::io::CodedOutputStream output(&stream);
    output.SetSerializationDeterministic(true);
    message.SerializePartialToCodedStream(&output);
  }
  return bytes;
}

inline std::optional<std::string> converted(const protobuf::Message& message) {
  protobuf::util::JsonPrintOptions style;
  style.preserve_proto_field_names = true;
  std::string json;
  if (!protobuf::util::MessageToJsonString(message, &json, style).ok()) return std::nullopt;
  return json;
}

/// Returns whether the message is plain. Throws if it is, and the converter writes other bytes.
inline bool compare_writing(const protobuf::Message& message) {
  const std::optional<std::string> json = write_plain_json(message);
  if (!json || json == converted(message)) return json.has_value();
  throw std::logic_error(concat({message.GetTypeName(), " is written as ", *json, ", not as ",
                                 converted(message).value_or("an error")}));
}

/// Returns whether the text is plain. Throws if it is, and the converter rejects it or reads
/// something else.
inline bool compare_reading(const std::string& json, protobuf::Message& message) {
  if (!read_plain_json(json, message)) return false;
  const message_ptr expected(message.New());
  const auto status = protobuf::util::JsonStringToMessage(json, expected.get());
  if (status.ok() && sorted_bytes(message) == sorted_bytes(*expected)) return true;
  throw std::logic_error(
      concat({message.GetTypeName(), " ", json, " is read as ", message.ShortDebugString(),
              ", not as ", status.ToString(), " ", expected->ShortDebugString()}));
}

}  // namespace troupe::http::json_reference
