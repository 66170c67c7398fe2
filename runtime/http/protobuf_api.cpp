// The functions of the public interface (runtime/include/troupe/protobuf.hpp).

#include <troupe/protobuf.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/util/json_util.h>
#include <nlohmann/json.hpp>

#include <new>
#include <stdexcept>

#include <troupe/support/protobuf_limits.hpp>
#include "runtime/http/idempotency_key.hpp"
#include "runtime/http/plain_json_reader.hpp"
#include "runtime/http/plain_json_writer.hpp"
#include "runtime/http/responses.hpp"

namespace troupe {
namespace {

namespace protobuf = google::protobuf;
using json = nlohmann::json;
using schema_map = std::map<std::string, std::string>;

constexpr const char* json_type = "application/json";
constexpr const char* binary_type = "application/x-protobuf";
// Up to this size in the wire format, a response is encoded at once, which saves waking a thread.
// The other callbacks of its service wait meanwhile.
constexpr std::size_t max_small_response_bytes = 512;

void add_schemas(const protobuf::Descriptor& type, schema_map& schemas);

// The forms are those of the "ProtoJSON Format" in the documentation of Protobuf.
json schema_of_value(const protobuf::FieldDescriptor& field, schema_map& schemas) {
  using kind = protobuf::FieldDescriptor;
  switch (field.cpp_type()) {
    case kind::CPPTYPE_INT32:
    case kind::CPPTYPE_UINT32: return {{"type", "integer"}};
    case kind::CPPTYPE_INT64:
    case kind::CPPTYPE_UINT64: return {{"type", {"string", "integer"}}};
    case kind::CPPTYPE_DOUBLE:
    case kind::CPPTYPE_FLOAT: return {{"type", {"number", "string"}}};  // "NaN" is a string
    case kind::CPPTYPE_BOOL: return {{"type", "boolean"}};
    case kind::CPPTYPE_STRING:
      if (field.type() == kind::TYPE_STRING) return {{"type", "string"}};
      return {{"type", "string"}, {"contentEncoding", "base64"}};
    case kind::CPPTYPE_ENUM: {
      json schema;
      for (int index = 0; index < field.enum_type()->value_count(); ++index) {
        schema["enum"].push_back(field.enum_type()->value(index)->name());
      }
      return schema;
    }
    case kind::CPPTYPE_MESSAGE: break;
  }
  add_schemas(*field.message_type(), schemas);
  return {{"$ref", "#/components/schemas/" + field.message_type()->full_name()}};
}

json schema_of_field(const protobuf::FieldDescriptor& field, schema_map& schemas) {
  if (field.is_map()) {
    return {{"type", "object"},
            {"additionalProperties", schema_of_value(*field.message_type()->map_value(), schemas)}};
  }
  if (field.is_repeated()) return {{"type", "array"}, {"items", schema_of_value(field, schemas)}};
  return schema_of_value(field, schemas);
}

void add_schemas(const protobuf::Descriptor& type, schema_map& schemas) {
  const auto [entry, is_new] = schemas.try_emplace(type.full_name(), "{}");
  // Well-known types, such as Timestamp, have JSON forms of their own.
  if (!is_new || type.well_known_type() != protobuf::Descriptor::WELLKNOWNTYPE_UNSPECIFIED) return;
  json schema{{"type", "object"}};
  for (int index = 0; index < type.field_count(); ++index) {
    schema["properties"][type.field(index)->name()] = schema_of_field(*type.field(index), schemas);
  }
  entry->second = schema.dump();
}

error parse_binary(std::string_view subject, std::string_view bytes, protobuf::Message& message) {
  const auto problem = [&] { return concat({subject, " is no ", message.GetTypeName()}); };
  if (bytes.size() > INT32_MAX) return {errc::too_large, problem() + ": it has 2 GiB or more"};
  if (const auto excess = check_protobuf_limits(bytes, *message.GetDescriptor()))
    return {excess.code, concat({problem(), " that is accepted: ", excess.text})};
  const protobuf::LogSilencer quiet;  // or each client could write to the standard error
  if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return {};
  return {errc::bad_input, problem() + ": a string is no UTF-8, or a field is broken or missing"};
}

error decode(const std::string& body, bool is_json, protobuf::Message& message) {
  if (!is_json) return parse_binary("the body", body, message);
  if (auto excess = check_json_limits(body)) return excess;
  if (http::read_plain_json(body, message)) return {};
  const auto status = protobuf::util::JsonStringToMessage(body, &message);
  if (status.ok()) return {};
  return {errc::bad_input, concat({"the body is no ", message.GetTypeName(), ": ",
                                   std::string(status.message()).substr(0, 300)})};
}

http_response encode(const protobuf::Message& message, bool is_json) {
  if (!is_json) return {.content_type = binary_type, .body = message.SerializeAsString()};
  if (auto text = http::write_plain_json(message)) return {.body = std::move(*text)};
  protobuf::util::JsonPrintOptions style;
  style.preserve_proto_field_names = true;
  http_response response;
  const auto status = protobuf::util::MessageToJsonString(message, &response.body, style);
  if (!status.ok()) throw std::runtime_error("the response has no JSON form: " + status.ToString());
  return response;
}

// Returns `nullopt` if it takes long or fails. Then `encode` has to run on a thread of the route,
// where an exception becomes a response.
std::optional<http_response> encode_if_small(const protobuf::Message& message, bool is_json) try {
  if (message.ByteSizeLong() > max_small_response_bytes || !message.IsInitialized())
    return std::nullopt;
  if (!is_json) return encode(message, false);
  if (auto text = http::write_plain_json(message)) return http_response{.body = std::move(*text)};
  return std::nullopt;
} catch (const std::bad_alloc&) {
  return std::nullopt;
}

result<duration> allowed_time(const http_request& request, duration max_time) {
  const auto text = request.parameter("deadline_ms");
  if (!text) return max_time;
  const auto milliseconds = parse_number<std::uint32_t>(*text).value_or(0);
  if (milliseconds == 0) {
    return error{errc::bad_input, "parameter \"deadline_ms\": expected a whole number above 0"};
  }
  return std::min<duration>(std::chrono::milliseconds(milliseconds), max_time);
}

std::shared_ptr<detail::service_client> client_for(const detail::protobuf_service& target,
                                                   const http_request& request) {
  if (!target.client_of_key || target.is_missing) return target.client;
  if (request.path_parameters.size() != 1)
    throw std::logic_error("the path of a keyed_route needs exactly one part such as {key}");
  return target.client_of_key(request.path_parameters.front().second);
}

void call_service(const detail::protobuf_service& target, duration max_time,
                  const http_request& request, const http_responder& respond) {
  const auto content_type = request.header("Content-Type").value_or("");
  const auto media_type = trimmed(content_type.substr(0, content_type.find(';')));
  const bool is_json = media_type == json_type || equal_ignoring_case(media_type, json_type);
  if (!is_json && !equal_ignoring_case(media_type, binary_type)) {
    return respond(
        http::rejection(415, concat({"Content-Type must be ", json_type, " or ", binary_type})));
  }
  const auto time = allowed_time(request, max_time);
  if (!time) return respond(error_response(time.error()));
  const std::unique_ptr<protobuf::Message> message(target.request_prototype->New());
  if (const auto problem = decode(request.body, is_json, *message))
    return respond(error_response(problem));
  const auto deadline = detail::deadline_after(request.received, *time);
  // The service responds by its deadline. The server steps in only if the node is stuck.
  respond.expire_at(deadline + std::chrono::milliseconds(500));
  const auto attributes = std::make_shared<call_attributes>(request.attributes);
  http::add_idempotency_key(request, *attributes, target.attributes);
  attributes->receipt = std::make_shared<call_receipt>();
  const auto labelled = [receipt = attributes->receipt](http_response response) {
    if (!receipt->version.empty())
      response.headers.emplace_back("Troupe-Version", receipt->version);
    return response;
  };
  const auto client = client_for(target, request);
  client->send({.content = target.take_request(*message),
                .deadline = deadline,
                .id = request.id,
                .trace = request.trace,
                .attributes = detail::merged(target.attributes, attributes)},
               [respond, is_json, labelled,
                view = target.view_response](const detail::any_result& response) {
                 if (!response) return respond(labelled(call_error_response(response.error())));
                 if (auto encoded = encode_if_small(view(*response), is_json))
                   return respond(labelled(*std::move(encoded)));
                 respond.resume([=] { respond(labelled(encode(view(*response), is_json))); });
               });
}

}  // namespace

error parse_message(std::string_view bytes, protobuf::Message& message) {
  return parse_binary("the message", bytes, message);
}

schema_map json_schemas_of(const protobuf::Descriptor& type) {
  schema_map schemas;
  add_schemas(type, schemas);
  return schemas;
}

http_route detail::protobuf_route(const std::string& name, const protobuf_service& target,
                                  duration max_time) {
  const auto& request_type = *target.request_prototype->GetDescriptor();
  auto schemas = json_schemas_of(request_type);
  add_schemas(*target.response_type, schemas);
  return {.method = "POST",
          .path = concat({"/v1/services/", name, target.client_of_key ? "/{key}" : ""}),
          .name = "services/" + name,
          .description = concat({"Calls the service ", name, "."}),
          .parameters = {{.name = "deadline_ms",
                          .description = "Shortens the time that the call may take.",
                          .type = "integer"}},
          .request_body = {{json_type, request_type.full_name()}, {binary_type}},
          .response_body = {{json_type, target.response_type->full_name()}, {binary_type}},
          .schemas = std::move(schemas),
          .handler = std::bind_front(call_service, target, max_time),
          .on_overload = [client = target.client] { client->count_rejection(); },
          .awaits_services = target.is_missing,
          .cancels_calls = true,
          .admits_origins = true,
          .decompresses = [](const http_request&) { return true; }};
}

}  // namespace troupe
