#pragma once

#include <string>
#include <string_view>

// Unicode can write "é" as one character, or as "e" and an accent. Keyboards give the first, while macOS
// and some exports give the second. Names are compared in one form, so that both mean the same.

namespace troupe {

/// Returns the text in Normalization Form C. Bytes that are no UTF-8 are returned as they are.
[[nodiscard]] std::string composed(std::string_view text);

/// Whether two names differ at most in their Unicode form and in the case of ASCII letters.
[[nodiscard]] bool is_same_name(std::string_view left, std::string_view right);

}  // namespace troupe
