#include "runtime/grpc/services/reflection.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <vector>

#include "messages/grpc/reflection_alpha.pb.h"

namespace troupe::grpc_services {
namespace {

namespace protobuf = google::protobuf;
using reflection_request = mirror::grpc::reflection::v1::ServerReflectionRequest;
using reflection_response = mirror::grpc::reflection::v1::ServerReflectionResponse;

constexpr std::string_view mirror_prefix = "troupe.mirror.";  // see messages/grpc/health.proto

void remove_mirror(std::string& name) {
  const std::size_t start = name.starts_with('.') ? 1 : 0;
  if (name.compare(start, mirror_prefix.size(), mirror_prefix) == 0)
    name.erase(start, mirror_prefix.size());
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the messages of messages/grpc/ are nested
void remove_mirror(protobuf::DescriptorProto& message) {
  for (auto& field : *message.mutable_field()) {
    if (field.has_type_name()) remove_mirror(*field.mutable_type_name());
  }
  for (auto& nested : *message.mutable_nested_type()) remove_mirror(nested);
}

std::string published_form_of(const protobuf::FileDescriptor& file) {
  protobuf::FileDescriptorProto out;
  file.CopyTo(&out);
  file.CopyJsonNameTo(&out);
  if (file.package().starts_with(mirror_prefix)) {
    remove_mirror(*out.mutable_package());
    for (auto& message : *out.mutable_message_type()) remove_mirror(message);
    for (auto& service : *out.mutable_service()) {
      for (auto& method : *service.mutable_method()) {
        remove_mirror(*method.mutable_input_type());
        remove_mirror(*method.mutable_output_type());
      }
    }
  }
  return out.SerializeAsString();
}

const protobuf::FileDescriptor* file_for(const reflection_request& request) {
  const protobuf::DescriptorPool& pool = *protobuf::DescriptorPool::generated_pool();
  if (request.has_file_by_filename()) return pool.FindFileByName(request.file_by_filename());
  if (request.has_file_containing_symbol()) {
    // A client that got both the original and the mirror would find each name twice.
    const std::string& symbol = request.file_containing_symbol();
    const auto* mirrored = pool.FindFileContainingSymbol(std::string(mirror_prefix) + symbol);
    return mirrored != nullptr ? mirrored : pool.FindFileContainingSymbol(symbol);
  }
  const auto& wanted = request.file_containing_extension();
  const auto* type = pool.FindMessageTypeByName(wanted.containing_type());
  const auto* field =
      type != nullptr ? pool.FindExtensionByNumber(type, wanted.extension_number()) : nullptr;
  return field != nullptr ? field->file() : nullptr;
}

// Each response has all imports, so that a call needs no state.
bool add_files(const reflection_request& request, reflection_response& response) {
  std::vector files{file_for(request)};
  if (files.front() == nullptr) return false;
  for (std::size_t next = 0; next < files.size(); ++next) {
    const protobuf::FileDescriptor& file = *files[next];
    response.mutable_file_descriptor_response()->add_file_descriptor_proto(published_form_of(file));
    for (int index = 0; index < file.dependency_count(); ++index) {
      if (std::ranges::count(files, file.dependency(index)) == 0)
        files.push_back(file.dependency(index));
    }
  }
  return true;
}

bool add_extension_numbers(const std::string& name, reflection_response& response) {
  const protobuf::DescriptorPool& pool = *protobuf::DescriptorPool::generated_pool();
  const auto* type = pool.FindMessageTypeByName(name);
  if (type == nullptr) type = pool.FindMessageTypeByName(std::string(mirror_prefix) + name);
  if (type == nullptr) return false;
  std::vector<const protobuf::FieldDescriptor*> fields;
  pool.FindAllExtensions(type, &fields);
  auto& numbers = *response.mutable_all_extension_numbers_response();
  numbers.set_base_type_name(name);
  for (const auto* field : fields) numbers.add_extension_number(field->number());
  return true;
}

reflection_response reflection_for(const reflection_request& request, const grpc_call& call) {
  reflection_response response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  const auto reject = [&](grpc_code code, const char* text) {
    response.mutable_error_response()->set_error_code(static_cast<int>(code));
    response.mutable_error_response()->set_error_message(text);
  };
  if (request.message_request_case() == reflection_request::MESSAGE_REQUEST_NOT_SET) {
    reject(grpc_code::invalid_argument, "the request asks for nothing that this node knows");
  } else if (request.has_list_services()) {
    for (const std::string& name : services_of(call))
      response.mutable_list_services_response()->add_service()->set_name(name);
  } else if (request.has_all_extension_numbers_of_type()
                 ? !add_extension_numbers(request.all_extension_numbers_of_type(), response)
                 : !add_files(request, response)) {
    reject(grpc_code::not_found, "this program contains no .proto with that name");
  }
  return response;
}

}  // namespace

std::set<std::string> services_of(const grpc_call& call) {
  std::set<std::string> names;
  for (const std::string& method : call.methods()) names.insert(method.substr(0, method.find('/')));
  return names;
}

void reflect(const grpc_call_ptr& call) {
  static_cast<void>(mirror::grpc::reflection::v1alpha::Linked::descriptor());
  call->read([call](const std::optional<std::string>& message) {
    constexpr std::size_t max_request_bytes = 4096;
    if (!message) return call->finish();
    if (message->size() > max_request_bytes)
      return call->fail({errc::too_large, "a request for reflection has 4 KiB at most"});
    reflection_request request;
    if (const error problem = parse_message(*message, request)) return call->fail(problem);
    call->write(reflection_for(request, *call).SerializeAsString(), [call] { reflect(call); });
  });
}

}  // namespace troupe::grpc_services
