#pragma once

#include <troupe/models.hpp>

#include "actors/models/minisign.hpp"
#include "runtime/cli/invocation.hpp"

// The files of models, keys and signatures on the user's machine. What returns no result throws its errors.

namespace troupe::cli {

[[nodiscard]] result<std::string> read_whole_file(const std::filesystem::path& path,
                                                  std::uint64_t max_bytes);

/// Reads the files, and signs them if there is a key. Otherwise it takes FILE.minisig where that exists.
[[nodiscard]] model_version read_model(const invocation& call);

/// Writes STEM.key, which only its owner can read, and STEM.pub. It replaces neither.
[[nodiscard]] models::public_key write_new_key(const std::string& stem);

}  // namespace troupe::cli
