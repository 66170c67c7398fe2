#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "tests/support/paths.hpp"

namespace troupe {

/// Compares a file of the source tree with the generated text. If they differ, writes the right
/// text to the build tree.
inline void expect_page(const std::string& page, const std::string& expected) {
  std::ifstream stream(std::filesystem::path(source_path()) / page);
  std::ostringstream found;
  found << stream.rdbuf();
  if (found.str() == expected) return;
  const auto fresh = std::filesystem::path(binary_path()) / std::filesystem::path(page).filename();
  std::ofstream(fresh) << expected;
  FAIL() << page << " differs from the declarations; the right text is in " << fresh;
}

}  // namespace troupe
