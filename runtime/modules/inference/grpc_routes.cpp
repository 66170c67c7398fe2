// The protocol over gRPC.

#include <troupe/grpc.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/inference/model_front.hpp"

namespace troupe::inference {
namespace {

void infer_by_grpc(model_front& front, proto::ModelInferRequest& message,
                   const grpc_call_ptr& call) {
  const served_model* model = front.served().find(message.model_name());
  if (model == nullptr) return call->finish({grpc_code::not_found, unknown_model});
  if (model->access > front.shared_access() && call->request().role < model->access) {
    const bool has_token = call->request().role != http_access::anybody;
    return call->finish(
        {has_token ? grpc_code::permission_denied : grpc_code::unauthenticated,
         concat({"this model needs a token of the role ", to_string(model->access)})});
  }
  const std::string version = message.model_version();
  result<inference_request> content = read_request(std::move(message));
  if (!content) return call->fail(content.error());
  const auto done = [call, form = content->form](const auto& complete) {
    call->resume([=] {
      result<inference_response> response = complete();
      if (!response) return call->fail(response.error());
      call->reply(write_message(*std::move(response), form));
    });
  };
  const time_point deadline =
      std::min(call->deadline(), call->request().received + model->deadline);
  model_front::infer(*model, version, *std::move(content), call->request(), deadline, done);
}

void send_live(model_front& front, proto::ServerLiveRequest& /*message*/,
               const grpc_call_ptr& call) {
  proto::ServerLiveResponse response;
  response.set_live(front.is_live());
  call->reply(response.SerializeAsString());
}

void send_ready(model_front& front, proto::ServerReadyRequest& /*message*/,
                const grpc_call_ptr& call) {
  proto::ServerReadyResponse response;
  response.set_ready(front.is_ready());
  call->reply(response.SerializeAsString());
}

void send_server(model_front& /*front*/, proto::ServerMetadataRequest& /*message*/,
                 const grpc_call_ptr& call) {
  call->reply(model_front::describe_server().SerializeAsString());
}

void send_model_ready(model_front& front, proto::ModelReadyRequest& message,
                      const grpc_call_ptr& call) {
  proto::ModelReadyResponse response;
  response.set_ready(front.is_ready(message.name(), message.version()));
  call->reply(response.SerializeAsString());
}

void send_model(model_front& front, proto::ModelMetadataRequest& message,
                const grpc_call_ptr& call) {
  const auto model = front.describe(message.name(), message.version());
  if (!model) return call->finish({grpc_code::not_found, unknown_model});
  call->reply(model->SerializeAsString());
}

template <class Request>
http_route method_of(model_front& front, const char* name, http_access access,
                     void (*handler)(model_front&, Request&, const grpc_call_ptr&)) {
  constexpr bool is_work = std::is_same_v<Request, proto::ModelInferRequest>;
  const auto parse = [&front, handler](const grpc_call_ptr& call) {
    Request message;
    if (const error problem = parse_message(call->request().body, message))
      return call->fail(problem);
    handler(front, message, call);
  };
  return grpc_route({.name = concat({"inference.GRPCInferenceService/", name}),
                     .description = "A method of the Open Inference Protocol.",
                     .access = access,
                     .executor = is_work ? http_executor::work : http_executor::status,
                     .max_time = std::chrono::hours(1),  // Each model has its deadline.
                     .handler = parse,
                     .admits_readers = true,
                     .admits_limited_tokens = true});
}

}  // namespace

std::vector<http_route> grpc_routes(model_front& front) {
  const http_access shared = front.shared_access();
  return {method_of(front, "ServerLive", http_access::anybody, send_live),
          method_of(front, "ServerReady", http_access::anybody, send_ready),
          method_of(front, "ServerMetadata", shared, send_server),
          method_of(front, "ModelReady", shared, send_model_ready),
          method_of(front, "ModelMetadata", shared, send_model),
          method_of(front, "ModelInfer", shared, infer_by_grpc)};
}

}  // namespace troupe::inference
