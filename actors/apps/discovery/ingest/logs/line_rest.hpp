#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

struct left_token {
  std::string_view reason = {};  // why it is no data
  std::string_view text = {};    // with its label
  std::string_view label = {};   // as in "cmd=01"
};

inline constexpr std::string_view labelled_token = "has a label of its own";

struct left_word {
  std::string_view text;
  // It stands before the data, and is written as in "[meter]", "uart2" or "port_b".
  bool is_tag = false;
};

/// Finds the numbers and words of a line that its messages do not explain. It sees every line of a log, so it uses
/// no patterns. Its results refer to the line, and hold until the next one.
class line_rest {
 public:
  /// `messages` begin in the line. `open` is the latest message, or null if the reader found no bytes here.
  void read(std::string_view line, std::span<const log_record* const> messages,
            const log_record* open);

  [[nodiscard]] const std::vector<left_token>& tokens() const { return left_; }
  [[nodiscard]] const std::vector<left_word>& words() const { return words_; }
  /// Whether so much is left that the line is worth a closer look.
  [[nodiscard]] bool may_hide_bytes() const { return may_hide_bytes_; }
  /// The same for lines whose first words and numbers are of the same kinds.
  [[nodiscard]] std::size_t shape() const;

 private:
  struct token {
    std::string_view text = {};
    std::string_view gap = {};     // the text since the token before it
    std::string_view digits = {};  // without 0x or h; empty in a word
    bool is_decimal = false;
    bool is_data = false;
  };

  void split(std::string_view line);
  static bool shows(const token& word, bool in_decimal, std::string_view& bytes);
  bool mark_numbers(std::string_view bytes, std::size_t& first);
  bool mark_text(std::string_view bytes);
  void mark_longest_row();
  [[nodiscard]] bool continues_number(std::size_t index) const;
  [[nodiscard]] std::string_view label_of(std::size_t index) const;
  void add_word(std::size_t index, bool is_before_data);
  void add_number(std::size_t first, std::size_t last, const log_record* open);

  std::string_view line_;
  std::vector<token> tokens_;
  std::string data_;  // the bytes that the line shows
  std::vector<left_token> left_;
  std::vector<left_word> words_;
  bool may_hide_bytes_ = false;
};

/// Returns the bytes of a record without the header that a reader has put before them.
[[nodiscard]] std::string_view payload_of(const log_record& record);

}  // namespace troupe::logs
