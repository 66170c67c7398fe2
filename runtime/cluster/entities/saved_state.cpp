#include <troupe/saved_state.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <climits>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>

#include "runtime/cluster/entities/saved_fields.hpp"

namespace troupe::detail {
namespace {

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

// No serializer writes two members of a `oneof`, so all after the first were unknown to their last writer.
// NOLINTNEXTLINE(misc-no-recursion): `depth_left` bounds it
bool drop_replaced_members(const google::protobuf::Descriptor& type, saved_fields& fields,
                           int depth_left) {
  std::map<const google::protobuf::OneofDescriptor*, int> first_members;
  std::set<int> replaced;
  bool is_changed = false;
  for (int index = 0; index < fields.field_count() && depth_left >= 0; ++index) {
    saved_field& saved = *fields.mutable_field(index);
    const declared_field* const declared = type.FindFieldByNumber(saved.number());
    if (declared == nullptr) continue;
    const auto* const choice = declared->containing_oneof();
    if (choice != nullptr &&
        first_members.emplace(choice, saved.number()).first->second != saved.number())
      replaced.insert(saved.number());
    saved_fields nested;
    if (declared->type() == declared_field::TYPE_MESSAGE &&
        saved.type() == saved_field::TYPE_LENGTH_DELIMITED &&
        nested.ParseFromString(saved.length_delimited()) &&
        drop_replaced_members(*declared->message_type(), nested, depth_left - 1))
      is_changed |= nested.SerializeToString(saved.mutable_length_delimited());
  }
  for (const int number : replaced) fields.DeleteByNumber(number);
  return is_changed || !replaced.empty();
}

std::set<int> numbers_after_parsing(google::protobuf::MessageLite& message,
                                    const saved_fields& fields) {
  std::string bytes;
  saved_fields kept;
  std::set<int> numbers;
  if (!fields.SerializeToString(&bytes) || !message.ParsePartialFromString(bytes) ||
      !kept.ParseFromString(message.SerializePartialAsString()))
    return numbers;
  for (int index = 0; index < kept.field_count(); ++index)
    numbers.insert(kept.field(index).number());
  return numbers;
}

// Without a descriptor, two members of a `oneof` are known by the second one displacing the first.
bool drop_replaced_lite_members(const google::protobuf::MessageLite& prototype,
                                saved_fields& fields) {
  const std::unique_ptr<google::protobuf::MessageLite> message(prototype.New());
  std::set<int> checked = numbers_after_parsing(*message, fields);
  std::set<int> replaced;
  for (int first = 0; first < fields.field_count(); ++first) {
    const int number = fields.field(first).number();
    saved_fields pair;
    pair.AddField(fields.field(first));
    if (!checked.insert(number).second || !numbers_after_parsing(*message, pair).contains(number))
      continue;
    for (int second = first + 1; second < fields.field_count(); ++second) {
      pair.AddField(fields.field(second));
      if (!numbers_after_parsing(*message, pair).contains(number))
        replaced.insert(fields.field(second).number());
      pair.DeleteSubrange(1, 1);
    }
  }
  for (const int number : replaced) fields.DeleteByNumber(number);
  return !replaced.empty();
}

using field_path = std::vector<int>;  // the numbers that lead to a field

struct found_fields {
  std::map<field_path, std::size_t> counts;
  std::set<field_path> oneof_members;
  std::set<field_path> with_unknown;  // messages
};

std::size_t packed_values(const declared_field& field, const std::string& bytes) {
  switch (wire_type_of(field)) {
    case saved_field::TYPE_FIXED64: return bytes.size() / sizeof(std::uint64_t);
    case saved_field::TYPE_FIXED32: return bytes.size() / sizeof(std::uint32_t);
    default: return static_cast<std::size_t>(std::ranges::count_if(bytes, isascii));
  }
}

void count_field(const declared_field* declared, const saved_field& saved, const field_path& path,
                 found_fields& found) {
  const bool is_packed = declared != nullptr && declared->is_packable() &&
                         saved.type() == saved_field::TYPE_LENGTH_DELIMITED;
  found.counts[path] += is_packed ? packed_values(*declared, saved.length_delimited()) : 1;
  if (declared == nullptr) {
    found.with_unknown.emplace(path.begin(), path.end() - 1);
  } else if (declared->real_containing_oneof() != nullptr) {
    found.oneof_members.insert(path);
  }
}

// Without a descriptor, all bytes that can be a message count as one.
// NOLINTNEXTLINE(misc-no-recursion): the length of `path` bounds it
void count_fields(const google::protobuf::Descriptor* type, const saved_fields& fields,
                  field_path& path, found_fields& found) {
  for (int index = 0; index < fields.field_count() && std::ssize(path) <= max_depth(); ++index) {
    const saved_field& saved = fields.field(index);
    const declared_field* const declared =
        type == nullptr ? nullptr : type->FindFieldByNumber(saved.number());
    const auto* const nested_type = declared == nullptr ? nullptr : declared->message_type();
    const bool has_length = saved.type() == saved_field::TYPE_LENGTH_DELIMITED;
    path.push_back(saved.number());
    count_field(declared, saved, path, found);
    saved_fields nested;
    if (saved.type() == saved_field::TYPE_GROUP)
      count_fields(nested_type, saved.group(), path, found);
    if (has_length && (declared == nullptr || nested_type != nullptr) &&
        nested.ParseFromString(saved.length_delimited()))
      count_fields(nested_type, nested, path, found);
    path.pop_back();
  }
}

std::optional<found_fields> fields_in(const google::protobuf::MessageLite& prototype,
                                      const std::string& bytes) {
  saved_fields fields;
  if (!fields.ParseFromString(bytes)) return std::nullopt;
  found_fields found;
  field_path path;
  count_fields(descriptor_of(prototype), fields, path, found);
  return found;
}

}  // namespace

std::optional<std::string> without_replaced_members_for(
    const google::protobuf::MessageLite& prototype, const std::string& bytes) {
  saved_fields fields;
  if (!fields.ParseFromString(bytes)) return std::nullopt;
  const auto* const type = descriptor_of(prototype);
  const bool is_changed = type != nullptr ? drop_replaced_members(*type, fields, max_depth())
                                          : drop_replaced_lite_members(prototype, fields);
  std::string repaired;
  if (!is_changed || !fields.SerializeToString(&repaired)) return std::nullopt;
  return repaired;
}

bool keeps_fields_for(const google::protobuf::MessageLite& prototype, const std::string& stored,
                      const std::string& saved) {
  const std::optional<found_fields> before = fields_in(prototype, stored);
  std::optional<found_fields> after = fields_in(prototype, saved);
  if (!before || !after) return false;
  const auto is_kept = [&after](const auto& field) {
    return after->counts[field.first] >= field.second;
  };
  // An unknown field may be a member of the same `oneof`, which a new one would replace.
  const auto may_replace = [&before](const field_path& member) {
    return !before->counts.contains(member) &&
           before->with_unknown.contains({member.begin(), member.end() - 1});
  };
  return std::ranges::all_of(before->counts, is_kept) &&
         std::ranges::none_of(after->oneof_members, may_replace);
}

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
  const auto* const type = descriptor_of(prototype);
  if (type == nullptr) return check_lite_fields(prototype, fields);
  check_described_fields(*type, fields, max_depth());
}

}  // namespace troupe::detail
