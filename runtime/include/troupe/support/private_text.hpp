#pragma once

#include <cstddef>
#include <string>
#include <string_view>

// An exception may quote a password or a request. Where Troupe catches one, it puts a mark before its text. The mark stays
// with the text through errors, reasons, other nodes and the store, and makes the rest of that string private. The HTTP
// server takes private parts out of all that callers and viewers get. See docs/reference/http.md#exceptions.

namespace troupe {

inline constexpr std::string_view private_mark = "[only for operators] ";
/// What takes the place of a private part.
inline constexpr std::string_view hidden_text = "[hidden]";

/// Returns the whole text without its marks, for the log and for operators.
[[nodiscard]] inline std::string unmarked(std::string_view text) {
  std::string out;
  for (std::size_t offset = text.find(private_mark); offset != std::string_view::npos;
       offset = text.find(private_mark)) {
    out.append(text.substr(0, offset));
    text.remove_prefix(offset + private_mark.size());
  }
  out.append(text);
  return out;
}

/// Returns the text with the mark. Whatever is appended to it is private too.
[[nodiscard]] inline std::string as_private(std::string_view text) {
  return std::string(private_mark).append(unmarked(text));
}

/// Returns what anybody may read of a text: all before its first mark, and then `hidden_text`.
[[nodiscard]] inline std::string public_part(std::string_view text) {
  const std::size_t offset = text.find(private_mark);
  if (offset == std::string_view::npos) return std::string(text);
  return std::string(text.substr(0, offset)).append(hidden_text);
}

}  // namespace troupe
