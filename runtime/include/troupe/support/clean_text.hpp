#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Returns `raw` as text that every reader can trust: valid UTF-8 without control characters. Every
/// other byte becomes `\xNN`. Evidence and names can contain bytes of the traffic, which can be
/// anything.
[[nodiscard]] std::string clean_text(std::string_view raw);

}  // namespace troupe
