#include "runtime/config/pages.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include <troupe/load_options.hpp>
#include "runtime/config/keys.hpp"

namespace troupe {
namespace {

/// Compares a file of the source tree with the generated text. If they differ, writes the right
/// text to the build tree.
void expect_page(const std::string& page, const std::string& expected) {
  std::ifstream stream(std::filesystem::path(TROUPE_SOURCE_DIR) / page);
  std::ostringstream found;
  found << stream.rdbuf();
  if (found.str() == expected) return;
  const auto fresh =
      std::filesystem::path(TROUPE_BINARY_DIR) / std::filesystem::path(page).filename();
  std::ofstream(fresh) << expected;
  FAIL() << page << " differs from runtime/config/keys.cpp; the right text is in " << fresh;
}

}  // namespace

TEST(config_pages, default_yaml_matches_the_table_of_keys) {
  expect_page("config/default.yaml", default_yaml());
}

TEST(config_pages, the_manual_page_matches_the_table_of_keys) {
  expect_page("docs/reference/configuration.md", configuration_page());
}

TEST(config_pages, default_yaml_sets_every_key_to_the_built_in_value) {
  config_request request;
  request.folder = std::filesystem::path(TROUPE_SOURCE_DIR) / "config";
  const auto result = load_options(request);
  ASSERT_TRUE(result) << result.error().text;
  const auto& loaded = *result;
  const options built_in;
  for (std::size_t i = 0; i < config_keys().size(); ++i) {
    EXPECT_EQ(loaded.sources[i].value, text_of(config_keys()[i], built_in))
        << loaded.sources[i].key;
  }
  EXPECT_EQ(loaded.values.objectives, built_in.objectives);
  for (const auto& one : loaded.sources) {
    EXPECT_TRUE(one.origin.starts_with("default.yaml:")) << one.key << " from " << one.origin;
  }
}

}  // namespace troupe
