#pragma once

#include <string_view>

namespace troupe::detection {

/// Whether Zeek itself writes this column to one of the logs that are read, although no detector needs it.
[[nodiscard]] bool is_unneeded_zeek_column(std::string_view name);

}  // namespace troupe::detection
