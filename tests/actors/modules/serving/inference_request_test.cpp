#include <gtest/gtest.h>

#include <array>

#include "actors/modules/serving/inference_wire.hpp"
#include "messages/codecs/content_encoding.hpp"
#include "runtime/grpc/grpc_wire.hpp"
#include "tests/support/contains.hpp"

namespace troupe::inference {
namespace {

using namespace std::string_literals;
using codecs::inflate_body;

result<inference_request> with_input(const std::string& members, std::string_view binary = {}) {
  return read_request(R"({"inputs": [{"name": "x", )" + members + "}]}", binary);
}

result<inference_request> with_data(const std::string& datatype, const std::string& shape,
                                    const std::string& data) {
  return with_input(R"("datatype": ")" + datatype + R"(", "shape": )" + shape + R"(, "data": )" +
                    data);
}

result<http_body> written(const tensor& output, const response_form& form = {}) {
  return write_http({"m", "", {output}}, form);
}

TEST(a_tensor_in_json, comes_back_as_it_was_sent_up_to_the_edges_of_its_type) {
  for (const auto& [datatype, data] : std::vector<std::array<std::string, 2>>{
           {"BOOL", "[true,false]"},
           {"INT8", "[-128,127]"},
           {"UINT16", "[0,65535]"},
           {"INT64", "[-9223372036854775808,9223372036854775807]"},
           {"UINT64", "[0,18446744073709551615]"},
           {"FP32", "[0.5,null]"},
           {"FP64", "[0.1,1e+300]"},
           {"BYTES", R"(["","tea"])"}}) {
    const auto request = with_data(datatype, "[2]", data);
    ASSERT_TRUE(request) << request.error().text;
    EXPECT_TRUE(contains(written(request->inputs.tensors[0])->bytes, R"("data":)" + data));
  }
  EXPECT_EQ(with_data("INT8", "[2,2]", "[[1,2],[3,4]]")->inputs.tensors[0].data, "\1\2\3\4");
}

TEST(a_tensor_in_json, is_rejected_if_it_could_be_misread) {
  for (const auto& [datatype, shape, data, reason] : std::vector<std::array<std::string, 4>>{
           {"INT8", "[1]", "[128]", "out of the range"},
           {"UINT8", "[1]", "[-1]", "out of the range"},
           {"FP32", "[1]", "[1e39]", "out of the range"},
           {"INT32", "[1]", "[1.5]", "whole numbers"},
           {"INT8", "[2,3]", "[[1,2],[3,4],[5,6]]", "do not have its shape"},
           {"INT8", "[3]", "[1,2]", "do not fit"},
           {"INT8", "[-1]", "[]", "below 0"},
           {"FP16", "[1]", "[1]", "binary data"},
           {"BF16", "[1]", "[1]", "send it as FP32"},
           {"BYTES", "[1]", "[1]", "strings"},
           {"INT8", "[1]", "[1", "no JSON"},
           {"INT8", "[1]", R"([1], "parameters": {"shared_memory_region": "r"})", "not support"}}) {
    const auto request = with_data(datatype, shape, data);
    ASSERT_FALSE(request) << data;
    EXPECT_TRUE(contains(request.error().text, reason));
  }
}

TEST(binary_data, must_have_exactly_the_announced_size) {
  const std::string input =
      R"("datatype": "FP16", "shape": [1], "parameters": {"binary_data_size": 2})";
  EXPECT_EQ(with_input(input, "ab")->inputs.tensors[0].data, "ab");
  EXPECT_FALSE(with_input(input, "a"));
  EXPECT_FALSE(with_input(input, "abc"));
}

TEST(binary_data, carries_what_json_cannot) {
  for (const tensor& output :
       {tensor{"y", "FP32", {1}, "\0\0\x80\x7f"s}, tensor{"y", "BYTES", {1}, "\1\0\0\0\xff"s}}) {
    EXPECT_TRUE(contains(written(output).error().text, "binary_data"));
    const http_body body = *written(output, {.is_binary = true});
    EXPECT_EQ(body.bytes.substr(body.json_bytes.value_or(0)), output.data);
  }
}

TEST(a_response_in_json, has_a_limit_for_the_values_of_all_its_tensors) {
  const tensor most{"a", "BOOL", {1 << 22}, std::string(1U << 22U, '\0')};
  const inference_response response{"m", "", {most, {"b", "BOOL", {1}, "\1"}}};
  const auto body = write_http(response, {});
  ASSERT_FALSE(body);
  EXPECT_TRUE(contains(body.error().text, "'b': JSON takes 4,194,304 values"));
  EXPECT_TRUE(write_http(response, {.is_binary = true}));
}

TEST(a_tensor_in_protobuf, has_either_typed_or_raw_contents) {
  proto::ModelInferRequest message;
  auto& input = *message.add_inputs();
  input.set_name("x");
  input.set_datatype("INT8");
  input.mutable_contents()->add_int_contents(127);
  EXPECT_EQ(read_request(message)->inputs.tensors[0].data, "\x7f");
  input.mutable_contents()->add_int64_contents(1);
  ASSERT_FALSE(read_request(message));
  EXPECT_TRUE(contains(read_request(message).error().text, "list of another datatype"));
  input.mutable_contents()->clear_int64_contents();
  input.mutable_contents()->set_int_contents(0, 128);
  EXPECT_FALSE(read_request(message));
  message.add_raw_input_contents("a");
  EXPECT_FALSE(read_request(message));
  input.clear_contents();
  EXPECT_EQ(read_request(message)->inputs.tensors[0].data, "a");
}

TEST(a_compressed_body, is_one_intact_stream_within_the_limit) {
  const std::string text(40000, 'a');
  const std::string packed = http::grpc_pack(text, true).substr(5);
  EXPECT_EQ(*inflate_body("GZIP", packed, 40000), text);
  EXPECT_EQ(inflate_body("gzip", packed, 39999).error().code, errc::too_large);
  EXPECT_EQ(*inflate_body("deflate", "\x78\x9c\x4b\x04\0\0\x62\0\x62"s, 1), "a");
  for (const std::string& broken : {packed + packed, packed.substr(0, packed.size() - 1), ""s})
    EXPECT_EQ(inflate_body("gzip", broken, 40000).error().code, errc::bad_input);
  for (const char* other : {"deflate", "br"}) EXPECT_FALSE(inflate_body(other, packed, 40000));
}

TEST(the_outputs, are_those_that_the_client_names_in_its_order) {
  const tensor first{"a", "INT8", {}, "1"};
  const tensor second{"b", "INT8", {}, "2"};
  const payload both{.tensors = {first, second}};
  EXPECT_EQ(*outputs_of(both, {.outputs = {{"b"}, {"a"}}}, "y"), (std::vector{second, first}));
  EXPECT_TRUE(contains(outputs_of(both, {.outputs = {{"c"}}}, "y").error().text, "but a, b"));
  EXPECT_EQ(*outputs_of({payload::form::json, "7"}, {}, "y"),
            (std::vector{tensor{"y", "BYTES", {1}, "\1\0\0\0"s + "7"}}));
}

TEST(a_raw_request, takes_its_variable_size_from_its_body) {
  const auto rows = read_raw_request({"x", "INT16", {-1, 2}}, "abcdefghijkl");
  EXPECT_EQ(rows->inputs.tensors.at(0), (tensor{"x", "INT16", {3, 2}, "abcdefghijkl"}));
  EXPECT_TRUE(rows->form.is_binary);
  EXPECT_EQ(read_raw_request({"x", "BYTES", {1}}, "abc")->inputs.tensors.at(0).data,
            "\3\0\0\0abc"s);
  EXPECT_FALSE(read_raw_request({"x", "INT16", {-1, 2}}, "abcdef"));
  EXPECT_FALSE(read_raw_request({"x", "INT8", {-1, -1}}, "a"));
  EXPECT_FALSE(read_raw_request({"x", "BYTES", {2}}, "ab"));
}

}  // namespace
}  // namespace troupe::inference
