#include "actors/modules/serving/inference_wire.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

namespace troupe::inference {
namespace {

template <class Tensors, class List>
void configure_tensors(const Tensors& tensors, List& out) {
  for (const auto& each : tensors) {
    proto::DataType type = proto::TYPE_INVALID;
    proto::DataType_Parse(each.datatype() == "BYTES" ? "TYPE_STRING" : "TYPE_" + each.datatype(),
                          &type);
    auto& added = *out.Add();
    added.set_name(each.name());
    added.set_data_type(type);
    *added.mutable_dims() = each.shape();
  }
}

}  // namespace

result<inference_request> read_raw_request(tensor input, std::string_view body) {
  if (std::ranges::count(input.shape, -1) > 1)
    return error{
        errc::bad_input,
        "a raw tensor needs an input with at most one variable size; send its shape in JSON"};
  const std::size_t width = element_bytes(input.datatype);
  auto variable_size = static_cast<std::int64_t>(width == 0 ? 1 : body.size() / width);
  for (const std::int64_t size : input.shape) variable_size /= std::max<std::int64_t>(size, 1);
  std::ranges::replace(input.shape, -1, variable_size);
  for (unsigned shift = 0; width == 0 && shift < 32; shift += 8)
    input.data += static_cast<char>(body.size() >> shift);
  input.data += body;
  inference_request out{.form = {.is_binary = true}};
  out.inputs.tensors.push_back(std::move(input));
  if (error problem = out.inputs.check()) return problem;
  return out;
}

proto::ModelInferResponse message_of(inference_response response, const response_form& form) {
  proto::ModelInferResponse message;
  message.set_model_name(response.model);
  message.set_model_version(response.version);
  message.set_id(form.id);
  for (tensor& output : response.outputs) {
    auto& added = *message.add_outputs();
    added.set_name(output.name);
    added.set_datatype(output.datatype);
    added.mutable_shape()->Add(output.shape.begin(), output.shape.end());
    message.add_raw_output_contents(std::move(output.data));
  }
  return message;
}

proto::ModelConfig config_of(const proto::ModelMetadataResponse& model) {
  proto::ModelConfig config;
  config.set_name(model.name());
  config.set_platform(model.platform());
  configure_tensors(model.inputs(), *config.mutable_input());
  configure_tensors(model.outputs(), *config.mutable_output());
  return config;
}

}  // namespace troupe::inference
