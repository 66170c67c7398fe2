#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::ingest {

struct json_token {
  /// Each is the character with which such a token begins, except for `key` and `number`.
  enum class kind : char {
    begin_object = '{',
    end_object = '}',
    begin_array = '[',
    end_array = ']',
    key = ':',
    string = '"',
    number = '0',  // also NaN, Infinity and -Infinity, which Python writes
    true_value = 't',
    false_value = 'f',
    null = 'n'
  };

  [[nodiscard]] bool opens() const {
    return type == kind::begin_object || type == kind::begin_array;
  }
  [[nodiscard]] bool closes() const { return type == kind::end_object || type == kind::end_array; }

  std::string_view text;  // A key or a string has neither its quotes nor escapes.
  kind type = kind::null;
};

struct json_error {
  enum class kind : std::uint8_t { syntax, no_container, limit };

  kind type = kind::syntax;
  std::uint64_t line = 0;
  std::string reason;   // It continues "the JSON cannot be read, since".
  std::string excerpt;  // what follows the fault in its line
};

struct json_reader_options {
  std::size_t max_string_bytes = std::size_t{4} << 20U;  // as written
  bool cuts_long_strings = false;  // They lose a part behind the limit, and are no error.
};

/// Turns the objects and arrays of a JSON file into tokens. It takes its text in pieces of any size, and keeps only
/// a few KiB or one string of it. A file that is cut off gives its whole tokens and no error; the user sees that a
/// bracket is still open. The encoding is not checked.
///
/// People edit such files and print them from firmware. So a line ends at "//", "#" or the fence of Markdown, a list
/// may end with a comma, numbers may be written as 007, .5 or nan, and strings may have tabs and stray backslashes.
class json_reader {
 public:
  explicit json_reader(const json_reader_options& options = {}) : options_(options) {}
  json_reader(const json_reader&) = delete;
  json_reader& operator=(const json_reader&) = delete;

  /// Forgets all text and any error.
  void restart(std::uint64_t first_line);
  /// Call it at first, and when `peek` or `take` has returned null. `text` must last until one does so again.
  void add(std::string_view text) { input_ = text; }

  /// Both return null if they need more text, and after an error. A token lasts until the next call.
  [[nodiscard]] const json_token* peek() { return next_ != end_ ? next_ : parse_more(); }
  [[nodiscard]] const json_token* take() { return peek() == nullptr ? nullptr : next_++; }

  [[nodiscard]] const std::optional<json_error>& error() const { return error_; }
  /// The line of the token that was taken last. After null, it is the line in which reading has stopped.
  [[nodiscard]] std::uint64_t line();
  /// The bytes that were added behind the bracket that was taken last.
  [[nodiscard]] std::size_t bytes_behind_bracket() const;

 private:
  class token_sink;
  /// What the parser lacked where it stopped.
  enum class expectation : std::uint8_t { container, item, colon, comma, parser, lower_depth };

  const json_token* parse_more();
  void parse_window();
  std::size_t write_open_brackets();
  [[nodiscard]] std::size_t offset_of_open_string() const;
  [[nodiscard]] std::size_t offset_of(const json_token& token) const;
  void count_lines(std::size_t end);

  // These return whether the parser can go on without more text.
  bool mend();
  bool mend_comment();
  bool mend_string();
  bool mend_word();
  bool fail(std::string_view reason, std::size_t offset = 0,
            json_error::kind type = json_error::kind::syntax);

  json_reader_options options_;
  std::string_view input_;
  std::string pending_;  // the text of the tokens, and from `stop_` on what is not parsed yet
  std::string window_;   // the open brackets and a copy of `pending_`, in which the parser decodes
  std::size_t prefix_bytes_ = 0;  // of those brackets
  std::size_t stop_ = 0;
  expectation expected_ = expectation::container;
  bool has_key_ = false;  // whose value has not begun
  std::string open_brackets_;
  std::vector<json_token> tokens_;
  const json_token* first_ = nullptr;  // behind the tokens of the open brackets
  const json_token* next_ = nullptr;
  const json_token* end_ = nullptr;
  std::uint64_t line_ = 1;  // at `counted_`
  std::size_t counted_ = 0;
  bool follows_return_ = false;
  std::optional<json_error> error_;
};

}  // namespace troupe::ingest
