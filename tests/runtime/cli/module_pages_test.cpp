#include <gtest/gtest.h>

#include <vector>

#include "runtime/config/keys.hpp"
#include "runtime/config/pages.hpp"
#include "runtime/main/troupe_program.hpp"
#include "tests/runtime/config/expect_page.hpp"

namespace troupe {
namespace {

std::vector<module_definition> modules_of_troupe() {
  std::vector<module_definition> modules;
  for (const program_module& module : app::troupe_program().modules) {
    modules.push_back(module.definition);
  }
  return modules;
}

}  // namespace

TEST(module_pages, the_page_of_the_configuration_has_the_keys_of_all_modules) {
  const auto modules = modules_of_troupe();
  const auto all_keys = config_keys(declarations_of(modules));
  ASSERT_TRUE(all_keys) << all_keys.error().text;
  expect_page("docs/reference/configuration.md", configuration_page(*all_keys));
}

TEST(module_pages, the_page_of_the_modules_matches_their_declarations) {
  const auto modules = modules_of_troupe();
  expect_page("docs/reference/modules.md", modules_page(declarations_of(modules)));
}

}  // namespace troupe
