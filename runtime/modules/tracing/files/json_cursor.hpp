#pragma once

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>

#include "actors/files/byte_source.hpp"
#include "actors/files/json_reader.hpp"

namespace troupe::tracing {

/// The input ends in the middle of a value.
struct input_is_cut : std::exception {};

/// Its text names the line.
struct not_utf8 : std::invalid_argument {
  using std::invalid_argument::invalid_argument;
};

/// Walks through the tokens of a file as its user asks for them. Functions throw `input_is_cut`, `not_utf8`, or
/// `std::invalid_argument` for a wrong syntax or type. Texts are valid until the next call.
class json_cursor {
 public:
  static constexpr std::size_t max_text_bytes = 2048;  // Longer ones are cut.

  explicit json_cursor(ingest::byte_reader& bytes) : bytes_(bytes) {}

  /// Between two values at the top: whether there is no further one. `advice` is for text that is no JSON.
  [[nodiscard]] bool is_at_end(std::string_view advice);
  /// The first character of the next value; '0' for any number.
  [[nodiscard]] char peek() {
    const ingest::json_token* next = reader_.peek();
    return static_cast<char>((next != nullptr ? *next : refill_within_value()).type);
  }

  /// `visit` gets the name of each member and must read its value. `null` counts as empty.
  template <class Visit>
  void members(const Visit& visit) {
    if (!open('{')) return;
    for (const auto* next = &take(); !next->closes(); next = &take()) visit(text_of(*next));
  }
  /// `visit` must read each item. `null` counts as empty.
  template <class Visit>
  void items(const Visit& visit) {
    if (!open('[')) return;
    while (peek() != ']') visit();
    take();
  }

  /// A string, or a number or a boolean as it is written. `null` is empty.
  [[nodiscard]] std::string_view text();
  /// Passes over any value, and appends about `max_text_bytes` of it to `copy`.
  void skip(std::string* copy = nullptr);

  [[nodiscard]] std::uint64_t line() { return reader_.line(); }

 private:
  static std::string_view text_of(const ingest::json_token& token) {
    return {token.text.data(), std::min(token.text.size(), max_text_bytes)};
  }
  const ingest::json_token& take() {
    if (reader_.peek() == nullptr) refill_within_value();
    return *reader_.take();
  }
  bool open(char bracket) {
    const ingest::json_token& first = take();
    if (static_cast<char>(first.type) == bracket) return true;
    if (first.type != ingest::json_token::kind::null)
      reject(first, bracket == '{' ? "an object" : "an array");
    return false;
  }
  bool refill();
  const ingest::json_token& refill_within_value();
  [[noreturn]] static void reject(const ingest::json_token& token, std::string_view expected);

  ingest::byte_reader& bytes_;
  std::string_view chunk_;  // in the buffer of `bytes_`
  std::uint64_t chunk_line_ = 1;
  // A character may be written with six bytes.
  ingest::json_reader reader_{{.max_string_bytes = 6 * max_text_bytes, .cuts_long_strings = true}};
};

}  // namespace troupe::tracing
