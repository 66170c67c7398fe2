#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

// Text as editors, spreadsheets and shells save it. It is UTF-8, with or without its mark. The error for other bytes
// says how to convert them.

namespace troupe::tables {

inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

/// Returns the bytes without the mark that they may begin with, and does not check them.
[[nodiscard]] constexpr std::string_view without_mark(std::string_view bytes) noexcept {
  return bytes.substr(bytes.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

/// Returns the bytes without their mark, if they are UTF-8. The error names the line, counted from `first_line`.
[[nodiscard]] result<std::string_view> utf8_text(std::string_view bytes,
                                                 std::uint64_t first_line = 1);

/// The same for a reader that numbers its lines itself, and goes on behind a bad one.
[[nodiscard]] result<std::string_view> utf8_line(std::string_view bytes);

/// Returns an error if a file that begins with `head` is text in UTF-16 or UTF-32. Binary data passes, also if it
/// begins like their marks. 256 bytes are enough.
[[nodiscard]] error check_not_wide(std::string_view head);

/// Also returns an error for a workbook, rich text, and zero bytes before the end of `head`.
[[nodiscard]] error check_is_text(std::string_view head);

/// Returns a whole file as UTF-8 without marks, in which each line end is "\n". The error names the line that is
/// not UTF-8, or says what the file is if it is no text, such as a workbook.
[[nodiscard]] result<std::string> decode_text(std::string_view bytes);

/// Does what `decode_text` does, piece by piece.
class text_decoder {
 public:
  /// Removes what it decodes from `bytes`, and appends it to `text`, also before an error. Unless `is_last`, up to
  /// three bytes remain, with which the next piece must begin. The first piece should have at least 256 bytes.
  [[nodiscard]] error take(std::string_view& bytes, bool is_last, std::string& text);

 private:
  /// Returns false at a character behind a zero byte.
  bool append(std::string_view characters, std::string& text);

  std::uint64_t line_ = 1;
  bool has_begun_ = false;
  bool is_behind_cr_ = false;
  // DOS ends a file with Ctrl-Z, and loggers leave zeros in the space that they have reserved.
  std::size_t held_ctrl_z_ = 0;
  bool has_zero_ = false;
};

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
