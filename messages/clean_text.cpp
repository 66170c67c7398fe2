#include <troupe/support/clean_text.hpp>

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/printable_text.hpp"

namespace troupe {
namespace {

// Returns the size of the valid, printable character at `offset`, or 0 for anything else.
std::size_t printable_size(std::string_view text, std::size_t offset) {
  const auto size = utf8_size(text, offset);
  if (size == 1 && is_control(text[offset])) return 0;
  // U+0080 to U+009F are control characters, too (C1).
  if (size == 2 && text[offset] == '\xc2' && as_bytes(text)[offset + 1] < 0xa0) return 0;
  return size;
}

// Embeddings, overrides and isolates (Unicode's annex 9) can reverse the rest of a line.
bool sets_direction(std::string_view character) {
  return (character >= "\xe2\x80\xaa" && character <= "\xe2\x80\xae") ||
         (character >= "\xe2\x81\xa6" && character <= "\xe2\x81\xa9");
}

}  // namespace

bool is_printable_text(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = printable_size(text, 0);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string clean_text(std::string_view raw) {
  // Most texts are printable ASCII to their end.
  std::string out(raw.begin(),
                  std::ranges::find_if(raw, [](char c) { return c < ' ' || c > '~'; }));
  for (std::size_t offset = out.size(); offset < raw.size();) {
    const auto size = printable_size(raw, offset);
    if (size == 0 || sets_direction(raw.substr(offset, size))) {
      out += "\\x";
      append_hex(out, as_bytes(raw)[offset++]);
    } else {
      out += raw.substr(offset, size);
      offset += size;
    }
  }
  return out;
}

}  // namespace troupe
