#include "runtime/modules/tracing/files/json_cursor.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

namespace troupe::tracing {

using ingest::json_token;

namespace {

constexpr std::size_t max_character_bytes = 4;

// A character of several bytes may go on in the next chunk.
std::string_view without_last_character(std::string_view text) {
  for (std::size_t size = 1; size < max_character_bytes && size <= text.size(); ++size) {
    const std::uint8_t byte = as_bytes(text)[text.size() - size];
    if (byte < 0x80) break;
    if (byte >= 0xc0) return text.substr(0, text.size() - size);
  }
  return text;
}

}  // namespace

// Returns whether there is a token. A chunk is checked after its syntax, which has better advice for a binary file.
bool json_cursor::refill() {
  while (reader_.peek() == nullptr) {
    if (reader_.error()) return false;
    if (const result<std::string_view> text = tables::utf8_text(chunk_, chunk_line_); !text)
      throw not_utf8(text.error().text);
    bytes_.skip(chunk_.size());
    static_cast<void>(bytes_.peek(max_character_bytes));
    chunk_ = without_last_character(as_text(bytes_.buffered()));
    if (chunk_.empty()) return false;
    chunk_line_ = reader_.line();
    reader_.add(chunk_);
  }
  return true;
}

const json_token& json_cursor::refill_within_value() {
  if (refill()) return *reader_.peek();
  const std::optional<ingest::json_error>& error = reader_.error();
  if (!error) throw input_is_cut();
  throw std::invalid_argument(concat(
      {"the JSON cannot be read, since ", error->reason,
       error->excerpt.empty() ? "" : concat({", at ", tables::quoted_cell(error->excerpt)})}));
}

bool json_cursor::is_at_end(std::string_view advice) {
  if (refill()) return false;
  const std::optional<ingest::json_error>& error = reader_.error();
  if (error) throw std::invalid_argument(concat({"no JSON object or array begins here: ", advice}));
  return true;
}

void json_cursor::reject(const json_token& token, std::string_view expected) {
  throw std::invalid_argument(concat(
      {"the JSON should have ", expected, " in place of ", tables::quoted_cell(token.text)}));
}

std::string_view json_cursor::text() {
  const json_token& token = take();
  if (token.opens()) reject(token, "a string or a number");
  return token.type == json_token::kind::null ? "" : text_of(token);
}

namespace {

std::string spelling_of(json_token::kind type, std::string_view text) {
  if (type == json_token::kind::key) return concat({"\"", text, "\":"});
  return type == json_token::kind::string ? concat({"\"", text, "\""}) : std::string(text);
}

}  // namespace

void json_cursor::skip(std::string* copy) {
  using enum json_token::kind;
  std::size_t depth = 0;
  bool follows_value = false;
  do {
    const json_token& token = take();
    if (token.opens()) ++depth;
    if (token.closes()) --depth;
    if (copy == nullptr || copy->size() >= max_text_bytes) continue;
    if (follows_value && !token.closes()) *copy += ',';
    *copy += spelling_of(token.type, text_of(token));
    follows_value = !token.opens() && token.type != key;
  } while (depth > 0);
}

}  // namespace troupe::tracing
