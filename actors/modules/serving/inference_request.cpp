#include "actors/modules/serving/inference_request.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>
#include <set>
#include <span>
#include <stdexcept>
#include <utility>

namespace troupe::inference {
namespace {

using json = nlohmann::json;

// The functions of this namespace throw std::invalid_argument, which `checked` makes an error.
void require(bool condition, std::string_view advice) {
  if (!condition) throw std::invalid_argument(std::string(advice));
}

template <class Function>
auto checked(Function function) -> result<decltype(function())> {
  try {
    return function();
  } catch (const std::invalid_argument& defect) {
    return error{errc::bad_input, defect.what()};
  }
}

std::string short_name(const std::string& name) {
  return concat({"'", clean_text(name.substr(0, 80)), "'"});
}

template <class Function>
void for_tensor(const std::string& name, Function function) try {
  function();
} catch (const std::invalid_argument& defect) {
  throw std::invalid_argument(concat({"the tensor ", short_name(name), ": ", defect.what()}));
}

/// Calls `function` with a value of the type of the elements.
template <class Function>
void with_element(std::string_view datatype, Function function) {
  if (datatype == "FP32") return function(float{});
  if (datatype == "FP64") return function(double{});
  if (datatype == "BOOL") return function(bool{});
  if (datatype == "INT8") return function(std::int8_t{});
  if (datatype == "INT16") return function(std::int16_t{});
  if (datatype == "INT32") return function(std::int32_t{});
  if (datatype == "INT64") return function(std::int64_t{});
  if (datatype == "UINT8") return function(std::uint8_t{});
  if (datatype == "UINT16") return function(std::uint16_t{});
  if (datatype == "UINT32") return function(std::uint32_t{});
  if (datatype == "UINT64") return function(std::uint64_t{});
  if (datatype == "BYTES") return function(std::string_view{});
  require(datatype != "FP16", "FP16 travels only as binary data");
  require(false, "the datatypes are BOOL, INT8 to INT64, UINT8 to UINT64, FP16, FP32, FP64, BYTES");
}

template <class Number>
void append_element(std::string& data, Number value) {
  data.append(sizeof value, '\0');
  std::memcpy(&data[data.size() - sizeof value], &value, sizeof value);
}

void append_element(std::string& data, std::string_view text) {
  append_element(data, static_cast<std::uint32_t>(text.size()));
  data += text;
}

template <class Element, class Value>
Element narrowed(const Value& value) {
  if constexpr (std::is_integral_v<Element> && !std::is_same_v<Element, Value>)
    require(std::in_range<Element>(value), "a number is out of the range of its datatype");
  return static_cast<Element>(value);
}

// These would change what a request means, so they cannot be ignored like the others.
void check_parameter(const std::string& name) {
  for (const char* known : {"classification", "shared_memory_region", "sequence_id"})
    require(name != known, concat({"this server does not support the parameter ", known}));
}

std::string known_datatype(std::string datatype) {
  require(datatype != "BF16", "NumPy has no BF16, so send it as FP32");
  return datatype;
}

result<inference_request> completed(result<inference_request> request) {
  if (!request) return request;
  const std::vector<tensor>& inputs = request->inputs.tensors;
  if (inputs.empty() || std::ranges::count(inputs, "", &tensor::name) > 0)
    return error{errc::bad_input, "a request needs `inputs`, each with a name"};
  if (request->form.outputs.size() > payload::max_tensors)
    return error{errc::too_large, "a request names 1,024 outputs at most"};
  std::set<std::string_view> names;
  for (const output_request& output : request->form.outputs) {
    if (!names.insert(output.name).second)
      return error{errc::bad_input,
                   "the request names the output " + short_name(output.name) + " twice"};
  }
  if (error problem = request->inputs.check()) return problem;
  return request;
}

// ---- from JSON ----------------------------------------------------------------------------------

template <class Element>
Element element_in(const json& value) {
  if constexpr (std::is_same_v<Element, std::string_view>) {
    require(value.is_string(), "the elements of BYTES are strings");
    return value.get_ref<const std::string&>();
  } else if constexpr (std::is_same_v<Element, bool>) {
    require(value.is_boolean(), "the elements of BOOL are true and false");
    return value.get<bool>();
  } else if constexpr (std::is_floating_point_v<Element>) {
    if (value.is_null()) return std::numeric_limits<Element>::quiet_NaN();
    require(value.is_number(), "its elements are numbers, or null for NaN");
    const auto number = static_cast<Element>(value.get<double>());
    require(std::isfinite(number), "a number is out of the range of its datatype");
    return number;
  } else {
    require(value.is_number_integer(), "it needs whole numbers, without a point");
    return value.is_number_unsigned() ? narrowed<Element>(value.get<std::uint64_t>())
                                      : narrowed<Element>(value.get<std::int64_t>());
  }
}

// The lists of the innermost level, which are in the order of the rows.
std::vector<const json*> rows_in(const json& data, std::span<const std::int64_t> shape) {
  std::vector<const json*> level{&data};
  if (data.empty() || !data.front().is_array()) return level;
  for (std::size_t depth = 0; depth < shape.size(); ++depth) {
    std::vector<const json*> below;
    for (const json* list : level) {
      require(list->is_array() && std::cmp_equal(list->size(), shape[depth]),
              "its nested lists do not have its shape");
      for (const json& item : *list) below.push_back(&item);
    }
    if (depth + 1 < shape.size()) level = std::move(below);
  }
  return level;
}

/// Returns null of JSON if the member is missing.
const json& member_of(const json& object, const char* name, json::value_t type) {
  static const json missing;
  require(object.is_object() || object.is_null(),
          "the request, its inputs and its outputs are objects");
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return missing;
  require(found->type() == type,
          concat({"`", name, "` must be of the type ", json(type).type_name()}));
  return *found;
}

std::string text_of(const json& object, const char* name) {
  const json& member = member_of(object, name, json::value_t::string);
  return member.is_null() ? "" : member.get<std::string>();
}

const json& parameters_of(const json& object) {
  const json& parameters = member_of(object, "parameters", json::value_t::object);
  for (const auto& entry : parameters.items()) check_parameter(entry.key());
  return parameters;
}

bool flag_of(const json& object, const char* name, bool otherwise) {
  const json& flag = member_of(parameters_of(object), name, json::value_t::boolean);
  return flag.is_null() ? otherwise : flag.get<bool>();
}

void read_input(const json& input, std::string_view& binary, tensor& out) {
  out.datatype = known_datatype(text_of(input, "datatype"));
  const json& shape = member_of(input, "shape", json::value_t::array);
  require(!shape.is_null(), "it needs a `shape`");
  for (const json& size : shape) out.shape.push_back(element_in<std::int64_t>(size));
  const json& data = member_of(input, "data", json::value_t::array);
  const json& size =
      member_of(parameters_of(input), "binary_data_size", json::value_t::number_unsigned);
  require(data.is_null() != size.is_null(), "it needs either `data` or `binary_data_size`");
  if (data.is_null()) {
    require(size.get<std::uint64_t>() <= binary.size(), "the body ends before its binary data");
    out.data = binary.substr(0, size.get<std::size_t>());
    return binary.remove_prefix(out.data.size());
  }
  with_element(out.datatype, [&]<class Element>(Element) {
    for (const json* row : rows_in(data, out.shape)) {
      for (const json& value : *row) append_element(out.data, element_in<Element>(value));
    }
  });
}

json parsed(std::string_view text) try {
  return json::parse(text);
} catch (const json::exception& defect) {
  throw std::invalid_argument("the request is no JSON: " +
                              clean_text(std::string_view(defect.what()).substr(0, 200)));
}

inference_request request_in(const json& document, std::string_view binary) {
  inference_request out{.form = {.id = text_of(document, "id"),
                                 .is_binary = flag_of(document, "binary_data_output", false)}};
  for (const json& input : member_of(document, "inputs", json::value_t::array)) {
    tensor& added = out.inputs.tensors.emplace_back(tensor{text_of(input, "name")});
    for_tensor(added.name, [&] { read_input(input, binary, added); });
  }
  require(binary.empty(), "the body has binary data that belongs to no input");
  for (const json& output : member_of(document, "outputs", json::value_t::array)) {
    out.form.outputs.push_back(
        {text_of(output, "name"), flag_of(output, "binary_data", out.form.is_binary)});
  }
  return out;
}

// ---- from Protobuf ------------------------------------------------------------------------------

template <class Element>
const auto& list_for(const proto::InferTensorContents& contents) {
  using std::is_same_v;
  if constexpr (is_same_v<Element, std::string_view>) {
    return contents.bytes_contents();
  } else if constexpr (is_same_v<Element, bool>) {
    return contents.bool_contents();
  } else if constexpr (is_same_v<Element, float>) {
    return contents.fp32_contents();
  } else if constexpr (is_same_v<Element, double>) {
    return contents.fp64_contents();
  } else if constexpr (is_same_v<Element, std::int64_t>) {
    return contents.int64_contents();
  } else if constexpr (is_same_v<Element, std::uint64_t>) {
    return contents.uint64_contents();
  } else if constexpr (std::is_signed_v<Element>) {
    return contents.int_contents();
  } else {
    return contents.uint_contents();
  }
}

int count_elements(const proto::InferTensorContents& lists) {
  return lists.bool_contents_size() + lists.int_contents_size() + lists.int64_contents_size() +
         lists.uint_contents_size() + lists.uint64_contents_size() + lists.fp32_contents_size() +
         lists.fp64_contents_size() + lists.bytes_contents_size();
}

void read_contents(const proto::InferTensorContents& contents, tensor& out) {
  with_element(out.datatype, [&]<class Element>(Element) {
    const auto& list = list_for<Element>(contents);
    require(list.size() == count_elements(contents),
            "its contents are in the list of another datatype");
    for (const auto& value : list) append_element(out.data, narrowed<Element>(value));
  });
}

template <class Message>
void check_parameters(const Message& message) {
  for (const auto& entry : message.parameters()) check_parameter(entry.first);
}

inference_request request_in(proto::ModelInferRequest& message) {
  check_parameters(message);
  auto& raw = *message.mutable_raw_input_contents();
  require(raw.empty() || raw.size() == message.inputs_size(),
          "raw_input_contents needs one entry for each input");
  inference_request out{.form = {.id = message.id()}};
  for (int index = 0; index < message.inputs_size(); ++index) {
    const auto& input = message.inputs(index);
    tensor& added = out.inputs.tensors.emplace_back(
        tensor{input.name(), {}, {input.shape().begin(), input.shape().end()}});
    for_tensor(added.name, [&] {
      check_parameters(input);
      added.datatype = known_datatype(input.datatype());
      if (raw.empty()) return read_contents(input.contents(), added);
      require(input.contents().ByteSizeLong() == 0, "it has both contents and raw contents");
      added.data = std::move(raw[index]);
    });
  }
  for (const auto& output : message.outputs()) {
    check_parameters(output);
    out.form.outputs.push_back({output.name()});
  }
  return out;
}

// ---- to JSON ------------------------------------------------------------------------------------

template <class Number>
Number take_number(std::string_view& data) {
  Number value{};
  std::memcpy(&value, data.data(), sizeof value);
  data.remove_prefix(sizeof value);
  return value;
}

template <class Element>
json take_element(std::string_view& data) {
  if constexpr (std::is_same_v<Element, std::string_view>) {
    const auto size = take_number<std::uint32_t>(data);
    const std::string_view text = data.substr(0, size);
    data.remove_prefix(size);
    return text;
  } else if constexpr (std::is_same_v<Element, bool>) {
    return take_number<std::uint8_t>(data) != 0;
  } else {
    const auto number = take_number<Element>(data);
    require(!std::isinf(static_cast<double>(number)),
            "JSON has no infinity; ask for it with the parameter binary_data");
    return number;
  }
}

json elements_of(const tensor& output, std::size_t& values_left) {
  json list = json::array();
  with_element(output.datatype, [&]<class Element>(Element) {
    for (std::string_view rest = output.data; !rest.empty(); --values_left) {
      require(values_left > 0, "JSON takes 4,194,304 values at most; ask for binary_data");
      list.push_back(take_element<Element>(rest));
    }
  });
  return list;
}

std::string dumped(const json& document) try {
  return document.dump();
} catch (const json::type_error&) {
  throw std::invalid_argument(
      "an output has bytes that are no UTF-8; ask for it with the parameter binary_data");
}

http_body body_of(const inference_response& response, const response_form& form) {
  json document{{"model_name", response.model}, {"id", form.id}, {"outputs", json::array()}};
  if (!response.version.empty()) document["model_version"] = response.version;
  std::vector<std::string_view> binary;
  std::size_t values_left = 1U << 22U;  // Each takes some 50 bytes until the text is written.
  for (std::size_t index = 0; index < response.outputs.size(); ++index) {
    const tensor& output = response.outputs[index];
    json entry{{"name", output.name}, {"datatype", output.datatype}, {"shape", output.shape}};
    if (form.outputs.empty() ? form.is_binary : form.outputs.at(index).is_binary) {
      entry["parameters"]["binary_data_size"] = binary.emplace_back(output.data).size();
    } else {
      for_tensor(output.name, [&] { entry["data"] = elements_of(output, values_left); });
    }
    document["outputs"].push_back(std::move(entry));
  }
  http_body out{dumped(document)};
  if (!binary.empty()) out.json_bytes = out.bytes.size();
  for (const std::string_view data : binary) out.bytes += data;
  return out;
}

}  // namespace

result<inference_request> read_request(std::string_view json, std::string_view binary) {
  if (error excess = check_json_limits(json)) return excess;
  return completed(checked([&] { return request_in(parsed(json), binary); }));
}

result<inference_request> read_request(proto::ModelInferRequest message) {
  if (std::cmp_greater(message.inputs_size(), payload::max_tensors))
    return error{errc::too_large, "a request has 1,024 inputs at most"};
  return completed(checked([&] { return request_in(message); }));
}

result<std::vector<tensor>> outputs_of(const payload& response, const response_form& form,
                                       const std::string& default_name) {
  if (const error problem = response.check()) return error{errc::internal, problem.text};
  std::vector<tensor> all = response.tensors;
  if (response.kind != payload::form::tensors)
    append_element(all.emplace_back(tensor{"", "BYTES", {1}}).data,
                   std::string_view(response.body));
  for (tensor& each : all) {
    if (each.name.empty()) each.name = default_name;
  }
  if (form.outputs.empty()) return all;
  std::vector<tensor> chosen;
  for (const output_request& wanted : form.outputs) {
    const auto found = std::ranges::find(all, wanted.name, &tensor::name);
    if (found == all.end()) {
      return error{errc::bad_input,
                   concat({"the model has no output ", short_name(wanted.name), ", but ",
                           join(all, ", ", [](const tensor& each) { return each.name; })})};
    }
    chosen.push_back({found->name, found->datatype, found->shape, std::move(found->data)});
  }
  return chosen;
}

result<http_body> write_http(const inference_response& response, const response_form& form) {
  return checked([&] { return body_of(response, form); });
}

}  // namespace troupe::inference
