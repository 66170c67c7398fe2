#include <troupe/support/clean_text.hpp>

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

namespace troupe {
namespace {

// Returns the size of the valid, printable character at `offset`, or 0 for anything else.
std::size_t printable_size(std::string_view text, std::size_t offset) {
  const auto size = utf8_size(text, offset);
  if (size == 1 && is_control(text[offset])) return 0;
  // U+0080 to U+009F are control characters, too (C1).
  if (size == 2 && text[offset] == '\xc2' && as_bytes(text)[offset + 1] < 0xa0) return 0;
  // Embeddings, overrides and isolates (Unicode's annex 9) can reverse the rest of a line.
  const std::string_view character = text.substr(offset, size);
  const bool sets_direction = (character >= "\xe2\x80\xaa" && character <= "\xe2\x80\xae") ||
                              (character >= "\xe2\x81\xa6" && character <= "\xe2\x81\xa9");
  return sets_direction ? 0 : size;
}

}  // namespace

std::string clean_text(std::string_view raw) {
  std::string out;
  out.reserve(raw.size());
  for (std::size_t offset = 0; offset < raw.size();) {
    const auto size = printable_size(raw, offset);
    if (size == 0) {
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
