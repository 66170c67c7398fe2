#include <troupe/tables/saved_text.hpp>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <unistr.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <utility>

namespace troupe::tables {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t head_bytes = 4096;
constexpr std::string_view end_padding = "\0\x1a"sv;

// Returns the size of the longest beginning that is UTF-8.
std::size_t valid_size(std::string_view bytes) {
  // u8_check takes seven instructions for a byte of ASCII, so it gets only the stretches between blocks of that.
  constexpr std::size_t block_bytes = 32;
  const std::uint8_t* const begin = as_bytes(bytes).data();
  const auto is_ascii_block = [&](std::size_t offset) {
    if (offset + block_bytes > bytes.size()) return false;
    std::array<std::uint64_t, 4> words{};
    std::memcpy(words.data(), begin + offset, block_bytes);
    return ((words[0] | words[1] | words[2] | words[3]) & 0x8080'8080'8080'8080U) == 0;
  };
  for (std::size_t offset = 0; offset < bytes.size(); offset += block_bytes) {
    if (is_ascii_block(offset)) continue;
    const std::size_t start = offset;
    while (offset < bytes.size() && !is_ascii_block(offset)) offset += block_bytes;
    if (const std::uint8_t* bad = u8_check(begin + start, std::min(offset, bytes.size()) - start))
      return static_cast<std::size_t>(bad - begin);
  }
  return bytes.size();
}

std::string line_name(std::uint64_t line) { return concat({"line ", std::to_string(line)}); }

std::uint64_t count_line_ends(std::string_view text) {
  return static_cast<std::uint64_t>(
      std::max(std::ranges::count(text, '\n'), std::ranges::count(text, '\r')));
}

error not_utf8(std::string_view subject, std::string_view encoding = "ENCODING") {
  return {errc::bad_input, concat({subject, " is not UTF-8; convert the file with `iconv -f ",
                                   encoding, " -t UTF-8`"})};
}

error zero_byte_in(std::uint64_t line) {
  return {
      errc::bad_input,
      concat({line_name(line),
              " has a zero byte, so this is no text in UTF-8; save it as plain text, or convert it "
              "with `iconv -f ENCODING -t UTF-8`"})};
}

// Returns the name for iconv that the mark of a file stands for, or "".
std::string_view marked_encoding(std::string_view head) {
  if (head.starts_with("\xff\xfe\0\0"sv) || head.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  return head.starts_with("\xff\xfe") || head.starts_with("\xfe\xff") ? "UTF-16" : "";
}

// In wide text, each ASCII character stands between zeros. So do the small numbers of binary data, but many of
// those are control characters.
bool is_wide(std::string_view head) {
  head = head.substr(0, head_bytes);
  std::size_t letters = 0;
  std::size_t controls = 0;
  for (std::size_t i = 1; i + 1 < head.size(); ++i)
    if (head[i - 1] == 0 && head[i + 1] == 0 && head[i] != 0 && as_bytes(head)[i] < 0x80)
      ++(is_text_byte(head[i]) ? letters : controls);
  const std::size_t max_bytes_per_letter = marked_encoding(head).empty() ? 5 : 16;
  return letters > 1 && letters * max_bytes_per_letter >= head.size() && controls * 8 <= letters;
}

char32_t code_point(std::string_view character) {
  char32_t code = as_bytes(character)[0] & (0xffU >> character.size());
  for (const std::uint8_t byte : as_bytes(character).subspan(1)) code = code << 6U | (byte & 0x3fU);
  return code;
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
  const auto may_change = [](char c) {
    return c == 0 || c == '\x1a' || c == '\r' || c == utf8_mark.front();
  };
  const std::string_view taken(text.begin(), std::ranges::find_if(text, may_change));
  text.remove_prefix(taken.size());
  return taken;
}

}  // namespace

result<std::string_view> utf8_text(std::string_view bytes, std::uint64_t first_line) {
  const std::size_t size = valid_size(bytes);
  if (size == bytes.size()) return without_mark(bytes);
  return not_utf8(line_name(first_line + count_line_ends(bytes.substr(0, size))));
}

result<std::string_view> utf8_line(std::string_view bytes) {
  // Only the first line of UTF-16 has the mark, and the others may pass for UTF-8.
  if (valid_size(bytes) < bytes.size() || (bytes.contains('\0') && is_wide(bytes)))
    return not_utf8("it");
  return without_mark(bytes);
}

error check_not_wide(std::string_view head) {
  if (!is_wide(head)) return {};
  const std::string_view encoding = marked_encoding(head);
  return encoding.empty() ? not_utf8("line 1") : not_utf8("line 1", encoding);
}

error check_is_text(std::string_view head) {
  if (head.starts_with("PK\3\4") || head.starts_with("\xd0\xcf\x11\xe0"))
    return {errc::bad_input,
            "this is a workbook, a document or an archive; save it as CSV or plain text"};
  if (head.starts_with("{\\rtf"))
    return {errc::bad_input, "this is rich text (RTF); save it as plain text"};
  if (error problem = check_not_wide(head)) return problem;
  const std::size_t zero = head.substr(0, head.find_last_not_of(end_padding) + 1).find('\0');
  return zero == head.npos ? error{} : zero_byte_in(1 + count_line_ends(head.substr(0, zero)));
}

error text_decoder::take(std::string_view& bytes, bool is_last, std::string& text) {
  if (!std::exchange(has_begun_, true))
    if (error problem = check_is_text(bytes.substr(0, head_bytes))) return problem;
  const std::size_t size = valid_size(bytes);
  const std::size_t start = text.size();
  const bool is_text = append(bytes.substr(0, size), text);
  bytes.remove_prefix(size);
  line_ +=
      static_cast<std::uint64_t>(std::ranges::count(std::string_view(text).substr(start), '\n'));
  if (!is_text) return zero_byte_in(line_);
  if (bytes.empty()) return {};
  ucs4_t character = 0;
  constexpr int incomplete = -2;
  const bool is_cut = u8_mbtoucr(&character, as_bytes(bytes).data(), bytes.size()) == incomplete;
  if (is_cut && !is_last) return {};
  error problem = not_utf8(line_name(line_));
  if (is_cut) problem.text += ", unless it ends in the middle";
  return problem;
}

bool text_decoder::append(std::string_view characters, std::string& text) {
  while (!characters.empty()) {
    const char first = characters.front();
    const bool is_mark = characters.starts_with(utf8_mark);  // Joined files have several.
    characters.remove_prefix(is_mark ? utf8_mark.size() : 1);
    const bool ends_crlf = std::exchange(is_behind_cr_, first == '\r') && first == '\n';
    has_zero_ |= first == 0;
    held_ctrl_z_ += static_cast<std::size_t>(first == '\x1a');
    if (end_padding.contains(first)) continue;
    if (has_zero_) return false;
    text.append(std::exchange(held_ctrl_z_, 0), '\x1a');
    const char written = is_behind_cr_ ? '\n' : first;
    if (!is_mark && !ends_crlf) text += written;
    if (!is_behind_cr_) text += take_unchanged(characters);
  }
  return true;
}

result<std::string> decode_text(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  if (error problem = text_decoder().take(bytes, true, text)) return problem;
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
