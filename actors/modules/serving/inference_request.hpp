#pragma once

// The requests and responses of the Open Inference Protocol, in JSON and in Protobuf.

#include <troupe/payload.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/grpc/inference.pb.h"

namespace troupe::inference {

namespace proto = mirror::inference;

struct output_request {
  std::string name;
  bool is_binary = false;  // over HTTP
};

/// What a client asks of the response.
struct response_form {
  std::string id = {};
  std::vector<output_request> outputs = {};  // empty means all
  bool is_binary = false;                    // of all, over HTTP
};

/// Its `inputs` have passed `payload::check`.
struct inference_request {
  payload inputs = {};
  response_form form = {};
};

struct inference_response {
  std::string model;
  std::string version;
  std::vector<tensor> outputs;
};

/// JSON, which the binary data of tensors follows if there is a `json_bytes`.
struct http_body {
  std::string bytes;
  std::optional<std::size_t> json_bytes = {};
};

[[nodiscard]] result<inference_request> read_request(std::string_view json,
                                                     std::string_view binary);
[[nodiscard]] result<inference_request> read_request(proto::ModelInferRequest message);

/// The tensors that `form` asks for, in its order. A tensor without a name gets `default_name`. So does a
/// response in JSON or bytes, which is one element of BYTES.
[[nodiscard]] result<std::vector<tensor>> outputs_of(const payload& response,
                                                     const response_form& form,
                                                     const std::string& default_name);

/// Returns `bad_input` if the client asks for JSON, and that cannot hold a value or so many.
[[nodiscard]] result<http_body> write_http(const inference_response& response,
                                           const response_form& form);

}  // namespace troupe::inference
