#pragma once

#include <filesystem>
#include <string_view>
#include <system_error>

namespace troupe::rollouts {

/// Replaces a file with one that only its owner can read. After a loss of power it has the old content or the new one.
/// Empty content removes it.
[[nodiscard]] std::error_code replace_private_file(const std::filesystem::path& file,
                                                   std::string_view content);

}  // namespace troupe::rollouts
