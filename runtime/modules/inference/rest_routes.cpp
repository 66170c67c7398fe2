// The protocol over HTTP, with Triton's extension for binary data.

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/modules/inference/model_front.hpp"

namespace troupe::inference {
namespace {

using document = nlohmann::json;

constexpr const char* length_header = "Inference-Header-Content-Length";

http_response with_json(const document& body, int status = 200) {
  return {.status = status, .body = body.dump(-1, ' ', false, document::error_handler_t::replace)};
}

// The protocol has a text where the node has an object.
http_response failure(const error& reason) {
  http_response out = call_error_response(reason);
  out.body = with_json({{"error", document::parse(out.body).at("error").at("what")}}).body;
  return out;
}

http_response not_found() { return with_json({{"error", unknown_model}}, 404); }

std::string_view part_of(const http_request& request, const char* name) {
  return request.path_parameter(name).value_or("");
}

result<inference_request> read_body(const served_model& model, const http_request& request) {
  const std::string_view body = request.body;
  const auto length = request.header(length_header);
  const auto json_bytes = length ? parse_number<std::size_t>(*length) : body.size();
  if (!json_bytes || *json_bytes > body.size())
    return error{errc::bad_input, concat({length_header, " must be a size within the body"})};
  if (!length || *json_bytes > 0)
    return read_request(body.substr(0, *json_bytes), body.substr(*json_bytes));
  if (model.inputs.size() != 1) {
    return error{
        errc::bad_input,
        concat({length_header,
                ": 0 stands for one raw tensor, so the model must declare exactly one input"})};
  }
  const tensor_description& input = model.inputs.front();
  return read_raw_request({input.name, input.datatype, input.shape}, body);
}

http_response encoded(const result<inference_response>& response, const response_form& form) {
  result<http_body> body = response ? write_http(*response, form) : response.error();
  if (!body) return failure(body.error());
  if (!body->json_bytes) return {.body = std::move(body->bytes)};
  return {.content_type = "application/octet-stream",
          .body = std::move(body->bytes),
          .headers = {{length_header, std::to_string(*body->json_bytes)}}};
}

void infer_by_http(model_front& front, const served_model& model, const http_request& request,
                   const http_responder& respond) {
  result<inference_request> content = read_body(model, request);
  if (!content) return respond(failure(content.error()));
  const time_point deadline = request.received + model.deadline;
  // The service responds by its deadline. The server steps in only if the node is stuck.
  respond.expire_at(deadline + std::chrono::milliseconds(500));
  const auto done = [respond, form = content->form](const auto& complete) {
    respond.resume([=] { respond(encoded(complete(), form)); });
  };
  front.infer(model, part_of(request, "version"), *std::move(content), request,
              request.idempotent_attributes(), deadline, done);
}

// Protobuf's own JSON would have the sizes as strings.
template <class List>
document tensor_list(const List& tensors) {
  document out = document::array();
  for (const auto& each : tensors)
    out.push_back({{"name", each.name()}, {"datatype", each.datatype()}, {"shape", each.shape()}});
  return out;
}

http_response model_metadata(const model_front& front, const http_request& request) {
  const auto model = front.describe(part_of(request, "model"), part_of(request, "version"));
  if (!model) return not_found();
  return with_json({{"name", model->name()},
                    {"versions", model->versions()},
                    {"platform", model->platform()},
                    {"inputs", tensor_list(model->inputs())},
                    {"outputs", tensor_list(model->outputs())}});
}

template <class List>
document configured_tensors(const List& tensors) {
  document out = document::array();
  for (const auto& each : tensors) {
    out.push_back({{"name", each.name()},
                   {"data_type", proto::DataType_Name(each.data_type())},
                   {"dims", each.dims()}});
  }
  return out;
}

http_response model_config(const model_front& front, const http_request& request) {
  const auto model = front.describe(part_of(request, "model"), part_of(request, "version"));
  if (!model) return not_found();
  const proto::ModelConfig config = config_of(*model);
  return with_json({{"name", config.name()},
                    {"platform", config.platform()},
                    {"max_batch_size", config.max_batch_size()},
                    {"input", configured_tensors(config.input())},
                    {"output", configured_tensors(config.output())}});
}

http_response model_readiness(const model_front& front, const http_request& request) {
  const std::string_view name = part_of(request, "model");
  if (front.served().find(name) == nullptr) return not_found();
  const bool is_ready = front.is_ready(name, part_of(request, "version"));
  return with_json({{"name", name}, {"ready", is_ready}}, is_ready ? 200 : 503);
}

http_response server_metadata(const model_front& /*front*/, const http_request& /*request*/) {
  const proto::ServerMetadataResponse server = model_front::describe_server();
  return with_json({{"name", server.name()},
                    {"version", server.version()},
                    {"extensions", server.extensions()}});
}

http_response server_liveness(const model_front& front, const http_request& /*request*/) {
  const bool is_live = front.is_live();
  return with_json({{"live", is_live}}, is_live ? 200 : 503);
}

http_response server_readiness(model_front& front, const http_request& /*request*/) {
  const bool is_ready = front.is_ready();
  return with_json({{"ready", is_ready}}, is_ready ? 200 : 503);
}

http_route infer_route(const std::string& path, std::string name, http_access access,
                       http_handler handler) {
  const std::vector<http_content> forms{{"application/json"}, {"application/octet-stream"}};
  return {.method = "POST",
          .path = path + "/infer",
          .name = std::move(name),
          .description = "Calls a model by the Open Inference Protocol.",
          .access = access,
          .request_body = forms,
          .response_body = forms,
          .handler = std::move(handler),
          .cancels_calls = true,
          .admits_readers = true,
          .admits_origins = true,
          .decompresses = [](const http_request&) { return true; }};
}

}  // namespace

std::vector<http_route> rest_routes(model_front& front) {
  std::vector<http_route> routes;
  const auto add_status = [&](const std::string& path, const char* description, http_access access,
                              auto page) {
    routes.push_back(
        {.path = path,
         .name = "inference",
         .description = description,
         .access = access,
         .executor = http_executor::status,
         .handler = [&front, page](const http_request& request, const http_responder& respond) {
           respond(page(front, request));
         }});
  };
  const http_access shared = front.shared_access();
  add_status("/v2", "Describes the server of models.", shared, server_metadata);
  add_status("/v2/health/live", "Says whether it runs.", http_access::anybody, server_liveness);
  add_status("/v2/health/ready", "Says whether all models are ready.", http_access::anybody,
             server_readiness);
  for (const char* version : {"", "/versions/{version}"}) {
    for (const served_model& model : front.served().models()) {
      routes.push_back(infer_route(
          concat({"/v2/models/", model.name, version}), "inference/" + model.name, model.access,
          std::bind_front(infer_by_http, std::ref(front), std::cref(model))));
      routes.back().on_overload = [client = model.calls.client()] { client->count_rejection(); };
      routes.back().awaits_services = true;
    }
    const std::string any_model = concat({"/v2/models/{model}", version});
    routes.push_back(infer_route(any_model, "inference", shared,
                                 [](const auto&, const auto& respond) { respond(not_found()); }));
    add_status(any_model, "Describes a model.", shared, model_metadata);
    add_status(any_model + "/config", "Describes a model as Triton does.", shared, model_config);
    add_status(any_model + "/ready", "Says whether a model is ready.", shared, model_readiness);
  }
  for (http_route& route : routes)
    route.schemas["TextError"] =
        R"({"type": "object", "properties": {"error": {"type": "string"}}})";
  return routes;
}

}  // namespace troupe::inference
