#include "runtime/modules/rollouts/message_changes.hpp"

#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

// CMakeLists.txt has the linker ask for it, since a weak reference takes nothing from an archive.
extern "C" const bool troupe_compares_fields = true;

namespace troupe::rollouts {
namespace {

using message_proto = google::protobuf::DescriptorProto;
using enum_proto = google::protobuf::EnumDescriptorProto;
using field_proto = google::protobuf::FieldDescriptorProto;

/// The types of a schema, by names like ".shop.Order". It refers to `files`.
struct type_index {
  explicit type_index(const google::protobuf::FileDescriptorSet& files) {
    for (const auto& file : files.file())
      add(file.package().empty() ? "" : concat({".", file.package()}), file.message_type(),
          file.enum_type());
  }

  template <class Messages, class Enums>
  void add(const std::string& scope, const Messages& inner_messages, const Enums& inner_enums) {
    for (const enum_proto& type : inner_enums) enums[concat({scope, ".", type.name()})] = &type;
    for (const message_proto& type : inner_messages) {
      const std::string name = concat({scope, ".", type.name()});
      messages[name] = &type;
      add(name, type.nested_type(), type.enum_type());
    }
  }

  std::map<std::string, const message_proto*> messages;
  std::map<std::string, const enum_proto*> enums;
};

void add_with_imports(const google::protobuf::FileDescriptor& file,
                      google::protobuf::FileDescriptorSet& schema, std::set<std::string>& added) {
  if (!added.insert(file.name()).second) return;
  for (int index = 0; index < file.dependency_count(); ++index)
    add_with_imports(*file.dependency(index), schema, added);
  file.CopyTo(schema.add_file());
}

/// All of a field that decides what its bytes mean, as in a .proto file.
std::string declaration_of(const message_proto& message, const field_proto& field) {
  std::string type = field.type_name();
  if (type.empty()) {
    type = field_proto::Type_Name(field.type());  // such as TYPE_INT32
    std::ranges::transform(type, type.begin(), [](unsigned char c) { return std::tolower(c); });
  }
  std::string text = type.substr(type.starts_with("type_") ? 5 : 1);
  if (field.label() == field_proto::LABEL_REPEATED) text.insert(0, "repeated ");
  if (field.label() == field_proto::LABEL_REQUIRED) text.insert(0, "required ");
  if (field.proto3_optional()) text.insert(0, "optional ");
  text.append(" ").append(field.name()).append(" = ").append(std::to_string(field.number()));
  if (field.has_default_value()) text += concat({" [default = ", field.default_value(), "]"});
  const int oneof = field.has_oneof_index() && !field.proto3_optional() ? field.oneof_index() : -1;
  if (oneof >= 0 && oneof < message.oneof_decl_size())
    text += concat({" in oneof ", message.oneof_decl(oneof).name()});
  return text;
}

bool reserves(const message_proto& message, int number) {
  return std::ranges::any_of(message.reserved_range(), [number](const auto& range) {
    return range.start() <= number && number < range.end();
  });
}

// The end of a range is a part of it here, and not in a message.
bool reserves(const enum_proto& type, int number) {
  return std::ranges::any_of(type.reserved_range(), [number](const auto& range) {
    return range.start() <= number && number <= range.end();
  });
}

std::string change_of(const enum_proto& before, const enum_proto& after) {
  for (const auto& value : before.value()) {
    const auto kept = std::ranges::find(after.value(), value.name(),
                                        [](const auto& other) { return other.name(); });
    if (kept == after.value().end() ? reserves(after, value.number())
                                    : kept->number() == value.number())
      continue;
    return concat({"lacks `", value.name(), " = ", std::to_string(value.number()),
                   "`; keep it, or reserve its number"});
  }
  return {};
}

std::string change_of(const message_proto& before, const field_proto& field,
                      const message_proto& after) {
  const std::string declared = declaration_of(before, field);
  bool is_kept = false;
  for (const field_proto& other : after.field()) {
    if (other.number() != field.number() && other.name() != field.name()) continue;
    const std::string changed = declaration_of(after, other);
    if (changed != declared) {
      return concat({"has `", changed, "` in place of `", declared,
                     "`; add a field with a new name and a new number instead"});
    }
    is_kept = true;
  }
  if (is_kept) return {};
  if (field.label() == field_proto::LABEL_REQUIRED) return concat({"lacks `", declared, "`"});
  if (reserves(after, field.number())) return {};
  return concat({"lacks `", declared, "`; keep it, or reserve its number"});
}

std::string change_of(const message_proto& before, const message_proto& after) {
  for (const field_proto& field : before.field()) {
    if (std::string text = change_of(before, field, after); !text.empty()) return text;
  }
  for (const field_proto& field : after.field()) {
    if (std::ranges::count(before.field(), field.number(), &field_proto::number) > 0) continue;
    if (field.label() == field_proto::LABEL_REQUIRED)
      return concat({"adds `", declaration_of(after, field), "`; make it optional"});
    if (reserves(before, field.number()))
      return concat({"gives a reserved number to `", declaration_of(after, field), "`"});
  }
  return {};
}

/// Adds the types of the fields that both have to `open`.
std::string change_of(const std::string& name, const type_index& before, const type_index& after,
                      std::vector<std::string>& open) {
  if (before.enums.contains(name) && after.enums.contains(name))
    return change_of(*before.enums.at(name), *after.enums.at(name));
  if (!before.messages.contains(name) || !after.messages.contains(name)) {
    const bool is_described = before.enums.contains(name) || before.messages.contains(name);
    return is_described ? "is missing from its schema, or another kind of type" : "";
  }
  const message_proto& changed = *after.messages.at(name);
  for (const field_proto& field : before.messages.at(name)->field()) {
    if (field.has_type_name() && !reserves(changed, field.number()))
      open.push_back(field.type_name());
  }
  return change_of(*before.messages.at(name), changed);
}

}  // namespace

std::string schema_of(const std::string& request_type, const std::string& response_type) {
  google::protobuf::FileDescriptorSet schema;
  std::set<std::string> added;
  for (const std::string& name : {request_type, response_type}) {
    const auto* const type =
        google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(name);
    if (type != nullptr) add_with_imports(*type->file(), schema, added);
  }
  return schema.SerializeAsString();
}

error check_fields(const process_hello& service, const process_hello& version) {
  google::protobuf::FileDescriptorSet own_files;
  google::protobuf::FileDescriptorSet other_files;
  if (!own_files.ParseFromString(service.schema) || !other_files.ParseFromString(version.schema))
    return {errc::bad_input, "the schema of its messages is no FileDescriptorSet"};
  const type_index before(own_files);
  const type_index after(other_files);
  std::vector open{concat({".", service.response_type}), concat({".", service.request_type})};
  for (std::set<std::string> compared; !open.empty();) {
    const std::string name = std::move(open.back());
    open.pop_back();
    if (!compared.insert(name).second) continue;
    if (const std::string text = change_of(name, before, after, open); !text.empty())
      return {errc::bad_input, concat({"its ", name.substr(1), " ", text})};
  }
  return {};
}

}  // namespace troupe::rollouts
