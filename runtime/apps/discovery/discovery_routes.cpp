#include "runtime/apps/discovery/discovery_routes.hpp"

#include <troupe/protobuf.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <utility>

#include "messages/discovery.pb.h"
#include "runtime/apps/discovery/batch_call.hpp"

namespace troupe::detail {
namespace {

using backend_ptr = std::shared_ptr<const discovery_backend>;

void invalidate_cache(const backend_ptr& node, const http_request& request,
                      const http_responder& respond) {
  const auto text = request.parameter("model");
  const auto version = parse_number<std::uint64_t>(text.value_or(""));
  if (text && !version) {
    return respond(
        error_response({errc::bad_input, "parameter \"model\": expected a decimal number"}));
  }
  const auto finish = [respond, local = node->invalidate(version)](error problem) {
    if (local)
      problem = {local.code,
                 problem ? concat({local.text, "; apart from that, ", problem.text}) : local.text};
    respond(problem ? error_response(problem) : http_response{.body = "{\"invalidated\":true}\n"});
  };
  if (const auto others = node->cluster()) return others->invalidate_others(version, finish);
  finish({});
}

void send_cache_page(const backend_ptr& node, const http_request& request,
                     const http_responder& respond) {
  const auto from = parse_number<std::uint64_t>(request.parameter("from").value_or("0"));
  if (!from)
    return respond(
        error_response({errc::bad_input, "parameter \"from\": expected a decimal number"}));
  auto page = node->cache_page(*from);
  if (!page) return respond(error_response(page.error()));
  respond({.content_type = "application/octet-stream", .body = *std::move(page)});
}

std::vector<http_parameter> discover_parameters() {
  return {
      {.name = "mode",
       .description = "How much time to spend.",
       .choices = {"fast", "balanced", "accurate"}},
      {.name = "level",
       .description = "How strictly messages are validated.",
       .choices = {"basic", "standard", "strict", "enterprise"}},
      {.name = "deadline_ms",
       .description = "The time for the whole request, up to discovery.deadline_limit.",
       .type = "number",
       .example = "5000"},
      {.name = "seed",
       .description = "Equal input, seed and models give equal results.",
       .type = "integer",
       .example = "7"},
      {.name = "use_cache",
       .description = "Whether an earlier result may be returned.",
       .type = "boolean",
       .example = "false"},
      {.name = "priority",
       .description = "Decides who is served during overload.",
       .choices = {"background", "normal", "urgent"}},
      {.name = "fallback",
       .description =
           "What may replace a result that is not ready in time: cached, fast and partial with "
           "commas, or none.",
       .example = "cached,partial"},
      {.name = "group",
       .description = "Analyses only this traffic group, such as UDP/53. It may be repeated."},
      {.name = "name", .description = "The name of the input in the response.", .example = "meter"},
      {.name = "framing",
       .description = "How the streams of the input are cut into frames, as with --framing."},
      {.name = "project", .description = "Where the findings are kept; needs learning.enabled."},
      {.name = "details",
       .description = "Adds sample messages with their fields, the order of the messages, and "
                      "exported parsers.",
       .type = "boolean",
       .choices = {"true", "false"}},
      {.name = "explain",
       .description = "Adds `explanation`: what the models looked at.",
       .type = "boolean",
       .example = "false"},
      {.name = "assess",
       .description = "Adds `assessment`: what the traffic shows about its security.",
       .type = "boolean",
       .example = "false"},
      {.name = "summary",
       .description = "Adds `summary`: the result in a paragraph.",
       .type = "boolean",
       .example = "false"},
  };
}

// The reader of captures undoes their compression itself, also beyond http.body_limit_bytes.
bool has_message_body(const http_request& request) {
  const std::string_view type = request.header("Content-Type").value_or("");
  return type.starts_with("application/json") || type.starts_with("application/x-protobuf");
}

}  // namespace

std::vector<http_route> discovery_routes(discovery_backend backend) {
  const auto node = std::make_shared<const discovery_backend>(std::move(backend));
  const auto& request_type = *wire::DiscoverRequest::descriptor();
  const auto& response_type = *wire::DiscoverResponse::descriptor();
  // They take a third of the start of a node, and a simulation starts many.
  static const auto schemas = [&] {
    auto both = json_schemas_of(request_type);
    both.merge(json_schemas_of(response_type));
    both["BatchRequest"] = R"({"type": "object", "required": ["inputs"], "properties": {"inputs": {
        "type": "array", "items": {"$ref": "#/components/schemas/)" +
                           request_type.full_name() + R"("}}}})";
    both["BatchResponse"] =
        R"({"type": "object", "required": ["results"], "properties": {"results": {
        "type": "array", "items": {"type": "object", "required": ["status"], "properties": {
          "status": {"type": "integer"}, "version": {"type": "string"}, "error": {"type": "object"},
          "result": {"$ref": "#/components/schemas/)" +
        response_type.full_name() + R"("}}}}}})";
    return both;
  }();
  return {
      {.method = "POST",
       .path = "/v1/discover",
       .name = "discover",
       .description =
           "Infers the protocol and the message format of a capture, or of single messages. "
           "Parameters override the same fields of the body.",
       .access = http_access::local,
       .parameters = discover_parameters(),
       .request_body = {{"application/vnd.tcpdump.pcap"},
                        {"application/json", request_type.full_name()},
                        {"application/x-protobuf"}},
       .response_body = {{"application/json", response_type.full_name()},
                         {"application/x-protobuf"}},
       .schemas = schemas,
       .handler = std::bind_front(handle_discover, node),
       .on_overload = node->count_rejection,
       .admits_readers = true,
       .admits_limited_tokens = true,
       .decompresses = has_message_body},
      {.method = "POST",
       .path = "/v1/cache/invalidate",
       .name = "cache",
       .description = "Removes results from all caches of the node and of its cluster.",
       .access = http_access::operator_,
       .executor = http_executor::control,
       .parameters = {{.name = "model",
                       .description = "Removes only the results of this model version.",
                       .type = "integer",
                       .example = "1"}},
       .handler = std::bind_front(invalidate_cache, node)},
      {.path = "/v1/cache/entries",
       .name = "cache_page",
       .description = "Returns one page of the cached results, with which another node is warmed.",
       .access = http_access::admin,
       .executor = http_executor::control,
       .parameters = {{.name = "from",
                       .description = "Where the page begins, as the one before it says.",
                       .type = "integer",
                       .example = "0"}},
       .response_body = {{"application/octet-stream"}},
       .handler = std::bind_front(send_cache_page, node)},
      {.method = "POST",
       .path = "/v1/discover/batch",
       .name = "discover_batch",
       .description =
           "Does what /v1/discover does for up to 1,000 inputs under one deadline, and returns "
           "a result or an error for each.",
       .access = http_access::local,
       .parameters = discover_parameters(),
       .request_body = {{"application/json", "BatchRequest"}},
       .response_body = {{"application/json", "BatchResponse"}},
       .schemas = schemas,
       .handler = std::bind_front(handle_batch, node),
       .on_overload = node->count_rejection,
       .admits_readers = true,
       .admits_limited_tokens = true,
       .decompresses = [](const http_request&) { return true; }},
  };
}

}  // namespace troupe::detail
