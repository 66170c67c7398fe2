#pragma once

#include <troupe/models.hpp>

#include "actors/modules/models/minisign.hpp"
#include "runtime/cli/invocation.hpp"
#include "runtime/shared/file_sets/file_listing.hpp"

// The files of models, keys and signatures on the user's machine. What returns no result throws its errors.

namespace troupe::cli {

[[nodiscard]] result<std::string> read_whole_file(const std::filesystem::path& path,
                                                  std::uint64_t max_bytes);

/// Empty unless the command names one folder in place of files.
[[nodiscard]] file_sets::file_paths files_in_named_folder(const invocation& call);
/// FILE.minisig, or FOLDER.minisig beside a folder.
[[nodiscard]] std::string signature_path_of(const std::string& path);

/// Reads the files, and signs them if there is a key. Otherwise it takes FILE.minisig where that exists.
/// With `listed` files, the result has only their listing.
[[nodiscard]] model_version read_model(const invocation& call, const file_sets::file_paths& listed);

/// Writes STEM.key, which only its owner can read, and STEM.pub. It replaces neither.
[[nodiscard]] models::public_key write_new_key(const std::string& stem);

}  // namespace troupe::cli
