#include <gtest/gtest.h>

#include <cmath>

#include "actors/modules/serving/model_data.hpp"
#include "actors/modules/serving/tree_scorer.hpp"
#include "tests/actors/trees/small_model.hpp"
#include "tests/support/contains.hpp"

namespace troupe::serving {
namespace {

using namespace std::string_literals;
using test::small_model;

// The categories of dns_labels are the numbers 7, 0 and 9, so the value 0 has the code 1.
tree_model listing_model() {
  return *tree_model::read(small_model("\nTree=0", "feature_infos=[0:20] -1:0:1:2\n\nTree=0") +
                           "\npandas_categorical:[[7, 0, 9]]\n");
}

std::string score_json(const tree_model& model, const std::string& request) {
  const auto response =
      tree_scorer(model).score({payload::form::json, request}, [] { return false; });
  return response ? response->body : response.error().text;
}

TEST(a_tree_model, predicts_explains_and_rejects_a_row_of_another_size) {
  const tree_model model = *tree_model::read(small_model());
  std::vector<double> out(model.outputs());
  model.predict(std::vector{11.0, 2.0}, out);
  EXPECT_DOUBLE_EQ(out.at(0), 1 / (1 + std::exp(-1.0)));
  const std::vector<double> parts = model.contributions(std::vector{11.0, 2.0});
  EXPECT_NEAR(parts.at(0) + parts.at(1) + parts.at(2), 1, 1e-12);
  EXPECT_THROW(model.raw_scores(std::vector{1.0}, out), std::invalid_argument);
  EXPECT_THROW(static_cast<void>(model.contributions(std::vector{1.0})), std::invalid_argument);
  EXPECT_EQ(tree_model::read("trees").error().code, errc::bad_input);
}

TEST(a_tree_scorer, reads_rows_by_position_or_by_name_and_names_what_does_not_fit) {
  const tree_model model = *tree_model::read(small_model());
  EXPECT_EQ(
      score_json(model, R"({"output": "raw", "rows": [[10, 0], {"dns_labels": 2, "duration": 11},
                                  [11, null]]})"),
      R"({"raw":[-4.0,1.0,4.0]})");
  EXPECT_EQ(score_json(model, "[11, 2]"),
            score_json(model, R"({"rows": {"duration": 11, "dns_labels": 2}})"));
  EXPECT_EQ(score_json(model, "[]"), R"({"predictions":[]})");
  for (const auto& [request, reason] : std::map<std::string, std::string>{
           {"[[1, 2], [1]]", "row 2 needs one value for each of 2"},
           {"[[1, 2], 3]", "row 2 needs"},
           {R"([{"duration": 1}])", "2 features, and lacks 'dns_labels'"},
           {R"([{"duration": 1, "dns": 2}])", "no feature 'dns'"},
           {R"([[1, "2"]])", "row 1, feature 2: the model lists no categories"},
           {"[[1, [2]]]", "is no value"},
           {R"({"x": [1, 2]})", "no member 'x'"},
           {R"({"rows": [], "output": "all"})", "one of predictions"},
           {"{}", "send {"},
           {"[1e999, 2]", "no JSON"},
           {"[1,", "no JSON"}})
    EXPECT_TRUE(contains(score_json(model, request), reason));
}

TEST(a_tree_scorer, does_not_guess_whether_a_number_is_a_category_or_its_code) {
  const tree_model model = listing_model();
  const auto raw_score = [&](const std::string& members) {
    return score_json(model, R"({"output": "raw", )" + members + "}");
  };
  EXPECT_TRUE(contains(raw_score(R"("rows": [11, 0])"), "a category or its code"));
  EXPECT_EQ(raw_score(R"("rows": [11, 0], "categories": "codes")"), R"({"raw":[1.0]})");
  EXPECT_EQ(raw_score(R"("rows": [11, 0], "categories": "values")"), R"({"raw":[4.0]})");
  EXPECT_EQ(raw_score(R"("rows": [[11, "9"], [11, "unseen"]])"), R"({"raw":[1.0,4.0]})");
}

TEST(a_tree_scorer, rejects_a_tensor_with_a_code_that_the_model_lacks) {
  const auto score = [scorer = tree_scorer(listing_model())](double code) {
    const std::vector cells{11.0, 0.0, 11.0, code};
    const tensor rows{"rows", "FP64", {2, 2}, {reinterpret_cast<const char*>(cells.data()), 32}};
    return scorer.score({.tensors = {rows}}, [] { return false; });
  };
  for (const double code : {-1.0, 0.0, 2.0, std::nan("")}) EXPECT_TRUE(score(code));
  EXPECT_TRUE(contains(score(3).error().text, "row 2, feature 2: 3 is no code"));
  EXPECT_FALSE(score(0.5));
}

