#pragma once

#include <troupe/log.hpp>

#include <string>
#include <vector>

#include "runtime/modules/serving/declaration.hpp"

namespace troupe::serving {

/// What a project is recognized by. Two with a fingerprint in common are the same project: those of
/// its paths outlast an edit of its files, and that of its content outlasts a move.
struct project_identity {
  std::string folder;  // for messages
  std::vector<std::string> fingerprints = {};
};

/// Reads the files of the first version. If it cannot, it logs that, and only the paths count.
/// Stores keep the fingerprints, so a change of their calculation is a new stored format.
[[nodiscard]] project_identity identify_project(const declaration& declared, const logger& log);

}  // namespace troupe::serving
