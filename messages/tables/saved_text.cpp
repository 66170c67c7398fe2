#include <troupe/tables/saved_text.hpp>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>

#include "messages/codecs/utf8.hpp"

namespace troupe::tables {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

// The characters of the bytes 0x80 to 0x9f. From 0xa0 on, a byte is its own code point.
constexpr std::array<char16_t, 32> windows_1252{
    0x20ac, 0xfffd, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
    0x2039, 0x0152, 0xfffd, 0x017d, 0xfffd, 0xfffd, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0xfffd, 0x017e, 0x0178};

char32_t code_point(std::string_view character) {
  char32_t code = as_bytes(character)[0] & (0xffU >> character.size());
  for (const std::uint8_t byte : as_bytes(character).subspan(1)) code = code << 6U | (byte & 0x3fU);
  return code;
}

std::string from_units(std::string_view bytes, std::size_t width, bool is_little_endian) {
  const auto unit_at = [&](std::size_t offset) {
    char32_t unit = 0;
    for (std::size_t i = 0; i < width && offset + width <= bytes.size(); ++i)
      unit = unit << 8U | as_bytes(bytes)[offset + (is_little_endian ? width - 1 - i : i)];
    return unit;
  };
  std::string text;
  for (std::size_t offset = 0; offset < bytes.size(); offset += width) {
    char32_t code = unit_at(offset);
    if (code >> 10U == 0x36 && unit_at(offset + width) >> 10U == 0x37) {  // a pair of surrogates
      offset += width;
      code = 0x10000 + ((code & 0x3ffU) << 10U | (unit_at(offset) & 0x3ffU));
    }
    codecs::append_utf8(text, code);
  }
  return text;
}

result<std::string> characters_of(std::string_view bytes) {
  using enum text_encoding;
  const text_encoding encoding = encoding_of(bytes);
  if (encoding == utf8) return to_utf8(bytes);
  const std::size_t width = encoding == utf16_le || encoding == utf16_be ? 2 : 4;
  if (bytes.size() % width != 0)
    return error{errc::bad_input, concat({"the UTF-", std::to_string(8 * width),
                                          " text ends inside a character; save it again"})};
  return from_units(bytes, width, encoding == utf16_le || encoding == utf32_le);
}

// Returns the ASCII character that this one stands for, or 0.
char ascii_form(char32_t code) {
  if (code == 0xa0 || (code >= 0x2000 && code <= 0x200a) || code == 0x202f || code == 0x3000)
    return ' ';
  if (code == 0x2212 || (code >= 0x2010 && code <= 0x2014)) return '-';
  if (code == 0x2019) return '\'';
  if (code == 0x66b) return '.';
  if (code > 0xff00 && code < 0xff5f) return static_cast<char>(code - 0xfee0);
  for (const char32_t zero : {U'\u0660', U'\u06f0', U'\u0966'})
    if (code >= zero && code < zero + 10) return static_cast<char>('0' + (code - zero));
  return 0;
}

// Takes the characters up to the first that `decode_text` may drop, replace or reject.
std::string_view take_unchanged(std::string_view& text) {
  const auto may_change = [](char c) { return c == 0 || c == '\r' || c == utf8_mark.front(); };
  const std::string_view taken(text.begin(), std::ranges::find_if(text, may_change));
  text.remove_prefix(taken.size());
  return taken;
}

}  // namespace

text_encoding encoding_of(std::string_view head) {
  using enum text_encoding;
  if (head.starts_with("\xff\xfe\0\0"sv)) return utf32_le;
  if (head.starts_with("\0\0\xfe\xff"sv)) return utf32_be;
  if (head.starts_with("\xff\xfe")) return utf16_le;
  if (head.starts_with("\xfe\xff")) return utf16_be;
  const std::size_t units = std::min<std::size_t>(head.size() / 2, 128);
  std::size_t little = 0;
  std::size_t big = 0;
  for (std::size_t i = 0; i < units; ++i) {
    if (is_text_byte(head[2 * i]) && head[2 * i + 1] == 0) ++little;
    if (head[2 * i] == 0 && is_text_byte(head[2 * i + 1])) ++big;
  }
  if (2 * little > units) return utf16_le;
  return 2 * big > units ? utf16_be : utf8;
}

