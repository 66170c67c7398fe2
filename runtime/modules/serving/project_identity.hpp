#pragma once

#include <troupe/log.hpp>

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/modules/serving/declaration.hpp"

namespace troupe::serving {

/// What a project is recognized by. The fingerprints of
/// its paths outlast an edit of its files, and that of its content outlasts a move.
struct project_identity {
  std::string folder;  // for messages
  std::vector<std::string> fingerprints = {};
  std::string content = {};  // that fingerprint, which a copy has too; it is not stored apart
};

/// The same for all releases of a project, such as shop/releases/41 and shop/releases/42.
[[nodiscard]] std::string without_release(const std::filesystem::path& folder);

/// Reads the files of the first version. If it cannot, it logs that, and only the paths count.
/// Stores keep the fingerprints, so a change of their calculation is a new stored format.
[[nodiscard]] project_identity identify_project(const declaration& declared, const logger& log);

}  // namespace troupe::serving
