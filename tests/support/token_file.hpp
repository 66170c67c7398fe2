#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace troupe::test {

/// A file for `http.token_file`, in a folder that exists for as long as this object.
struct token_file {
  token_file() {
    EXPECT_NE(mkdtemp(folder.data()), nullptr);
    path = folder + "/token";
    std::ofstream(path) << "the-token-of-this-test\n";
  }
  ~token_file() { std::filesystem::remove_all(folder); }
  token_file(const token_file&) = delete;
  token_file& operator=(const token_file&) = delete;

  std::string folder = testing::TempDir() + "troupe_token_XXXXXX";
  std::string path;
  const std::string header = "Authorization: Bearer the-token-of-this-test\r\n";
};

}  // namespace troupe::test
