#include "actors/trees/ensemble.hpp"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/trees/contributions.hpp"
#include "actors/trees/row_table.hpp"
#include "tests/actors/trees/small_model.hpp"

namespace troupe::trees {
namespace {

using test::small_model;

double score_of(const std::string& text, std::array<double, 2> row) {
  const ensemble model = *ensemble::read(text);
  double score = 0;
  model.raw_scores(row, {&score, 1});
  EXPECT_EQ(score, model.content().trees[0].value_of(row));
  return score;
}

std::string rows_in(std::string_view text, const std::string& model = small_model(),
                    const row_options& options = {}) {
  std::string out;
  const row_sink sink{[&](auto row) { out += concat({join(row, " ", exact_number), ";"}); },
                      [&](auto) { out += "note;"; }};
  const error defect = read_rows(text, ensemble::read(model)->content(), sink, options);
  return defect ? defect.text : out;
}

std::string pandas_model(std::string_view lists, std::string_view infos = "[0.5:20] -1:0:1:2") {
  return concat({small_model("\n\nTree", concat({"\nfeature_infos=", infos, "\n\nTree"})),
                 "\n\npandas_categorical:", lists});
}

/// Has two rounds of one leaf for each of its outputs: first 3 and 1, then 10 and 10.
nlohmann::json xgboost_model(std::string_view objective = "reg:squarederror") {
  nlohmann::json file = nlohmann::json::parse(R"({"version": [3, 4, 0], "learner": {
      "feature_types": ["c", "c"], "attributes": {"best_iteration": "0"},
      "learner_model_param": {"base_score": "[0,0]", "num_feature": "2", "num_target": "2"},
      "gradient_booster": {"name": "gbtree", "model": {"tree_info": [0, 1, 0, 1], "cats": {"enc": [
        {"offsets": [0, 2, 4], "values": [110, 111, -61, -87]}, {"type": 12, "values": [9, -1]}]}}}}})");
  file["learner"]["objective"]["name"] = objective;
  for (const double value : {3, 1, 10, 10}) {
    file["learner"]["gradient_booster"]["model"]["trees"].push_back(
        {{"tree_param", nlohmann::json::object()},
         {"left_children", {-1}},
         {"split_conditions", {value}},
         {"sum_hessian", {1}}});
  }
  return file;
}

std::string as_ubjson(const nlohmann::json& file) {
  return std::string(as_text(nlohmann::json::to_ubjson(file, true, true)));
}

std::array<double, 2> outputs_of(const std::string& model, tree_choice choice = tree_choice::all) {
  std::array<double, 2> out{};
  ensemble::read(model, choice)->predict(std::array{0.0, 0.0}, out);
  return out;
}

TEST(ensemble, a_threshold_belongs_to_the_left_and_a_category_is_rounded_towards_zero) {
  EXPECT_EQ(score_of(small_model(), {10, 0}), -4);
  for (const double listed : {-0.5, 0.0, 2.0, 2.9})
    EXPECT_EQ(score_of(small_model(), {std::nextafter(10.0, 11), listed}), 1);
  for (const double other : {-1.0, 1.0, 3.0, HUGE_VAL, std::nan("")})
    EXPECT_EQ(score_of(small_model(), {11, other}), 4);
}

TEST(ensemble, a_split_says_what_is_missing_and_where_it_goes) {
  EXPECT_EQ(score_of(small_model(), {NAN, 0}), 1);
  EXPECT_EQ(score_of(small_model("type=8", "type=10"), {NAN, 0}), -4);
  EXPECT_EQ(score_of(small_model("type=8", "type=0"), {NAN, 0}), -4);
  EXPECT_EQ(score_of(small_model("type=8", "type=4"), {0, 0}), 1);
  EXPECT_EQ(score_of(small_model("type=8", "type=4"), {1e-30, 0}), -4);
}

TEST(ensemble, a_model_that_is_cut_anywhere_is_rejected) {
  for (std::size_t size = 0; size < small_model().size(); ++size)
    EXPECT_FALSE(ensemble::read(small_model().substr(0, size))) << size;
}

TEST(ensemble, a_defect_is_named_with_its_tree) {
  const std::vector<std::array<const char*, 3>> cases{
      {"1 -3", "1 1", "tree 0: node 1 is reached twice, so the tree is circular"},
      {"1 -3", "1 0", "tree 0: the root is a child, so the tree is circular"},
      {"1 -3", "1 -4", "tree 0: node 5 does not exist"},
      {"feature=0", "feature=2", "tree 0: node 0 tests a feature that the model does not have"},
      {"10 0", "10 1", "tree 0: a split names a set of categories that does not exist"},
      {"-4 1 4", "-4 1", "tree 0: leaf_value has 2 values, not 3"}};
  for (const auto& [before, after, text] : cases)
    EXPECT_EQ(ensemble::read(small_model(before, after)).error().text, text);
}

