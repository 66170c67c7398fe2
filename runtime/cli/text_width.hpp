#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

/// Returns the number of columns that a UTF-8 text takes on a terminal. Each character counts as
/// one column, escape sequences as none.
[[nodiscard]] std::size_t columns_of(std::string_view text);

/// Return the text in at most `width` columns; the end of a longer text is replaced by "...".
/// `fitted` and `right_aligned` fill up a shorter text with spaces. The text must not contain
/// escape sequences.
[[nodiscard]] std::string fitted(std::string_view text, std::size_t width);
[[nodiscard]] std::string truncated(std::string_view text, std::size_t width);
[[nodiscard]] std::string right_aligned(std::string_view text, std::size_t width);

/// Breaks the text at spaces into lines of at most `width` columns. A longer word is split.
[[nodiscard]] std::vector<std::string> wrapped(std::string_view text, std::size_t width);

}  // namespace troupe::cli
