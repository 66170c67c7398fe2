#include "actors/modules/models/trust.hpp"

#include <gtest/gtest.h>

#include "tests/support/contains.hpp"

namespace troupe::models {
namespace {

class a_signed_model : public testing::Test {
 protected:
  a_signed_model() {
    rules_.keys.emplace(key_id_of(key_.public_part().number), key_.public_part());
    sign(key_);
  }

  void sign(const secret_key& key, const std::string& comment = {}) {
    const manifest described = *manifest::of(model_);
    for (std::size_t index = 0; index < model_.files.size(); ++index) {
      model_file& file = model_.files[index];
      file.signature =
          key.sign(file.bytes, comment.empty() ? described.comment_of(index) : comment).file();
    }
  }
  // Whoever changes a file can also change its hash in the manifest.
  [[nodiscard]] std::string problem_of(const std::string& package) const {
    const auto model = unpack(package);
    if (!model) return model.error().text;
    std::vector<std::string> contents;
    for (const model_file& file : model->files) contents.push_back(file.bytes);
    const auto verified = rules_.verify(*manifest::of(*model), contents);
    return verified ? "" : verified.error().text;
  }
  [[nodiscard]] std::string problem() const {
    const auto package = pack(model_);
    return package ? problem_of(*package) : package.error().text;
  }

  const secret_key key_{{1}};
  trust rules_{.requires_signatures = true, .max_bytes = 12};
  model_version model_{
      "shop/scorer", "2.0", {{"weights", "1 2 3"}, {"names", std::string("a\0b\nc\xff!", 7)}}};
};

TEST_F(a_signed_model, is_accepted_up_to_the_limit_of_its_size) {
  EXPECT_EQ(problem(), "");
  rules_.max_bytes = 11;
  EXPECT_EQ(problem(), "the files have 12 bytes, and models.max_bytes is 11");
}

TEST_F(a_signed_model, is_rejected_with_any_bit_of_a_file_flipped) {
  const std::string package = *pack(model_);
  for (std::size_t bit = 0; bit < 40; ++bit) {
    const char mask = static_cast<char>(1 << (bit % 8));
    const auto flip = [mask](char& byte) { byte = static_cast<char>(byte ^ mask); };
    std::string in_transit = package;
    flip(in_transit[package.size() - 1 - bit / 8]);
    EXPECT_EQ(problem_of(in_transit), "names is damaged: its SHA-256 is not that of the manifest");
    flip(model_.files[0].bytes[bit / 8]);
    EXPECT_EQ(problem(), "weights is not the file that was signed: it was changed or damaged");
    flip(model_.files[0].bytes[bit / 8]);
  }
}

TEST_F(a_signed_model, is_rejected_with_a_foreign_a_forged_a_revoked_or_no_signature) {
  sign(secret_key({2}));
  EXPECT_TRUE(contains(problem(), "key 0000000000000002, which this node does not trust"));
  sign(secret_key({1, 0, 0, 0, 0, 0, 0, 0, 9}));
  EXPECT_EQ(problem(), "weights has a signature that is not valid");
  sign(key_);
  model_.files[1].signature.clear();
  EXPECT_TRUE(contains(problem(), "names has no signature"));
  rules_.requires_signatures = false;
  EXPECT_EQ(problem(), "");
  rules_.revoked.insert("0000000000000001");
  EXPECT_EQ(problem(), "weights is signed by the key 0000000000000001, which is revoked");
}

TEST_F(a_signed_model, needs_all_its_signatures_to_be_added_once_a_key_has_been_trusted) {
  rules_.requires_signatures = false;
  EXPECT_FALSE(rules_.admit_new(*manifest::of(model_)));
  model_.files[1].signature.clear();
  EXPECT_TRUE(contains(rules_.admit_new(*manifest::of(model_)).text, "names has no signature"));
  EXPECT_EQ(problem(), "");
  model_.files[0].signature.clear();
  rules_.revoked.insert("0000000000000001");
  EXPECT_TRUE(rules_.admit_new(*manifest::of(model_)));
  rules_.keys.clear();
  EXPECT_FALSE(rules_.admit_new(*manifest::of(model_)));
}

TEST_F(a_signed_model, cannot_pass_as_another_version_or_lose_a_file) {
  model_.version = "9.0";
  EXPECT_TRUE(contains(problem(), "was signed as 'troupe-model shop/scorer 2.0 1/2'"));
  model_.version = "2.0";
  model_.files.pop_back();
  EXPECT_TRUE(contains(problem(), "and not as 'troupe-model shop/scorer 2.0 1/1'"));
  sign(key_, "timestamp:1\tfile:weights\thashed");
  EXPECT_EQ(problem(), "");
}

TEST_F(a_signed_model, is_rejected_below_the_lowest_version) {
  rules_.lowest_versions["shop/scorer"] = "2";
  EXPECT_EQ(problem(), "");
  rules_.lowest_versions["shop/scorer"] = "2.0.1";
  EXPECT_EQ(problem(), "the lowest allowed version of shop/scorer is 2.0.1");
  EXPECT_TRUE(rules_.is_too_low({"shop/scorer", "latest"}));
}

TEST_F(a_signed_model, has_only_plain_names) {
  for (const char* name : {"..", "a/../b", "a..b", "/a", ".hidden", "a b", "", "a\n"}) {
    EXPECT_FALSE(manifest::of({name, "1", model_.files})) << name;
    EXPECT_FALSE(manifest::of({"a", name, model_.files})) << name;
    EXPECT_FALSE(manifest::of({"a", "1", {{name, "bytes"}}})) << name;
  }
  EXPECT_FALSE(manifest::of({"a", "configured", model_.files}));
}

TEST_F(a_signed_model, is_rejected_wherever_its_package_is_cut) {
  const std::string package = *pack(model_);
  for (std::size_t size = 0; size < package.size(); ++size)
    EXPECT_FALSE(unpack(package.substr(0, size)));
  EXPECT_FALSE(unpack(package + "x"));
}

TEST_F(a_signed_model, may_have_keys_and_signatures_with_the_line_ends_of_windows) {
  const auto from_windows = [](const std::string& text) {
    std::string out = "\xef\xbb\xbf";
    for (const char letter : text)
      out += letter == '\n' ? std::string("\r\n") : std::string(1, letter);
    return out + "\r\n";
  };
  model_.files[0].signature = from_windows(model_.files[0].signature);
  EXPECT_EQ(problem(), "");
  EXPECT_EQ(secret_key::parse(from_windows(key_.file()), "")->public_part(),
            *public_key::parse(from_windows(key_.public_part().file())));
  EXPECT_FALSE(public_key::parse(key_.file()));
}

TEST(versions, are_ordered_by_their_numbers) {
  const std::vector<std::string> ascending{"0.9",     "1.9", "v1.10",   "2-rc1",
                                           "2.0-rc2", "2",   "2.0.1+7", "10"};
  for (std::size_t left = 0; left < ascending.size(); ++left) {
    for (std::size_t right = 0; right < ascending.size(); ++right)
      EXPECT_EQ(compare_versions(ascending[left], ascending[right]), left <=> right)
          << left << ' ' << right;
  }
}

}  // namespace
}  // namespace troupe::models
