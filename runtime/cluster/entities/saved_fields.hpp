#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>
#include <google/protobuf/message_lite.h>
#include <google/protobuf/unknown_field_set.h>

#include <string>

// How the functions of <troupe/saved_state.hpp> look at the fields of a state.

namespace troupe::detail {

using declared_field = google::protobuf::FieldDescriptor;
using saved_field = google::protobuf::UnknownField;
using saved_fields = google::protobuf::UnknownFieldSet;

/// Null for a type of the lite runtime.
[[nodiscard]] inline const google::protobuf::Descriptor* descriptor_of(
    const google::protobuf::MessageLite& prototype) {
  const auto* const described = dynamic_cast<const google::protobuf::Message*>(&prototype);
  return described == nullptr ? nullptr : described->GetDescriptor();
}

[[nodiscard]] inline int max_depth() {
  return google::protobuf::io::CodedInputStream::GetDefaultRecursionLimit();
}

/// It overwrites the message. That writes the fields that it knows before all others, so it returns a field that follows
/// one with a reserved number unchanged only if it does not know it.
[[nodiscard]] inline bool knows_field(google::protobuf::MessageLite& message,
                                      const saved_field& field) {
  saved_fields sample;
  sample.AddVarint(declared_field::kFirstReservedNumber, 0);
  sample.AddField(field);
  std::string bytes;
  return sample.SerializeToString(&bytes) &&
         (!message.ParsePartialFromString(bytes) || message.SerializePartialAsString() != bytes);
}

}  // namespace troupe::detail
