#pragma once

#include "runtime/modules/serving/version_parts.hpp"

namespace troupe::serving {

/// The version that a new one replaces.
struct predecessor {
  bool is_first = false;  // It reads the folder of the node, and so may use any file there.
  file_sets::file_listing code_files = {};  // of another one
};

/// Returns the lines "loses", with the files that `earlier` had and `code` has not, and "lacks", with such modules and
/// those of the node's folder. Code may compute a name, so it is no matter whether it mentions them. Paths that begin
/// like one of `own_of_node` do not count. It blocks, and looks at up to 10,000 entries.
[[nodiscard]] file_sets::version_contents lacking_files(
    const declaration& declared, const code_part& code, const predecessor& earlier,
    const std::vector<std::filesystem::path>& own_of_node);

}  // namespace troupe::serving
