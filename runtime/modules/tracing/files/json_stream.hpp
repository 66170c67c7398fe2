#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

#include "actors/files/byte_source.hpp"

namespace troupe::tracing {

/// The input ends in the middle of a value.
struct input_is_cut : std::exception {};

/// Reads JSON values that follow each other, piece by piece as its user asks for them, in constant memory. Functions
/// throw `input_is_cut`, or `std::invalid_argument` for a wrong syntax or type. Texts are valid until the next call.
class json_stream {
 public:
  static constexpr std::size_t max_text_bytes = 2048;  // Longer ones are cut.
  static constexpr std::size_t max_depth = 200;

  explicit json_stream(ingest::byte_reader& reader) : reader_(reader) {}

  /// Between two values at the top: whether there is no further one.
  [[nodiscard]] bool is_at_end();
  /// The first character of the next value.
  [[nodiscard]] char peek() { return next_ != end_ && *next_ > ' ' ? *next_ : peek_behind_space(); }

  /// `visit` gets the name of each member and must read its value. `null` counts as empty.
  template <class Visit>
  void members(const Visit& visit) {
    for (bool has_more = open('{', '}'); has_more; has_more = go_on('}')) visit(name());
  }
  /// `visit` must read each item. `null` counts as empty.
  template <class Visit>
  void items(const Visit& visit) {
    for (bool has_more = open('[', ']'); has_more; has_more = go_on(']')) visit();
  }

  /// A string as UTF-8, or a number or a boolean as it is written. `null` is empty.
  [[nodiscard]] std::string_view text();
  /// Passes over any value, and appends about `max_text_bytes` of it to `copy`.
  void skip(std::string* copy = nullptr);

  [[nodiscard]] std::size_t line() const noexcept { return line_; }

 private:
  bool refill();
  char take();
  char peek_behind_space();
  bool open(char opening, char closing);
  bool go_on(char closing);
  std::string_view name();
  std::string_view string();
  std::string_view word();
  void append_escaped(std::uint32_t& high_surrogate);
  [[noreturn]] void fail(std::string_view expected);

  ingest::byte_reader& reader_;
  const char* next_ = nullptr;  // in the buffer of the reader
  const char* end_ = nullptr;
  std::size_t buffered_bytes_ = 0;
  std::size_t line_ = 1;
  std::size_t depth_ = 0;
  std::string text_;  // what is not in the buffer in one piece
};

}  // namespace troupe::tracing