TEST(a_tree_scorer, answers_a_tensor_with_a_tensor_and_stops_when_nobody_waits) {
  const tree_scorer scorer(*tree_model::read(small_model()));
  payload request{.tensors = {{"rows", "INT32", {1, 2}, "\13\0\0\0\2\0\0\0"s}}};
  const double expected = 1 / (1 + std::exp(-1.0));
  EXPECT_EQ(scorer.score(request, [] { return false; })->tensors.at(0),
            (tensor{"predictions", "FP64", {1, 1}, {reinterpret_cast<const char*>(&expected), 8}}));
  EXPECT_EQ(scorer.score(request, [] { return true; }).error().code, errc::cancelled);
  request.tensors[0].shape = {2, 1};
  EXPECT_TRUE(contains(scorer.score(request, [] { return false; }).error().text, "[rows, 2]"));
}

TEST(a_payload, survives_its_encoding_unless_its_data_does_not_fit) {
  const tensor words{"words", "BYTES", {2}, "\1\0\0\0a\0\0\0\0"s};
  for (const payload& value :
       {payload{}, payload{payload::form::json}, payload{payload::form::bytes},
        payload{.tensors = {words, {"one", "BOOL", {}, "\1"}}}})
    EXPECT_EQ(*payload::parse(value.SerializeAsString()), value);
  for (const std::vector<tensor>& tensors :
       std::vector<std::vector<tensor>>{{words, words},
                                        {{"", "BYTES", {3}, words.data}},
                                        {{"", "FP32", {1}, "abc"}},
                                        {{"", "FP8", {1}, "a"}},
                                        {{"", "INT8", {-1, -1}, "a"}},
                                        {{"", "INT8", {1 << 30, 1 << 30, 16}, ""}}})
    EXPECT_FALSE(payload::parse(payload{.tensors = tensors}.SerializeAsString()));
  EXPECT_FALSE(payload::parse(payload{payload::form::json, "1", {words}}.SerializeAsString()));
  EXPECT_FALSE(payload::parse("\x0a\x05"));
}

TEST(a_payload, with_a_name_that_is_no_utf8_is_an_error_and_prints_nothing) {
  testing::internal::CaptureStderr();
  const result<payload> parsed = payload::parse("\x1a\x03\x0a\x01\xff");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  ASSERT_FALSE(parsed);
  EXPECT_TRUE(contains(parsed.error().text, "UTF-8"));
}

std::string array_with(const std::string& type) {
  const std::string header =
      "{'descr': '" + type + "', 'fortran_order': False, 'shape': (0, 2), }  \n";
  return "\x93NUMPY\1\0"s + static_cast<char>(header.size()) + '\0' + header;
}

// tests/integration/operations/serve_test.py tries what Python itself writes.
TEST(the_data_of_a_model, is_no_pickle_no_program_and_no_archive_whatever_its_name) {
  for (const std::string& code : {"cmath\nsqrt\n(I4\ntR"s,
                                  "ca\nb\ncc\nd\nbVtext\nb"s,
                                  "ca\nb\ncc\nd\nR"s,
                                  "ca\nb\ncc\n__dict__\nbird"s,
                                  "ca\nb\ncc\nd\nbce\nf\nb"s,
                                  "ca\nb\ncc\nd\nb."s,
                                  "(I4\nimath\nsqrt\n"s,
                                  "\x80\x04K\x01."s,
                                  "\x80\x02K\x01.\x80\2cmath\npi\n.data"s,
                                  "\177ELF\2"s,
                                  "#!/bin/sh\n"s,
                                  "x\x9c\3"s,
                                  "PK\3\4"s,
                                  "\x89HDF\r\n"s,
                                  array_with("|O"),
                                  array_with("object"),
                                  array_with("<f4,O"),
                                  array_with("<f4', 'descr': 'O"),
                                  "PK\5\6 and a ZIP behind it"s,
                                  "\x80\4\x95\1\0\0\0\0\0\0\0K\xff\xff"s,
                                  "]\0\x10\0\0"s,
                                  "\x1f\x8b\x08\0\0\0\0\0{\""s,
                                  std::string(1024, '\0') + "\x89HDF\r\n"})
    EXPECT_TRUE(check_is_data("weights.bin", code)) << code;
  EXPECT_TRUE(check_is_data("Model.PY", "x = 1\n"));
  for (const std::string& data :
       {""s, "0.5"s, "1."s, "cat\ndog\nbird\n"s, "cat\ndog\ncow\nhorse\nbird\n"s,
        "cup\nfork\nchair\nsofa\ntable\n"s, "idle\nbusy\n"s, R"({"w": [1]})"s, small_model(),
        array_with("<f4"), array_with("<M8[ns]"), "\x08\x09\x12\x04onnx"s, "x\1\0\0\0\0\0\0{\"w\""s,
        "\x80\2\0\0\0\0\0\0{\"w\""s})
    EXPECT_FALSE(check_is_data("weights", data)) << data;
}

}  // namespace
}  // namespace troupe::serving
