#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

// Text as editors, spreadsheets and shells save it.

namespace troupe::tables {

enum class text_encoding : std::uint8_t { utf8, utf16_le, utf16_be, utf32_le, utf32_be };

/// Returns the encoding that the byte order mark names. Without one, UTF-16 is known by the zeros of its
/// ASCII characters. The first 256 bytes of a file are enough.
[[nodiscard]] text_encoding encoding_of(std::string_view head);

/// Returns valid UTF-8. Each byte that belongs to no UTF-8 character is read as Windows-1252.
[[nodiscard]] std::string to_utf8(std::string_view bytes);

/// Returns a whole file as UTF-8 without byte order marks, in which each line end is "\n". The error
/// says what the file is if it is no text, such as a workbook.
[[nodiscard]] result<std::string> decode_text(std::string_view bytes);

/// Reads a file or a pipe as it is, unless it has more than `max_bytes`. `kind` is what the error
/// calls such a file: "a file of hints". Errors begin with the path.
[[nodiscard]] result<std::string> read_file(const std::string& path, std::size_t max_bytes,
                                            std::string_view kind);

/// `read_file` and `decode_text` in one.
[[nodiscard]] result<std::string> read_text_file(const std::string& path, std::size_t max_bytes,
                                                 std::string_view kind);

/// Removes the first line and its "\n" from `text`, and returns the line.
std::string_view take_line(std::string_view& text);

/// Returns the text with ASCII in the place of its look-alikes: no-break and thin spaces, the minus
/// sign, dashes, the typographic apostrophe, full-width forms, and Arabic and Devanagari digits.
[[nodiscard]] std::string with_ascii_forms(std::string_view text);

/// Returns the text with its ASCII letters in lower case.
[[nodiscard]] std::string lower_case(std::string_view text);

/// Whether `word` is one of `words`, which are separated by single spaces.
[[nodiscard]] bool is_among(std::string_view word, std::string_view words);

/// Returns the beginning of a cell in quotes, for a message. Control characters are escaped.
[[nodiscard]] std::string quoted_cell(std::string_view cell);

[[nodiscard]] constexpr bool is_digit(char c) noexcept { return c >= '0' && c <= '9'; }

}  // namespace troupe::tables
