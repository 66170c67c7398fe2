#pragma once

#include <google/protobuf/message.h>

#include <optional>
#include <string>

namespace troupe::http {

/// Returns the bytes that Protobuf's `MessageToJsonString` gives with `preserve_proto_field_names`.
/// `nullopt` means that the message has something unusual, and that the caller asks the converter.
[[nodiscard]] std::optional<std::string> write_plain_json(const google::protobuf::Message& message);

}  // namespace troupe::http
