#include "actors/trees/ensemble.hpp"

#include <gtest/gtest.h>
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

std::string rows_in(std::string_view text) {
  std::string out;
  const row_sink sink{[&](auto row) {
                        out += concat({join(row, " ", exact_number), ";"});
                      },
                      [&](auto) { out += "note;"; }};
  const error defect = read_rows(text, ensemble::read(small_model())->content(), sink);
  return defect ? defect.text : out;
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
  EXPECT_EQ(rows_in("1 2 \n3 4 \n"), "1 2;3 4;");
  EXPECT_EQ(rows_in("9\t1\t2\n"), "note;1 2;");
  EXPECT_EQ(rows_in("Flows\n\nhost;DNS labels;duration\nx;2;1,5\ny;;1.000\n"), "1.5 2;1000 nan;");
}

TEST(row_table, what_cannot_be_read_for_sure_is_an_error) {
  EXPECT_EQ(rows_in("1,2\n3\n4,5\n"), "line 2: 1 cells instead of 2");
  EXPECT_EQ(rows_in("1,2,3,4\n"), "line 1: 4 cells, but the model has 2 features");
  for (const char* text : {"duration,size\n1,2\n", "1,tcp\n", "1,651;2\n", "1,2,\n"})
    EXPECT_TRUE(rows_in(text).starts_with("line 1: ")) << rows_in(text);
}

}  // namespace
}  // namespace troupe::trees
