#include <troupe/support/unicode.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <new>

// As <unistr.h> and <uninorm.h> of libunistring declare them, but with `char` for its bytes. The
// library comes with libcurl, but its headers do not.
extern "C" {
struct unicode_normalization_form;
extern const unicode_normalization_form uninorm_nfc;
const char* u8_check(const char* text, std::size_t size);
char* u8_normalize(const unicode_normalization_form* form, const char* text, std::size_t size,
                   char* buffer, std::size_t* result_size);
}

namespace troupe {

std::string composed(std::string_view text) {
  const bool is_ascii = std::ranges::none_of(text, [](char c) { return (c & 0x80) != 0; });
  if (is_ascii || u8_check(text.data(), text.size()) != nullptr) return std::string(text);
  std::size_t size = 0;
  const std::unique_ptr<char, void (*)(void*)> bytes(
      u8_normalize(&uninorm_nfc, text.data(), text.size(), nullptr, &size), std::free);
  if (!bytes) throw std::bad_alloc();
  return {bytes.get(), size};
}

bool is_same_name(std::string_view left, std::string_view right) {
  return equal_ignoring_case(composed(left), composed(right));
}

}  // namespace troupe
