#pragma once

// What only one transport of the Open Inference Protocol needs: raw bodies, and messages for gRPC.

#include "actors/modules/serving/inference_request.hpp"

namespace troupe::inference {

/// Triton's raw binary request: the body is the data of `input`, and gives the one size that may be -1 in its
/// shape. For BYTES it is a single element, without its length. All outputs are binary.
[[nodiscard]] result<inference_request> read_raw_request(tensor input, std::string_view body);

[[nodiscard]] proto::ModelInferResponse message_of(inference_response response,
                                                   const response_form& form);

/// The same model in the words of Triton's configuration.
[[nodiscard]] proto::ModelConfig config_of(const proto::ModelMetadataResponse& model);

}  // namespace troupe::inference
