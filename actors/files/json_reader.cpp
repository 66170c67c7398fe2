// RapidJSON cannot pause in a text. So it parses one window at a time, and stops with an error at its end. The next
// window begins with the brackets that are still open, and the token in which it stopped. Where it stops earlier, at
// something that people write, the text is mended and the parser goes on in the same way.
#include "actors/files/json_reader.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cmath>
#include <format>

// A program that embeds Troupe may have its own RapidJSON, with other settings.
#define RAPIDJSON_NAMESPACE troupe_rapidjson
#ifdef __SSE2__
#define RAPIDJSON_SSE2
#endif
#include <rapidjson/reader.h>

namespace troupe::ingest {
namespace {

using namespace std::string_view_literals;
namespace rapid = troupe_rapidjson;

constexpr std::size_t window_bytes = 8192;
constexpr std::size_t window_padding = 32;  // The parser reads 16 bytes at once.
constexpr std::size_t max_reopened_brackets = 16;
constexpr std::size_t max_word_bytes = 2048;
constexpr std::size_t excerpt_bytes = 20;
// A crash can leave zeros at the end of a file, and DOS ends one with Ctrl-Z.
constexpr std::string_view filler = " \t\r\n\0\x1a"sv;
// Also commas, the separator of RFC 7464, and the byte order marks of files that were joined.
constexpr std::string_view between_values = " \t\r\n\0\x1a,\x1e\xef\xbb\xbf"sv;

bool is_in_word(char c) {
  const auto lower = static_cast<char>(c | 0x20);
  return (c >= '0' && c <= '9') || (lower >= 'a' && lower <= 'z') || c == '-' || c == '+' ||
         c == '.';
}

// Returns the offset of the quote or line end behind a string. If it has none, that is the size, or one more if the
// text ends with the backslash of an escape.
std::size_t end_of_string(std::string_view text, std::size_t offset) {
  for (bool is_escaped = false;; ++offset) {
    if (offset >= text.size()) return offset + (is_escaped ? 1 : 0);
    const char c = text[offset];
    if (c == '\n' || c == '\r' || (c == '"' && !is_escaped)) return offset;
    is_escaped = c == '\\' && !is_escaped;
  }
}

std::optional<std::uint16_t> escaped_code(std::string_view text) {
  if (!text.starts_with("\\u") || text.size() < 6) return std::nullopt;
  return parse_number<std::uint16_t>(text.substr(2, 4), 16);
}

// Returns how much of `text` it has taken. Half of a pair of surrogates becomes the replacement character.
std::size_t append_escape(std::string_view text, std::uint16_t code, std::string& valid) {
  const bool is_pair =
      code >> 10U == 0x36 && escaped_code(text.substr(6)).value_or(0) >> 10U == 0x37;
  const std::size_t size = is_pair ? 12 : 6;
  valid += !is_pair && code >> 11U == 0x1b ? "\\ufffd" : text.substr(0, size);
  return size;
}

// A long string comes at once, since it is parsed from its beginning each time.
std::size_t next_window_size(std::string_view pending, std::string_view input) {
  if (pending.size() <= window_bytes) return window_bytes;
  return window_bytes + end_of_string(input, end_of_string(pending, 1) > pending.size() ? 1 : 0);
}

// With a backslash that begins no escape, as in "C:\new\data" or "\xb4\n", the whole string stands for itself.
std::string as_valid_string(std::string_view text, bool has_escapes = true) {
  std::string valid;
  for (std::string_view rest = text; !rest.empty();) {
    std::size_t size = 1;
    const auto byte = static_cast<unsigned char>(rest[0]);
    if (byte < ' ' || (!has_escapes && (byte == '\\' || byte == '"'))) {
      valid += std::format("\\u{:04x}", byte);
    } else if (const std::optional<std::uint16_t> code = escaped_code(rest)) {
      size = append_escape(rest, *code, valid);
    } else {
      size = byte == '\\' ? 2 : 1;
      if (size == 2 && !R"("\/bfnrt)"sv.contains(rest[1])) return as_valid_string(text, false);
      valid += rest.substr(0, size);
    }
    rest.remove_prefix(size);
  }
  return valid;
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming): RapidJSON calls these.
// RapidJSON would encode the second half of a pair of surrogates that stands alone.
struct valid_utf8 : rapid::UTF8<> {
  template <class Output>
  static void Encode(Output& out, unsigned code) {
    rapid::UTF8<>::Encode(out, code >> 11U == 0x1b ? 0xfffd : code);
  }
};

class json_reader::token_sink : public rapid::BaseReaderHandler<valid_utf8, token_sink> {
 public:
  using enum json_token::kind;

