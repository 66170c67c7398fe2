#pragma once

#include <filesystem>

#include "actors/apps/discovery/pipeline/classifier/labelled_folder.hpp"

namespace troupe::cli {

/// Reads a folder as `read_labelled_folder` does. One without its tables has a folder of captures for each
/// label instead, and all their flows get that label.
[[nodiscard]] result<classifier::labelled_folder> read_labelled(
    const std::filesystem::path& folder);

}  // namespace troupe::cli
