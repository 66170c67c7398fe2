#pragma once

#include <string>

namespace troupe::codecs {

/// A surrogate, or a number beyond Unicode, becomes the replacement character.
inline void append_utf8(std::string& text, char32_t code) {
  if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) code = 0xfffd;
  if (code < 0x80) return text.push_back(static_cast<char>(code));
  const unsigned tail = 1U + (code >= 0x800 ? 1U : 0U) + (code >= 0x10000 ? 1U : 0U);
  text += static_cast<char>(0xff80U >> tail | code >> (6 * tail));
  for (unsigned shift = 6 * tail; shift > 0; shift -= 6)
    text += static_cast<char>(0x80U | (code >> (shift - 6) & 0x3fU));
}

}  // namespace troupe::codecs
