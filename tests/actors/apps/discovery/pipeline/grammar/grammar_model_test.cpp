#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"
#include "tests/support/contains.hpp"

namespace troupe::grammar {
namespace {

grammar_model some_model() {
  const network fields{feature_count<column_evidence>, 1, 1, feature_count<column_prediction>};
  grammar_model out{"some name 7", {feature_count<keyword_evidence>, 1, 1, 1}, {fields, fields}};
  for (auto* net : {&out.keywords, &out.fields.front(), &out.fields.back()})
    net->weights.assign(net->weight_count(), 1);
  out.keywords.weights[1] = -0.125F;
  out.fields.back().weights.back() = 1.0F / 3;
  return out;
}

std::string rejection_text(const std::string& text) {
  const auto read = decode_grammar_model(text);
  return read ? "accepted" : read.error().text;
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  return text.replace(text.find(from), from.size(), to);
}

TEST(grammar_model, a_written_model_is_read_back_exactly) {
  const auto read = decode_grammar_model(encode_grammar_model(some_model()));
  ASSERT_TRUE(read);
  EXPECT_EQ(*read, some_model());
}

TEST(grammar_model, truncated_text_and_changed_bytes_are_rejected_with_their_line) {
  const auto text = encode_grammar_model(some_model());
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_TRUE(contains(rejection_text(text.substr(0, size)), "line ")) << size;
  }
  for (std::size_t offset = 0; offset < text.size(); ++offset) {
    auto damaged = text;
    damaged[offset] = static_cast<char>(damaged[offset] ^ 1);
    EXPECT_TRUE(contains(rejection_text(damaged), "line "))
        << offset << ": " << rejection_text(damaged);
  }
}

TEST(grammar_model, a_rejection_says_what_is_wrong_in_which_line) {
  const auto text = encode_grammar_model(some_model());
  EXPECT_TRUE(contains(rejection_text(""), "line 1: expected \"troupe grammar model ...\""));
  EXPECT_TRUE(contains(rejection_text(replaced(text, "model 3", "model 2")),
                       "line 1: layout 2, this program reads 3: train the model again"));
  EXPECT_TRUE(contains(rejection_text(replaced(text, "some name 7", "")),
                       "line 2: a name has 1 to 100 bytes"));
  EXPECT_TRUE(contains(rejection_text(replaced(text, "keywords 1 1", "keywords 2 1")),
                       "line 4: there are "));
  EXPECT_TRUE(contains(rejection_text(replaced(text, "fields 1 1", "fields 256 1")),
                       "line 5: expected the numbers"));
  for (const auto* const invalid : {"nan", "inf", "100.5", "-1e300", "1,5", "", " 1", "1 "}) {
    const auto reason = rejection_text(replaced(text, "-0.125", invalid));
    EXPECT_TRUE(contains(reason, "line 4: ")) << invalid << ": " << reason;
  }
  EXPECT_TRUE(contains(rejection_text(replaced(text, "some name 7", "some name 8")), "damaged"));
  EXPECT_TRUE(contains(rejection_text(text + "\n"), "behind this last line"));
}

TEST(grammar_model, a_model_without_a_network_for_fields_is_rejected) {
  auto model = some_model();
  model.fields.clear();
  EXPECT_TRUE(contains(rejection_text(encode_grammar_model(model)), "line 5: expected \"fields "));
}

TEST(model_predictor, only_runs_within_the_ensemble_columns_get_the_mean_of_all_networks) {
  auto model = some_model();
  // With zeros in all other places, the output is the bias: probabilities of 1/2 and 1.
  for (auto& net : model.fields) std::ranges::fill(net.weights, 0);
  model.fields.back().weights.end()[-std::ptrdiff_t{feature_count<column_prediction>}] = max_weight;
  const auto boundary_of = [](model_predictor& predictor, std::size_t columns) {
    return predictor.predict_columns({}, {}, std::vector<column_evidence>(columns)).back().boundary;
  };
  model_predictor exact(model, 5);
  EXPECT_FLOAT_EQ(boundary_of(exact, 3), 0.75F);
  EXPECT_FLOAT_EQ(boundary_of(exact, 2), 0.75F);
  EXPECT_FLOAT_EQ(boundary_of(exact, 1), 0.5F);
  model_predictor too_few(model, 5);
  EXPECT_FLOAT_EQ(boundary_of(too_few, 6), 0.5F);
  EXPECT_FLOAT_EQ(boundary_of(too_few, 1), 0.5F);
}

TEST(grammar_model, a_name_is_one_line_of_1_to_100_bytes) {
  EXPECT_TRUE(is_model_name(std::string(100, 'x')));
  EXPECT_FALSE(is_model_name(std::string(101, 'x')));
  EXPECT_FALSE(is_model_name(""));
  EXPECT_FALSE(is_model_name("a\nb"));
}

class grammar_model_files : public ::testing::Test {
 protected:
  void SetUp() override { std::filesystem::create_directories(folder_); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] std::string path() const { return (folder_ / "a.model").string(); }

  static std::string rejection_of_file(const std::string& path) {
    const auto read = load_grammar_model(path);
    return read ? "accepted" : read.error().text;
  }

 private:
  std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("grammar_model." + std::to_string(getpid()));
};

TEST_F(grammar_model_files, a_saved_model_is_loaded) {
  std::ofstream(path()) << encode_grammar_model(some_model());
  const auto read = load_grammar_model(path());
  ASSERT_TRUE(read);
  EXPECT_EQ(*read, some_model());
}

TEST_F(grammar_model_files, rejections_name_the_path) {
  EXPECT_EQ(rejection_of_file("no/such.model"), "no/such.model: cannot open the grammar model");
  std::ofstream(path()) << "something else\n";
  EXPECT_TRUE(contains(rejection_of_file(path()), path() + ": grammar model, line 1: "));
  std::ofstream(path()) << std::string(grammar_model_limit_bytes, 'x');
  EXPECT_TRUE(contains(rejection_of_file(path()), "line 1: "));
  std::ofstream(path()) << std::string(grammar_model_limit_bytes + 1, 'x');
  EXPECT_TRUE(contains(rejection_of_file(path()), "more than 2097152 bytes"));
}

}  // namespace
}  // namespace troupe::grammar