std::string to_utf8(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  for (std::size_t offset = 0; offset < bytes.size();) {
    const std::size_t size = utf8_size(bytes, offset);
    text += bytes.substr(offset, size);
    offset += size;
    if (size > 0) continue;
    const std::uint8_t byte = as_bytes(bytes)[offset++];
    codecs::append_utf8(text, byte < 0xa0 ? char32_t{windows_1252[byte - 0x80U]} : char32_t{byte});
  }
  return text;
}

result<std::string> decode_text(std::string_view bytes) {
  if (bytes.starts_with("PK\3\4") || bytes.starts_with("\xd0\xcf\x11\xe0"))
    return error{errc::bad_input,
                 "this is a workbook, a document or an archive; save it as CSV or plain text"};
  if (bytes.starts_with("{\\rtf"))
    return error{errc::bad_input, "this is rich text (RTF); save it as plain text"};
  const auto characters = characters_of(bytes);
  if (!characters) return characters.error();
  // DOS ends a file with Ctrl-Z, and loggers leave zeros in the space that they have reserved.
  std::string_view rest = *characters;
  rest = rest.substr(0, rest.find_last_not_of("\0\x1a"sv) + 1);
  std::string text;
  text.reserve(rest.size());
  while (!rest.empty()) {
    if (rest.front() == 0)
      return error{errc::bad_input,
                   concat({"line ", std::to_string(std::ranges::count(text, '\n') + 1),
                           " has a zero byte, so this is no text; save it as plain text"})};
    const bool is_mark = rest.starts_with(utf8_mark);  // Joined files have several.
    if (!is_mark && !rest.starts_with("\r\n")) text += rest.front() == '\r' ? '\n' : rest.front();
    rest.remove_prefix(is_mark ? utf8_mark.size() : 1);
    text += take_unchanged(rest);
  }
  return text;
}

result<std::string> read_file(const std::string& path, std::size_t max_bytes,
                              std::string_view kind) {
  const auto close = [](std::FILE* file) { std::fclose(file); };
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "rbe"), close);
  std::string bytes;
  std::array<char, 16'384> block{};
  std::error_code no_size;  // of a pipe
  bool fits = !file || std::filesystem::file_size(path, no_size) <= max_bytes || no_size;
  for (std::size_t size = block.size(); file && fits && size == block.size();) {
    size = std::fread(block.data(), 1, block.size(), file.get());
    fits = size <= max_bytes - bytes.size();
    if (fits) bytes.append(block.data(), size);
  }
  if (!file || std::ferror(file.get()) != 0)
    return error{errc::bad_input, concat({path, ": cannot be read: ", std::strerror(errno),
                                          "; check the name and the rights"})};
  if (fits) return bytes;
  constexpr std::size_t mebibyte = std::size_t{1} << 20U;
  const std::string limit = max_bytes % mebibyte == 0
                                ? concat({std::to_string(max_bytes / mebibyte), " MiB"})
                                : concat({std::to_string(max_bytes), " bytes"});
  return error{errc::too_large, concat({path, ": has more than ", limit, ", the size limit of ",
                                        kind, "; is it the right file?"})};
}

result<std::string> read_text_file(const std::string& path, std::size_t max_bytes,
                                   std::string_view kind) {
  const auto bytes = read_file(path, max_bytes, kind);
  if (!bytes) return bytes.error();
  auto text = decode_text(*bytes);
  if (!text) text.error().text = concat({path, ": ", text.error().text});
  return text;
}

std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

std::string with_ascii_forms(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<std::size_t>(utf8_size(text, 0), 1));
    const char form = character.size() > 1 ? ascii_form(code_point(character)) : '\0';
    plain += form != 0 ? std::string_view(&form, 1) : character;
    text.remove_prefix(character.size());
  }
  return plain;
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

bool is_among(std::string_view word, std::string_view words) {
  for (std::size_t begin = 0; begin < words.size();) {
    const std::size_t end = std::min(words.find(' ', begin), words.size());
    if (words.substr(begin, end - begin) == word) return true;
    begin = end + 1;
  }
  return false;
}

std::string quoted_cell(std::string_view cell) {
  std::size_t size = std::min<std::size_t>(cell.size(), 40);
  while (size > 0 && size < cell.size() && (as_bytes(cell)[size] & 0xc0U) == 0x80U) --size;
  return concat({"\"", clean_text(cell.substr(0, size)), size < cell.size() ? "...\"" : "\""});
}

}  // namespace troupe::tables