TEST(ensemble, all_trees_count_unless_the_best_iteration_is_chosen) {
  nlohmann::json file = xgboost_model();
  EXPECT_EQ(ensemble::read(file.dump())->content().best_trees, 2U);
  EXPECT_EQ(outputs_of(file.dump()), (std::array{13.0, 11.0}));
  EXPECT_EQ(outputs_of(file.dump(), tree_choice::up_to_best_iteration), (std::array{3.0, 1.0}));
  file["learner"]["attributes"]["best_iteration"] = "1";
  EXPECT_FALSE(ensemble::read(file.dump())->content().best_trees);
}

TEST(ensemble, quantiles_are_sorted_since_xgboost_3_4_and_expectiles_add_up) {
  nlohmann::json file = xgboost_model("reg:quantileerror");
  EXPECT_EQ(outputs_of(file.dump()), (std::array{11.0, 13.0}));
  file["version"] = {3, 3, 9};
  EXPECT_EQ(outputs_of(file.dump()), (std::array{13.0, 11.0}));
  EXPECT_NEAR(outputs_of(xgboost_model("reg:expectileerror").dump())[1],
              13 + std::log1p(std::exp(11) * 1e-6), 1e-5);
}

TEST(ensemble, a_classifier_that_saw_one_class_is_read) {
  EXPECT_NEAR(outputs_of(xgboost_model("binary:logistic").dump())[0], 1 / (1 + std::exp(-13) * 1e6),
              1e-5);
}

TEST(ensemble, ubjson_is_read_like_json_and_within_limits) {
  const std::string bytes = as_ubjson(xgboost_model());
  EXPECT_EQ(outputs_of(bytes), (std::array{13.0, 11.0}));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(ensemble::read(bytes.substr(0, size))) << size;
  const auto reason = [](const std::string& value) {
    return ensemble::read("{i\1a" + value + "}").error().text;
  };
  EXPECT_EQ(reason(std::string(199, '[') + std::string(199, ']')),
            "this JSON is not from XGBoost's save_model");
  EXPECT_EQ(reason(std::string(200, '[')), "the UBJSON is deeper than 200 levels");
  EXPECT_TRUE(reason("[$Z#L\177abcdefg").starts_with("the UBJSON has more values than bytes"));
  EXPECT_TRUE(reason("SL\177abcdefg").starts_with("the UBJSON is cut"));
}

// The expected score is -0.75 without features, 2.5 with the first, 0 with the second and 4 with both.
TEST(contributions, are_the_mean_gains_over_all_orders_of_the_features) {
  const auto parts = contributions(*ensemble::read(small_model()), std::array{11.0, 1.0});
  EXPECT_NEAR(parts[0], (3.25 + 4) / 2, 1e-14);
  EXPECT_NEAR(parts[1], (0.75 + 1.5) / 2, 1e-14);
  EXPECT_EQ(parts[2], -0.75);
  EXPECT_EQ(parts, contributions(ensemble::read(small_model())->content().trees, 2,
                                 std::array{11.0, 1.0}));
}

TEST(row_table, columns_are_found_by_name_or_by_order) {
  EXPECT_EQ(rows_in("nan,nan\n1,2\n,\n"), "note;nan nan;1 2;nan nan;");
  EXPECT_EQ(rows_in("id,duration,dns_labels\nTotal,1,2\n"), "note;1 2;");
  EXPECT_EQ(rows_in("1 2 \n3 4 \n"), "1 2;3 4;");
  EXPECT_EQ(rows_in("9\t1\t2\n"), "note;1 2;");
  EXPECT_EQ(rows_in("Flows\n\nhost;DNS labels;duration\nx;2;1,5\ny;;1.000\n"), "1.5 2;1000 nan;");
}

TEST(row_table, a_column_has_codes_and_a_note_unless_a_category_in_it_cannot_be_one) {
  const std::string model = pandas_model("[[2, 3, 1]]");
  EXPECT_EQ(rows_in("5,1\n5,2\n5,-1\n", model), "note;5 1;5 2;5 -1;");
  EXPECT_EQ(rows_in("5,1\n5,2\n5,3.0\n5,\n", model), "5 2;5 0;5 1;5 nan;");
  EXPECT_EQ(rows_in("5,1\n5,0\n", model, {category_form::values}), "5 2;note;5 nan;");
  EXPECT_EQ(rows_in("5,1\n5,3\n", model, {category_form::codes}), "5 1;5 3;");
  EXPECT_EQ(rows_in("5,1\n", pandas_model("[[0, 1, 2]]")), "5 1;");
}

