#pragma once

#include <troupe/models.hpp>

#include <filesystem>
#include <string>
#include <vector>

#include "actors/models/minisign.hpp"

// The files of models, keys and signatures on the user's machine.

namespace troupe::cli {

/// What the user has said about one version.
struct model_arguments {
  std::string name;
  std::string version;
  std::vector<std::string> files;
  std::string key_file;
  std::string password_file;
  std::vector<std::string> metadata;  // KEY=VALUE
};

[[nodiscard]] result<std::string> read_whole_file(const std::filesystem::path& path,
                                                  std::uint64_t max_bytes);

/// Reads the files, and signs them if there is a key. Otherwise it takes FILE.minisig where that exists.
[[nodiscard]] result<model_version> read_model(const model_arguments& arguments);

/// Writes STEM.key, which only its owner can read, and STEM.pub. It replaces neither.
[[nodiscard]] result<models::public_key> write_new_key(const std::string& stem);
[[nodiscard]] error write_whole_file(const std::filesystem::path& path, std::string_view content,
                                     unsigned mode = 0666);

}  // namespace troupe::cli
