#pragma once

#include <filesystem>

#include "runtime/modules/serving/declaration.hpp"
#include "runtime/modules/serving/run_folder.hpp"
#include "runtime/modules/serving/version_parts.hpp"
#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::serving {

/// The first version runs in the user's folder, whose extent the node cannot know. So a version that inherits its
/// `code` gets links to the files and folders there which that code or its arguments name, and which `run` lacks.
/// The first data is never among them. `code_name` is where the modules lie in `run`. It blocks.
[[nodiscard]] file_sets::file_paths files_named_by_first(const declaration& declared,
                                                         const code_part& code,
                                                         const std::filesystem::path& code_name,
                                                         const run_folder::contents& run);

}  // namespace troupe::serving
