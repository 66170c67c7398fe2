#include <troupe/saved_state.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <climits>
#include <memory>
#include <set>
#include <stdexcept>

namespace troupe::detail {
namespace {

using declared_field = google::protobuf::FieldDescriptor;
using saved_field = google::protobuf::UnknownField;
using saved_fields = google::protobuf::UnknownFieldSet;

[[noreturn]] void reject_saved_field(int number, std::string_view message_name) {
  throw std::runtime_error(concat(
      {"the saved state of the key has the field ", std::to_string(number),
       " with another wire type than ", message_name,
       ". It stays as it is: roll this release back, and give the changed field a new number"}));
}

saved_field::Type wire_type_of(const declared_field& field) {
  switch (field.type()) {
    case declared_field::TYPE_DOUBLE:
    case declared_field::TYPE_FIXED64:
    case declared_field::TYPE_SFIXED64: return saved_field::TYPE_FIXED64;
    case declared_field::TYPE_FLOAT:
    case declared_field::TYPE_FIXED32:
    case declared_field::TYPE_SFIXED32: return saved_field::TYPE_FIXED32;
    case declared_field::TYPE_STRING:
    case declared_field::TYPE_BYTES:
    case declared_field::TYPE_MESSAGE: return saved_field::TYPE_LENGTH_DELIMITED;
    case declared_field::TYPE_GROUP: return saved_field::TYPE_GROUP;
    default: return saved_field::TYPE_VARINT;
  }
}

// Bytes that are damaged or nested too deeply pass, because the parser rejects them next.
void check_described_fields(const google::protobuf::Descriptor& type, const saved_fields& fields,
                            int depth_left) {
  for (int index = 0; index < fields.field_count() && depth_left >= 0; ++index) {
    const saved_field& saved = fields.field(index);
    const declared_field* const declared = type.FindFieldByNumber(saved.number());
    if (declared == nullptr) continue;
    const bool is_packed =
        declared->is_packable() && saved.type() == saved_field::TYPE_LENGTH_DELIMITED;
    if (saved.type() != wire_type_of(*declared) && !is_packed)
      reject_saved_field(saved.number(), type.full_name());
    if (saved.type() == saved_field::TYPE_GROUP)
      check_described_fields(*declared->message_type(), saved.group(), depth_left - 1);
    saved_fields nested;
    if (declared->type() == declared_field::TYPE_MESSAGE &&
        nested.ParseFromString(saved.length_delimited()))
      check_described_fields(*declared->message_type(), nested, depth_left - 1);
  }
}

// A message writes the fields that it knows before all others. So it returns a field that follows one with a
// reserved number unchanged only if it does not know it.
bool knows_field(google::protobuf::MessageLite& message, const saved_field& field) {
  saved_fields sample;
  sample.AddVarint(declared_field::kFirstReservedNumber, 0);
  sample.AddField(field);
  std::string bytes;
  return sample.SerializeToString(&bytes) &&
         (!message.ParsePartialFromString(bytes) || message.SerializePartialAsString() != bytes);
}

// A type of the lite runtime has no descriptor, so only its outermost fields can be checked.
void check_lite_fields(const google::protobuf::MessageLite& prototype, const saved_fields& fields) {
  const std::unique_ptr<google::protobuf::MessageLite> message(prototype.New());
  std::set<int> checked;
  for (int index = 0; index < fields.field_count(); ++index) {
    const saved_field& saved = fields.field(index);
    if (!checked.insert(saved.number()).second || knows_field(*message, saved)) continue;
    saved_fields forms;
    forms.AddVarint(saved.number(), 0);
    forms.AddFixed32(saved.number(), 0);
    forms.AddFixed64(saved.number(), 0);
    forms.AddLengthDelimited(saved.number(), "");
    std::set<saved_field::Type> known;
    for (int form = 0; form < forms.field_count(); ++form) {
      if (knows_field(*message, forms.field(form))) known.insert(forms.field(form).type());
    }
    if (!known.empty() && !known.contains(saved.type()))
      reject_saved_field(saved.number(), prototype.GetTypeName());
  }
}

}  // namespace

std::string serialize_in_order(const google::protobuf::MessageLite& message) {
  const std::size_t size = message.ByteSizeLong();
  if (size > INT_MAX) throw std::length_error("the state of a key has more than 2 GiB");
  std::string bytes(size, '\0');
  {
    google::protobuf::io::ArrayOutputStream target(bytes.data(), static_cast<int>(size));
    google::protobuf::io::CodedOutputStream output(&target);
    output.SetSerializationDeterministic(true);
    message.SerializeWithCachedSizes(&output);
  }
  return bytes;
}

void check_wire_types_for(const google::protobuf::MessageLite& prototype,
                          const std::string& bytes) {
  saved_fields fields;
  if (!fields.ParseFromString(bytes)) return;
  const auto* const described = dynamic_cast<const google::protobuf::Message*>(&prototype);
  if (described == nullptr) return check_lite_fields(prototype, fields);
  check_described_fields(*described->GetDescriptor(), fields,
                         google::protobuf::io::CodedInputStream::GetDefaultRecursionLimit());
}

}  // namespace troupe::detail
