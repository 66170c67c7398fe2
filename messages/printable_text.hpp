#pragma once

#include <string_view>

namespace troupe {

/// Whether a name is valid UTF-8 without control characters. Unlike `clean_text`, it allows the characters
/// that set the direction of text, which stored names may have.
[[nodiscard]] bool is_printable_text(std::string_view text);

}  // namespace troupe
