#include "runtime/modules/tracing/files/json_stream.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <utility>

#include "messages/codecs/json_scanner.hpp"
#include "messages/codecs/utf8.hpp"

namespace troupe::tracing {
namespace {

// A crash can leave zeros at the end of a file. The others are the end mark of DOS and the separator of RFC 7464.
bool is_filler(char c) {
  return codecs::is_json_space(c) || c == '\0' || c == '\x1a' || c == '\x1e';
}

bool is_in_word(char c) {
  return tables::is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
         c == '-' || c == '+';
}

// Python writes the last three.
bool is_value_word(std::string_view word) {
  const auto is_in_number = [](char c) { return c <= '9' || c == 'e' || c == 'E'; };
  return (!word.empty() && std::ranges::all_of(word, is_in_number)) ||
         tables::is_among(word, "true false null NaN Infinity -Infinity");
}

}  // namespace

bool json_stream::refill() {
  reader_.skip(buffered_bytes_);
  static_cast<void>(reader_.peek(1));
  const std::string_view bytes = as_text(reader_.buffered());
  buffered_bytes_ = bytes.size();
  next_ = bytes.data();
  end_ = next_ + bytes.size();
  return !bytes.empty();
}

char json_stream::take() {
  if (next_ == end_ && !refill()) throw input_is_cut();
  return *next_++;
}

// Files that were joined have a byte order mark at the beginning of each.
bool json_stream::is_at_end() {
  while (next_ != end_ || refill()) {
    if (*next_ == '\xef') {
      ++next_;
      if (take() != '\xbb' || take() != '\xbf') fail("{ or [");
    } else if (!is_filler(*next_)) {
      return false;
    } else if (*next_++ == '\n') {
      ++line_;
    }
  }
  return true;
}

char json_stream::peek_behind_space() {
  while (next_ != end_ || refill()) {
    for (; next_ != end_; ++next_) {
      if (!codecs::is_json_space(*next_)) return *next_;
      if (*next_ == '\n') ++line_;
    }
  }
  throw input_is_cut();
}

// If nothing follows, the fault is that of a writer that was stopped.
void json_stream::fail(std::string_view expected) {
  const std::string found = tables::quoted_cell(
      {next_, std::min<std::size_t>(static_cast<std::size_t>(end_ - next_), 20)});
  while (std::all_of(next_, end_, is_filler)) {
    if (!refill()) throw input_is_cut();
  }
  throw std::invalid_argument(concat({"the JSON should have ", expected, " before ", found}));
}

bool json_stream::open(char opening, char closing) {
  if (peek() != opening) {
    if (peek() != 'n' || word() != "null") fail(opening == '{' ? "an object" : "an array");
    return false;
  }
  ++next_;
  if (peek() == closing) {
    ++next_;
    return false;
  }
  if (++depth_ > max_depth) throw std::invalid_argument("the JSON is more than 200 levels deep");
  return true;
}

bool json_stream::go_on(char closing) {
  const char next = peek();
  if (next != ',' && next != closing) fail(closing == '}' ? "a comma or }" : "a comma or ]");
  ++next_;
  if (next == closing) --depth_;
  return next == ',';
}

std::string_view json_stream::name() {
  if (peek() != '"') fail("a name in quotes");
  std::string_view found = string();
  if (next_ == end_ || *next_ != ':') {
    found = text_ = std::string(found);  // The buffer may move.
    if (peek() != ':') fail("a colon");
  }
  ++next_;
  return found;
}

// Half of a pair of surrogates gives nothing, or the replacement character.
void json_stream::append_escaped(std::uint32_t& high_surrogate) {
  constexpr std::string_view letters = "\"\\/bfnrt";
  constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
  const char letter = take();
  if (const std::size_t index = letters.find(letter); index != std::string_view::npos)
    return text_.push_back(meanings[index]);
  if (letter != 'u') fail("a valid escape");
  std::uint32_t code = 0;
  for (int count = 0; count < 4; ++count) {
    const int digit = hex_digit_value(take());
    if (digit < 0) fail("a valid escape");
    code = code << 4U | static_cast<std::uint32_t>(digit);
  }
  const std::uint32_t high = std::exchange(high_surrogate, code >> 10U == 0x36 ? code : 0);
  if (code >> 10U == 0x37)
    code = high == 0 ? 0xfffd : 0x10000 + ((high & 0x3ffU) << 10U | (code & 0x3ffU));
  if (high_surrogate == 0) codecs::append_utf8(text_, code);
}

std::string_view json_stream::string() {
  const auto pass_plain = [this] {
    const std::string_view passed = codecs::plain_json_prefix({next_, end_});
    next_ += passed.size();
    return passed.substr(0, max_text_bytes);
  };
  ++next_;
  const std::string_view plain = pass_plain();
  if (next_ != end_ && *next_ == '"') {
    ++next_;
    return plain;
  }
  text_ = plain;
  std::uint32_t high_surrogate = 0;
  for (char c = take(); c != '"'; c = take()) {
    if (c == '\n') fail("the end of a string on its line");
    if (c == '\\') {
      append_escaped(high_surrogate);
    } else {
      text_ += c;
    }
    text_ += pass_plain();
    if (text_.size() > max_text_bytes) text_.resize(max_text_bytes);
  }
  text_ = tables::to_utf8(text_);
  return text_;
}

std::string_view json_stream::word() {
  text_.clear();
  while (true) {
    const char* const start = next_;
    next_ = std::find_if_not(next_, end_, is_in_word);
    text_.append(start, next_);
    if (next_ != end_ || text_.size() > max_text_bytes) break;
    if (!refill()) throw input_is_cut();
  }
  if (text_.size() > max_text_bytes || !is_value_word(text_)) fail("a string or a number");
  return text_;
}

std::string_view json_stream::text() {
  if (peek() == '"') return string();
  const std::string_view found = word();
  return found == "null" ? "" : found;
}

void json_stream::skip(std::string* copy) {
  const auto append = [&](std::initializer_list<std::string_view> parts) {
    if (copy != nullptr && copy->size() < max_text_bytes) *copy += concat(parts);
  };
  std::string_view separator;
  const char first = peek();
  if (first == '"') return append({"\"", string(), "\""});
  if (first == '{') {
    append({"{"});
    members([&](std::string_view member) {
      append({std::exchange(separator, ","), "\"", member, "\":"});
      skip(copy);
    });
    return append({"}"});
  }
  if (first != '[') return append({word()});
  append({"["});
  items([&] {
    append({std::exchange(separator, ",")});
    skip(copy);
  });
  append({"]"});
}

}  // namespace troupe::tracing