TEST(row_table, words_are_categories_even_if_they_look_like_headings_or_gaps) {
  const std::string model = pandas_model(R"([[" tcp", "none", "true"]])");
  EXPECT_EQ(rows_in(",tcp\n5,none\n5,true\n5,gre\n", model), "nan 0;5 1;5 2;note;5 nan;");
  for (const std::string& file : {xgboost_model().dump(), as_ubjson(xgboost_model())}) {
    EXPECT_EQ(rows_in("é,65535\nno,9\n", file), "1 1;0 0;");
    EXPECT_TRUE(
        rows_in("no,9\nyes,9\n", file).starts_with("line 2: \"yes\" in column 1 is no category"));
  }
}

TEST(row_table, a_model_that_leaves_its_categories_open_gets_a_note) {
  nlohmann::json file = xgboost_model();
  file["learner"]["gradient_booster"]["model"].erase("cats");
  EXPECT_EQ(rows_in("5,1\n", file.dump()), "note;5 1;");
  EXPECT_EQ(rows_in("5,1\n", file.dump(), {category_form::codes}), "5 1;");
  EXPECT_TRUE(rows_in("5,1\n", file.dump(), {category_form::values})
                  .starts_with("the model does not list"));
  // An ordered category is a range of numbers.
  EXPECT_EQ(rows_in("1,7\n", pandas_model("[[5, 6, 7]]", "[0:1] [0:2]")), "1 2;");
  EXPECT_EQ(rows_in("1,7\n", pandas_model("[[5, 6, 7]]", "[0:2] [0:2]")), "note;1 7;");
}

TEST(row_table, numbered_headings_get_a_note_unless_they_are_declared) {
  const std::string model = small_model("duration dns_labels", "Column_0 Column_1");
  EXPECT_EQ(rows_in("0,1\n5,6\n", model), "note;0 1;5 6;");
  EXPECT_EQ(rows_in("0,1\n5,6\n0,1\n", model, {.has_headings = true}), "note;5 6;0 1;");
  EXPECT_EQ(rows_in(",0,1\n0,5,6\n", model), "note;5 6;");
}

TEST(row_table, a_row_that_begins_with_a_hash_is_data_if_it_has_all_its_cells) {
  EXPECT_EQ(rows_in("id,duration,dns_labels\n#1,2,3\n# 4,5,6\n#7,8\n# so, then, what\n"),
            "2 3;5 6;");
  EXPECT_EQ(rows_in("#1;2;3\n#4;5;6\n"), "note;2 3;5 6;");
  EXPECT_EQ(rows_in("# a,b\n1,2\n#3,4\n"), "1 2;note;");
}

TEST(row_table, rows_are_passed_on_before_the_text_ends_and_have_a_limit) {
  const ensemble model = *ensemble::read(pandas_model("[[2, 3, 1]]"));
  const std::string longest = "1,1," + std::string(max_row_bytes - 5, 'x') + '\n';
  for (const auto& [last, reason] :
       {std::pair<std::string, std::string>{"1" + longest, "line 5: a row has at most"},
        {"1,3,x", "line 5: \"3\" in column 2 is a category, but"}}) {
    const std::vector<std::string_view> pieces{
        "duration,dns_labels,text\n", longest, longest, longest, last, ""};
    std::size_t taken = 0;
    std::vector<std::size_t> taken_at_row;
    const error defect = read_rows([&] { return std::string(pieces.at(taken++)); }, model.content(),
                                   {[&](auto) { taken_at_row.push_back(taken); }, [](auto) {}});
    EXPECT_TRUE(defect.text.starts_with(reason)) << defect.text;
    ASSERT_EQ(taken_at_row.size(), 3U);
    EXPECT_EQ(taken_at_row.front(), 3U);
  }
}

TEST(row_table, what_cannot_be_read_for_sure_is_an_error) {
  EXPECT_EQ(rows_in("1,2\n3\n4,5\n"), "line 2: 1 cells instead of 2");
  EXPECT_EQ(rows_in("1,2,3,4\n"), "line 1: 4 cells, but the model has 2 features");
  for (const char* text : {"duration,size\n1,2\n", "1,tcp\n", "1,651;2\n", "1,2,\n"})
    EXPECT_TRUE(rows_in(text).starts_with("line 1: ")) << rows_in(text);
}

}  // namespace
}  // namespace troupe::trees
