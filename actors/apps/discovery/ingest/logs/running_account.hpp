#pragma once

#include <unordered_set>

#include "actors/apps/discovery/ingest/logs/account.hpp"
#include "actors/apps/discovery/ingest/logs/line_rest.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::logs {

/// Keeps the account of a whole log, block by block. It gives each number beside the data a reason, names the words
/// that vary, and warns of bytes that are left or missing, and of lines that have another form than the sample. It
/// keeps one block, and hands only the lines that `line_rest` cannot explain to the slower `account`.
class running_account {
 public:
  /// `findings` are those of the sample, which has `sample_size` lines.
  running_account(account_findings findings, std::size_t sample_size, parser_options options);

  /// Gives the line to the parser, and reports to its output whenever a block is full.
  void add(log_parser& parser, std::string line, std::uint64_t number);
  /// Finishes the parser, and reports the rest.
  void finish(log_parser& parser);

 private:
  // Counts such as "len=40", and the sizes of their messages.
  struct count_check {
    std::optional<std::size_t> of_heading;
    std::size_t right = 0;
    std::size_t too_high = 0;
    std::set<std::size_t> sizes;   // at most 2
    std::set<std::size_t> counts;  // at most 3 of those that are too high
    bad_line first;
  };

  void settle(std::uint64_t end, log_output& output);
  bool add_tokens(std::uint64_t number, log_output& output);
  void add_marks(std::uint64_t number, const log_record& message);
  void add_error_mark(std::uint64_t number);
  void report_words(log_output& output) const;
  [[nodiscard]] std::uint64_t lines_that_begin_alike(
      const std::vector<const ingest::left_part*>& tags) const;
  void report_marks(std::uint64_t lines, log_output& output) const;
  void check_count(std::uint64_t number, const log_record* record);
  void follow_form(std::uint64_t number, log_output& output);
  void check_form(log_output& output);
  [[nodiscard]] const std::string& line_at(std::uint64_t number) const;
  [[nodiscard]] std::uint64_t message_lines() const;
  [[nodiscard]] std::string tokens_note() const;

  account_findings findings_;
  std::size_t sample_size_;
  parser_options options_;
  std::vector<std::string> lines_;  // of the block
  std::size_t block_bytes_ = 0;     // that were added to it
  sample_reading reading_;          // of these lines
  line_rest rest_;
  ingest::leftovers tokens_{8};
  ingest::leftovers words_;  // Their values are the directions of their lines.
  ingest::leftovers marks_;
  // For each tag in `words_`, how many of its lines with a direction begin with each byte.
  std::map<std::string, std::map<std::uint8_t, std::uint64_t>> first_bytes_;
  std::map<std::string, std::uint64_t, std::less<>>
      lines_by_direction_;  // in which a message begins
  count_check counts_;
  std::unordered_set<std::size_t> known_shapes_;
  std::vector<std::pair<std::uint64_t, std::size_t>> strange_lines_;  // in a row, with their shapes
  std::size_t blocks_ = 0;
  std::size_t form_checks_left_ = 16;
  bool has_changed_form_ = false;
};

}  // namespace troupe::logs
