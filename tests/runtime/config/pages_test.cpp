#include "runtime/config/pages.hpp"

#include <gtest/gtest.h>

#include <filesystem>

#include <troupe/load_options.hpp>
#include "runtime/config/keys.hpp"
#include "tests/runtime/config/expect_page.hpp"
#include "tests/support/paths.hpp"

namespace troupe {

TEST(config_pages, default_yaml_matches_the_table_of_keys) {
  expect_page("config/default.yaml", default_yaml());
}

TEST(config_pages, default_yaml_sets_every_key_to_the_built_in_value) {
  config_request request;
  request.folder = std::filesystem::path(source_path()) / "config";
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
