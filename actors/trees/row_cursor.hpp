#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::trees {

inline constexpr std::size_t max_row_bytes = std::size_t{8} << 20U;

/// Returns the next piece of a text, as `tables::decode_text` gives it; at the end, an empty one.
using text_source = std::function<std::string()>;

/// Passes the rows of a text but for empty lines and rules. Its functions throw
/// std::invalid_argument. A copy looks ahead, as far as the text has been read.
struct row_cursor {
  std::string_view text = {};
  bool has_more_text = false;
  char separator = ',';
  std::size_t line = 0;
  std::size_t next_line = 1;
  std::vector<std::string> cells = {};
  bool has_hash = false;  // The row begins with #, so it may be a comment.

  [[noreturn]] void reject(std::string_view reason) const;

  /// Moves to the next row. Returns false at the end, and where the next row may not be complete.
  bool advance();
  /// The same, but it passes rows that begin with #.
  bool advance_to_plain_row();
  /// Reads on until `text` has some rows again. It then points into `buffer`.
  void refill(std::string& buffer, const text_source& source);
};

}  // namespace troupe::trees
