#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/training.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t header_bytes = 36;

// The model is small, so that a test can damage each of its bytes in turn.
const classifier_model& small_model() {
  static const classifier_model model = [] {
    std::mt19937_64 random(3);
    std::vector<labelled_flow> flows;
    for (int capture = 0; capture < 4; ++capture) {
      for (const std::string label : {"alpha", "beta"}) {
        labelled_flow flow;
        flow.label = label;
        flow.capture = label + std::to_string(capture);
        flow.l4 = transport::udp;
        const std::uint8_t mark = label == "alpha" ? 0xaa : 0xbb;
        toy::append_message(flow, std::vector<std::uint8_t>{mark, 1, 2});
        flows.push_back(flow);
      }
    }
    training_options options;
    options.folds = 2;
    options.left_out_groups = 2;
    return *toy::train(flows, options);
  }();
  return model;
}

std::string rejection(const std::vector<std::uint8_t>& file) {
  const auto decoded = decode_model(file);
  return decoded ? "" : decoded.error().text;
}

// Updates the size and the hash in the header, so that the decoder goes on to check the body.
void seal(std::vector<std::uint8_t>& file) {
  const auto hash = XXH3_128bits(file.data() + header_bytes, file.size() - header_bytes);
  const std::uint64_t size = file.size() - header_bytes;
  std::memcpy(file.data() + 12, &size, 8);
  std::memcpy(file.data() + 20, &hash.low64, 8);
  std::memcpy(file.data() + 28, &hash.high64, 8);
}

TEST(model_file, a_decoded_model_equals_the_encoded_one) {
  const auto file = encode_model(small_model());
  const auto decoded = decode_model(file);
  ASSERT_TRUE(decoded) << rejection(file);
  const auto& model = *decoded;
  EXPECT_EQ(model.name, small_model().name);
  EXPECT_EQ(model.ensemble.labels, small_model().ensemble.labels);
  EXPECT_EQ(model.calibrator, small_model().calibrator);
  EXPECT_EQ(encode_model(model), file);
}

TEST(model_file, damage_to_any_single_byte_is_rejected) {
  auto file = encode_model(small_model());
  for (std::size_t i = 0; i < file.size(); ++i) {
    file[i] ^= 0x5a;
    EXPECT_NE(rejection(file), "") << "byte " << i;
    file[i] ^= 0x5a;
  }
  EXPECT_EQ(rejection(file), "");
}

TEST(model_file, every_truncated_file_is_rejected) {
  const auto file = encode_model(small_model());
  for (std::size_t size = 0; size < file.size(); ++size) {
    EXPECT_NE(rejection({file.begin(), file.begin() + static_cast<std::ptrdiff_t>(size)}), "")
        << size << " bytes";
  }
}

TEST(model_file, a_damaged_body_with_a_valid_hash_is_rejected_or_harmless) {
  constexpr std::uint64_t seed = 77;
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  const auto original = encode_model(small_model());
  const auto sample_flows = toy::six_protocols(1);
  for (std::size_t i = header_bytes; i < original.size(); ++i) {
    auto file = original;
    file[i] = static_cast<std::uint8_t>(file[i] ^ (1 + random() % 255));
    seal(file);
    if (const auto model = decode_model(file)) {
      EXPECT_LE(classify_flow(*model, sample_flows[i % sample_flows.size()].view()).segments_used,
                6U);
    }
  }
}

TEST(model_file, the_error_says_what_is_wrong) {
  const auto original = encode_model(small_model());
  EXPECT_EQ(rejection({'P', 'K', 3, 4}), "not a classifier model");
  auto other_version = original;
  other_version[8] = 9;
  EXPECT_NE(rejection(other_version).find("layout 9"), std::string::npos);
  auto longer = original;
  longer.push_back(0);
  EXPECT_NE(rejection(longer).find("bytes announced"), std::string::npos);
  auto damaged = original;
  damaged.back() ^= 1;
  EXPECT_NE(rejection(damaged).find("damaged"), std::string::npos);
  seal(longer);
  EXPECT_NE(rejection(longer).find("behind its end"), std::string::npos);
}

TEST(model_file, a_saved_model_can_be_loaded_and_no_temporary_file_remains) {
  const test::temporary_folder folder;
  const std::string path = folder / "small.model";
  const error written = save_model(small_model(), path);
  ASSERT_FALSE(written) << written.text;
  EXPECT_TRUE(load_model(path));
  EXPECT_FALSE(std::filesystem::exists(path + ".new"));
}

TEST(model_file, the_error_for_a_missing_or_foreign_file_contains_its_path) {
  const auto missing = load_model("no/such/folder/a.model");
  ASSERT_FALSE(missing);
  EXPECT_NE(missing.error().text.find("no/such/folder/a.model"), std::string::npos);
  const test::temporary_folder folder;
  const std::string path = folder / "foreign.model";
  std::ofstream(path) << "this is text";
  const auto foreign = load_model(path);
  ASSERT_FALSE(foreign);
  EXPECT_EQ(foreign.error().text, path + ": not a classifier model");
}

}  // namespace
}  // namespace troupe::classifier
