// Carries the fields of another release from a stored state into the next. <troupe/saved_state.hpp> has the rules.

#include <troupe/saved_state.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message_lite.h>
#include <google/protobuf/unknown_field_set.h>

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/cluster/entities/saved_fields.hpp"

namespace troupe::detail {
namespace {

using google::protobuf::Descriptor;

const declared_field* declaration_of(const Descriptor& type, int number) {
  const declared_field* const own = type.FindFieldByNumber(number);
  if (own != nullptr || !type.IsExtensionNumber(number)) return own;
  return type.file()->pool()->FindExtensionByNumber(&type, number);
}

bool is_foreign(const Descriptor& type, int number) {
  return declaration_of(type, number) == nullptr && !type.IsReservedNumber(number);
}

bool is_message(const declared_field* declared, const saved_field& field) {
  return declared != nullptr && declared->type() == declared_field::TYPE_MESSAGE &&
         field.type() == saved_field::TYPE_LENGTH_DELIMITED;
}

std::string bytes_of(const saved_fields& fields) {
  std::string bytes;
  return fields.SerializeToString(&bytes) ? bytes : std::string();
}

struct known_part {
  std::string bytes;
  bool has_foreign_fields = false;  // beside these
};

// NOLINTNEXTLINE(misc-no-recursion): `depth_left` bounds it
known_part known_part_of(const Descriptor& type, const std::string& bytes, int depth_left) {
  saved_fields fields;
  if (depth_left < 0 || !fields.ParseFromString(bytes)) return {bytes};
  saved_fields known;
  bool has_foreign_fields = false;
  for (int index = 0; index < fields.field_count(); ++index) {
    const saved_field& field = fields.field(index);
    const declared_field* const declared = declaration_of(type, field.number());
    has_foreign_fields |= is_foreign(type, field.number());
    if (is_message(declared, field)) {
      const known_part nested =
          known_part_of(*declared->message_type(), field.length_delimited(), depth_left - 1);
      has_foreign_fields |= nested.has_foreign_fields;
      known.AddLengthDelimited(field.number(), nested.bytes);
    } else if (declared != nullptr) {
      known.AddField(field);
    }
  }
  return {bytes_of(known), has_foreign_fields};
}

// By which a nested message is the same in two states. An element of a list has nothing but its content.
std::string identity_of(const declared_field& declared, const std::string& bytes, int depth_left) {
  if (!declared.is_repeated()) return {};
  if (!declared.is_map()) return known_part_of(*declared.message_type(), bytes, depth_left).bytes;
  saved_fields entry;
  if (!entry.ParseFromString(bytes)) return bytes;
  entry.DeleteByNumber(declared.message_type()->map_value()->number());
  return bytes_of(entry);
}

/// The indexes of the nested messages, by their numbers and identities.
using nested_messages = std::map<std::pair<int, std::string>, std::vector<int>>;

nested_messages messages_in(const Descriptor& type, const saved_fields& fields, int depth_left) {
  nested_messages found;
  for (int index = 0; index < fields.field_count(); ++index) {
    const saved_field& field = fields.field(index);
    const declared_field* const declared = declaration_of(type, field.number());
    if (is_message(declared, field))
      found[{field.number(), identity_of(*declared, field.length_delimited(), depth_left)}]
          .push_back(index);
  }
  return found;
}

// They follow all others, as if the message had kept them itself.
template <class IsForeign>
void append_missing(const saved_fields& stored, const IsForeign& is_wanted, saved_fields& saved) {
  std::set<int> present;
  for (int index = 0; index < saved.field_count(); ++index)
    present.insert(saved.field(index).number());
  for (int index = 0; index < stored.field_count(); ++index) {
    const saved_field& field = stored.field(index);
    if (!present.contains(field.number()) && is_wanted(field)) saved.AddField(field);
  }
}

// NOLINTNEXTLINE(misc-no-recursion): `depth_left` bounds it
void carry(const Descriptor& type, const std::string& stored, std::string& saved, int depth_left) {
  saved_fields before;
  saved_fields after;
  if (depth_left < 0 || stored == saved || !before.ParseFromString(stored) ||
      !after.ParseFromString(saved))
    return;
  const nested_messages sources = messages_in(type, before, depth_left - 1);
  for (const auto& [identity, indexes] : messages_in(type, after, depth_left - 1)) {
    const auto source = sources.find(identity);
    // If one of several equal elements has come or gone, nobody knows which.
    if (source == sources.end() || source->second.size() != indexes.size()) continue;
    const Descriptor& nested = *declaration_of(type, identity.first)->message_type();
    for (std::size_t position = 0; position < indexes.size(); ++position) {
      carry(nested, before.field(source->second[position]).length_delimited(),
            *after.mutable_field(indexes[position])->mutable_length_delimited(), depth_left - 1);
    }
  }
  append_missing(
      before, [&type](const saved_field& field) { return is_foreign(type, field.number()); },
      after);
  saved = bytes_of(after);
}

// A type of the lite runtime has no descriptor, so only its outermost fields are known, and no reserved number.
void carry_lite(const google::protobuf::MessageLite& prototype, const std::string& stored,
                std::string& saved) {
  saved_fields before;
  saved_fields after;
  if (!before.ParseFromString(stored) || !after.ParseFromString(saved)) return;
  const std::unique_ptr<google::protobuf::MessageLite> message(prototype.New());
  std::map<int, bool> are_foreign;
  const auto is_wanted = [&](const saved_field& field) {
    const auto [known, is_new] = are_foreign.try_emplace(field.number());
    if (is_new) known->second = !knows_field(*message, field);
    return known->second;
  };
  append_missing(before, is_wanted, after);
  saved = bytes_of(after);
}

}  // namespace

bool has_foreign_fields_for(const google::protobuf::MessageLite& prototype,
                            const std::string& bytes) {
  if (const Descriptor* const type = descriptor_of(prototype))
    return known_part_of(*type, bytes, max_depth()).has_foreign_fields;
  std::string foreign;
  carry_lite(prototype, bytes, foreign);
  return !foreign.empty();
}

void carry_foreign_fields_for(const google::protobuf::MessageLite& prototype,
                              const std::string& stored, std::string& saved) {
  const Descriptor* const type = descriptor_of(prototype);
  type != nullptr ? carry(*type, stored, saved, max_depth()) : carry_lite(prototype, stored, saved);
}

}  // namespace troupe::detail