  token_sink(json_reader& reader, const rapid::InsituStringStream& stream, const char* end)
      : reader_(reader), stream_(stream), end_(end) {}

  bool Null() { return add({stream_.src_ - 4, 4}, null); }
  bool Bool(bool value) {
    return value ? add({stream_.src_ - 4, 4}, true_value) : add({stream_.src_ - 5, 5}, false_value);
  }
  // A number may go on in the next window.
  bool RawNumber(const char* text, unsigned size, bool /*copy*/) {
    return text + size != end_ && !is_in_word(text[size]) && add({text, size}, number);
  }
  bool String(const char* text, unsigned size, bool /*copy*/) { return add({text, size}, string); }
  bool Key(const char* text, unsigned size, bool /*copy*/) { return add({text, size}, key); }
  bool StartObject() { return open(begin_object); }
  bool StartArray() { return open(begin_array); }
  bool EndObject(unsigned /*members*/) { return close(end_object); }
  bool EndArray(unsigned /*items*/) { return close(end_array); }

 private:
  bool add(std::string_view text, json_token::kind type) {
    reader_.tokens_.emplace_back(text, type);
    return true;
  }

  bool open(json_token::kind type) {
    reader_.open_brackets_.push_back(static_cast<char>(type));
    return reader_.open_brackets_.size() <= json_limits().max_depth &&
           add({stream_.src_ - 1, 1}, type);
  }

  // Behind a comma, the parser has not taken the bracket yet.
  bool close(json_token::kind type) {
    reader_.open_brackets_.pop_back();
    return add({stream_.src_ - (stream_.src_[-1] == static_cast<char>(type) ? 1 : 0), 1}, type);
  }

