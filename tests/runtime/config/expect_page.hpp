#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

namespace troupe {

/// Compares a file of the source tree with the generated text. If they differ, writes the right
/// text to the build tree.
inline void expect_page(const std::string& page, const std::string& expected) {
  std::ifstream stream(std::filesystem::path(TROUPE_SOURCE_DIR) / page);
  std::ostringstream found;
  found << stream.rdbuf();
  if (found.str() == expected) return;
  const auto fresh =
      std::filesystem::path(TROUPE_BINARY_DIR) / std::filesystem::path(page).filename();
  std::ofstream(fresh) << expected;
  FAIL() << page << " differs from the declarations; the right text is in " << fresh;
}

}  // namespace troupe
