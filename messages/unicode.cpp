#include <troupe/support/unicode.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <new>
#include <utility>

// As <unistr.h> and <uninorm.h> of libunistring declare them, but with `char` for its bytes. The
// library comes with libcurl, but its headers do not.
extern "C" {
struct unicode_normalization_form;
extern const unicode_normalization_form uninorm_nfc;
extern const unicode_normalization_form uninorm_nfd;
const char* u8_check(const char* text, std::size_t size);
char* u8_normalize(const unicode_normalization_form* form, const char* text, std::size_t size,
                   char* buffer, std::size_t* result_size);
}

namespace troupe {
namespace {

// Unicode does not take these apart into a letter and an accent.
constexpr auto letter_spellings =
    std::to_array<std::pair<std::string_view, std::string_view>>({{"ß", "ss"},
                                                                  {"æ", "ae"},
                                                                  {"Æ", "AE"},
                                                                  {"œ", "oe"},
                                                                  {"Œ", "OE"},
                                                                  {"ø", "o"},
                                                                  {"Ø", "O"},
                                                                  {"ł", "l"},
                                                                  {"Ł", "L"},
                                                                  {"đ", "d"},
                                                                  {"Đ", "D"},
                                                                  {"ð", "d"},
                                                                  {"Ð", "D"},
                                                                  {"þ", "th"},
                                                                  {"Þ", "TH"},
                                                                  {"ı", "i"}});

// The combining accents are U+0300 to U+036F, which have two bytes each.
bool is_accent(std::string_view pair) {
  return pair.size() == 2 && pair >= "\xcc\x80" && pair <= "\xcd\xaf";
}

std::string normalized(std::string_view text, const unicode_normalization_form& form) {
  const bool is_ascii = std::ranges::none_of(text, [](char c) { return (c & 0x80) != 0; });
  if (is_ascii || u8_check(text.data(), text.size()) != nullptr) return std::string(text);
  std::size_t size = 0;
  const std::unique_ptr<char, void (*)(void*)> bytes(
      u8_normalize(&form, text.data(), text.size(), nullptr, &size), std::free);
  if (!bytes) throw std::bad_alloc();
  return {bytes.get(), size};
}

}  // namespace

std::string composed(std::string_view text) { return normalized(text, uninorm_nfc); }

std::string without_accents(std::string_view text) {
  const std::string letters = normalized(text, uninorm_nfd);
  std::string plain;
  for (std::string_view rest = letters; !rest.empty();) {
    const std::string_view pair = rest.substr(0, 2);
    const auto* const spelling =
        std::ranges::find(letter_spellings, pair, [](const auto& entry) { return entry.first; });
    if (spelling != letter_spellings.end()) {
      plain += spelling->second;
      rest.remove_prefix(2);
    } else if (is_accent(pair) && !plain.empty() && (plain.back() & 0x80) == 0) {
      rest.remove_prefix(2);
    } else {
      plain += rest.front();
      rest.remove_prefix(1);
    }
  }
  return composed(plain);
}

bool is_same_name(std::string_view left, std::string_view right) {
  return equal_ignoring_case(composed(left), composed(right));
}

}  // namespace troupe
