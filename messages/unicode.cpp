#include <troupe/support/unicode.hpp>

#include <troupe/support/text.hpp>

#include <uninorm.h>
#include <unistr.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <new>

namespace troupe {

std::string composed(std::string_view text) {
  const bool is_ascii = std::ranges::none_of(text, [](char c) { return (c & 0x80) != 0; });
  const std::uint8_t* const source = as_bytes(text).data();
  if (is_ascii || u8_check(source, text.size()) != nullptr) return std::string(text);
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, void (*)(void*)> bytes(
      u8_normalize(UNINORM_NFC, source, text.size(), nullptr, &size), std::free);
  if (!bytes) throw std::bad_alloc();
  return {bytes.get(), bytes.get() + size};
}

bool is_same_name(std::string_view left, std::string_view right) {
  return equal_ignoring_case(composed(left), composed(right));
}

}  // namespace troupe