  json_reader& reader_;
  const rapid::InsituStringStream& stream_;
  const char* end_;
};
// NOLINTEND(readability-identifier-naming)

void json_reader::restart(std::uint64_t first_line) {
  input_ = {};
  pending_.clear();
  open_brackets_.clear();
  stop_ = counted_ = 0;
  expected_ = expectation::container;
  first_ = next_ = end_ = nullptr;
  line_ = first_line;
  follows_return_ = false;
  error_.reset();
}

std::uint64_t json_reader::line() {
  if (next_ != first_) count_lines(offset_of(next_[-1]));
  return line_;
}

std::size_t json_reader::bytes_behind_bracket() const {
  return pending_.size() - offset_of(next_[-1]) - 1 + input_.size();
}

std::size_t json_reader::offset_of(const json_token& token) const {
  return static_cast<std::size_t>(token.text.data() - window_.data()) - prefix_bytes_;
}

// A line ends with CR, LF or both.
void json_reader::count_lines(std::size_t end) {
  const std::string_view text = std::string_view(pending_).substr(counted_, end - counted_);
  if (text.empty()) return;
  for (std::size_t offset = 0; (offset = text.find('\r', offset)) != text.npos; ++offset) ++line_;
  for (std::size_t offset = 0; (offset = text.find('\n', offset)) != text.npos; ++offset)
    if (offset == 0 ? !follows_return_ : text[offset - 1] != '\r') ++line_;
  follows_return_ = text.back() == '\r';
  counted_ = end;
}

const json_token* json_reader::parse_more() {
  while (next_ == end_) {
    count_lines(stop_);
    pending_.erase(0, stop_);
    stop_ = counted_ = 0;
    first_ = next_;
    if (error_) return nullptr;
    if (!mend()) {
      if (error_ || input_.empty()) return nullptr;
      const std::size_t size = next_window_size(pending_, input_);
      pending_ += input_.substr(0, size);
      input_.remove_prefix(std::min(size, input_.size()));
    }
    parse_window();
  }
  return next_;
}

// Returns the number of their tokens. Parsing them opens them again.
std::size_t json_reader::write_open_brackets() {
  window_.clear();
  const std::size_t outer =
      open_brackets_.size() - std::min(open_brackets_.size(), max_reopened_brackets);
  const bool follows_value = expected_ == expectation::comma || expected_ == expectation::parser;
  for (const char bracket : std::string_view(open_brackets_).substr(outer))
    window_ += bracket == '{' ? R"({"":)" : "[";
  if (follows_value) {
    window_ += R"("")";
  } else if (window_.ends_with(':')) {
    window_.resize(window_.size() - (!has_key_ ? 3 : expected_ == expectation::colon ? 1 : 0));
  }
  const std::size_t brackets = open_brackets_.size() - outer;
  open_brackets_.resize(outer);
  return brackets + static_cast<std::size_t>(std::ranges::count(window_, '"')) / 2;
}

void json_reader::parse_window() {
  constexpr unsigned flags = rapid::kParseInsituFlag | rapid::kParseStopWhenDoneFlag |
                             rapid::kParseNumbersAsStringsFlag | rapid::kParseNanAndInfFlag |
                             rapid::kParseTrailingCommasFlag;
  const std::size_t prefix_tokens = write_open_brackets();
  prefix_bytes_ = window_.size();
  window_.append(pending_).append(window_padding, '\0');
  const std::string_view text(window_.data(), window_.size() - window_padding);
  tokens_.clear();
  tokens_.reserve(text.size() / 4);
  rapid::InsituStringStream stream(window_.data());
  token_sink sink(*this, stream, text.data() + text.size());
  rapid::GenericReader<valid_utf8, valid_utf8> parser;
  rapid::ParseResult result;
  std::size_t stop = 0;
  do {
    stop = std::min(text.find_first_not_of(between_values, stop), text.size());
    if (window_[stop] != '{' && window_[stop] != '[') break;
    stream.src_ = &window_[stop];
    result = parser.Parse<flags>(stream, sink);
    stop = result.IsError() ? result.Offset() : stream.Tell();
  } while (!result.IsError() && open_brackets_.empty());

  first_ = next_ = tokens_.data() + prefix_tokens;
  end_ = tokens_.data() + tokens_.size();
  has_key_ = !tokens_.empty() && tokens_.back().type == json_token::kind::key;
  stop_ = stop - prefix_bytes_;
  switch (result.Code()) {
    case rapid::kParseErrorNone:
      expected_ = open_brackets_.empty() ? expectation::container : expectation::parser;
      return;
    case rapid::kParseErrorObjectMissColon: expected_ = expectation::colon; return;
    case rapid::kParseErrorObjectMissCommaOrCurlyBracket:
    case rapid::kParseErrorArrayMissCommaOrSquareBracket: expected_ = expectation::comma; return;
    case rapid::kParseErrorStringUnicodeEscapeInvalidHex:
    case rapid::kParseErrorStringUnicodeSurrogateInvalid:
    case rapid::kParseErrorStringEscapeInvalid:
    case rapid::kParseErrorStringMissQuotationMark: stop_ = offset_of_open_string(); break;
    default:
      while (stop_ > 0 && is_in_word(pending_[stop_ - 1])) --stop_;
  }
  const bool is_too_deep = open_brackets_.size() > json_limits().max_depth;
  expected_ = is_too_deep ? expectation::lower_depth : expectation::item;
}

std::size_t json_reader::offset_of_open_string() const {
  if (first_ == end_) return pending_.find('"');
  const json_token& last = tokens_.back();
  const bool has_quotes = has_key_ || last.type == json_token::kind::string;
  return pending_.find('"',
                       has_quotes ? end_of_string(pending_, offset_of(last)) + 1 : offset_of(last));
}

bool json_reader::mend() {
  if (expected_ == expectation::parser) return true;
  if (expected_ == expectation::lower_depth)
    return fail(std::format("it has a depth of more than {}", json_limits().max_depth), 0,
                json_error::kind::limit);
  if (pending_.empty() || pending_ == "/") return false;
  if (pending_[0] == '#' || pending_[0] == '`' || pending_.starts_with("//")) return mend_comment();
  if (expected_ == expectation::container)
    return fail("no object or array begins there", 0, json_error::kind::no_container);
  if (expected_ == expectation::colon) return fail("a colon is missing");
  const bool is_in_object = open_brackets_.ends_with('{');
  if (expected_ == expectation::comma)
    return fail(is_in_object ? "a comma or } is missing" : "a comma or ] is missing");
  if (pending_[0] == '"') return mend_string();
  return is_in_object && !has_key_ ? fail("a key in quotes is missing") : mend_word();
}

bool json_reader::mend_comment() {
  const std::size_t end = pending_.find_first_of("\r\n");
  follows_return_ = false;
  pending_.replace(0, end, end == pending_.npos ? "#" : "");
  return end != pending_.npos;
}

bool json_reader::mend_string() {
  const std::size_t end = end_of_string(pending_, 1);
  const std::size_t limit = options_.max_string_bytes;
  if (std::min(end, pending_.size()) - 1 > limit && !options_.cuts_long_strings)
    return fail(std::format("a value has more than {} MiB", limit >> 20U), 0,
                json_error::kind::limit);
  if (end < pending_.size()) {
    if (pending_[end] != '"') return fail("a string is not closed", end);
    pending_.replace(1, end - 1, as_valid_string(std::string_view(pending_).substr(1, end - 1)));
    return true;
  }
  if (constexpr std::size_t escape_bytes = 6; pending_.size() > limit + 2 * escape_bytes) {
    // The cut is outside of any escape.
    const std::size_t cut = std::min(pending_.find('\\', limit), limit + escape_bytes);
    pending_.replace(pending_.find_last_not_of('\\', cut - 1) + 1, pending_.npos,
                     end > pending_.size() ? "\\" : "");
  }
  return false;
}

bool json_reader::mend_word() {
  const std::string_view word(pending_.begin(), std::ranges::find_if_not(pending_, is_in_word));
  if (word.empty()) return fail("a value is missing");
  if (word.size() > max_word_bytes) return fail("a word has no quotes");
  if (word.size() == pending_.size()) return false;
  const std::optional<double> number = parse_number<double>(word);
  if (!number) {
    const bool is_number = word.find_first_not_of("0123456789+-.eE") == word.npos;
    return fail(is_number ? "a number is malformed or too large" : "a word has no quotes",
                word.size());
  }
  std::string valid = std::format("{:.16g}", *number);
  if (!std::isfinite(*number))
    valid = std::isnan(*number) ? "NaN" : *number < 0 ? "-Infinity" : "Infinity";
  pending_.replace(0, word.size(), valid);
  return true;
}

// If nothing follows `offset`, the fault is that of a writer that was stopped, unless more text comes.
bool json_reader::fail(std::string_view reason, std::size_t offset, json_error::kind type) {
  const bool is_limit = type == json_error::kind::limit;
  if (!is_limit && pending_.find_first_not_of(filler, offset) == pending_.npos) {
    pending_.resize(offset + 1);
    return false;
  }
  const std::string_view excerpt = std::string_view(pending_).substr(0, excerpt_bytes);
  error_ = {.type = type,
            .line = line_,
            .reason = std::format("{}{}", reason, is_limit ? ", which is the limit" : ""),
            .excerpt = std::string(excerpt.substr(0, excerpt.find_first_of("\r\n")))};
  return false;
}

}  // namespace troupe::ingest
