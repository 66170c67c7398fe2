#pragma once

#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <string>

namespace troupe::chaos {

/// A new folder on the real disk, for code of the product that reads or writes files. It is removed with this object.
struct temporary_folder {
  temporary_folder() {
    if (::mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
  }
  ~temporary_folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
  temporary_folder(const temporary_folder&) = delete;
  temporary_folder& operator=(const temporary_folder&) = delete;

  std::string path = std::filesystem::temp_directory_path() / "troupe-chaos-XXXXXX";
};

}  // namespace troupe::chaos
