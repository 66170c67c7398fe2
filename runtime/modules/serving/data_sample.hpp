#pragma once

#include <filesystem>
#include <string>

namespace troupe::serving {

/// A short hash for a file or a folder that is too large to be read at each start: of the names and sizes of up to
/// 10,000 files, and of evenly spaced blocks of each, up to 64 MiB in all. Copies have the same hash, and retrained weights
/// have another. An edit between two blocks is missed. Empty if the data cannot be read or has more files. It blocks.
[[nodiscard]] std::string sample_hash_of(const std::filesystem::path& data);

}  // namespace troupe::serving
