#pragma once

#include <map>
#include <set>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"

namespace troupe::logs {

/// What a parser makes of the sample, or of a later block of lines.
struct sample_reading {
  sample_reading() = default;
  /// A null parser makes nothing of the sample.
  sample_reading(const parser_ptr& parser, sample_lines sample);

  /// These call the parser, and copy what it finds.
  void add(log_parser& parser, std::string_view line, std::uint64_t number);
  void finish(log_parser& parser);
  void forget_before(std::uint64_t line);

  std::uint64_t first_line = 1;
  std::multimap<std::uint64_t, log_record> messages;  // by their first lines
  std::set<std::uint64_t> bad_lines;
  std::set<std::uint64_t> other_lines;
  std::set<std::uint64_t> excused_lines;
  std::size_t bytes = 0;
  data_evidence evidence = data_evidence::shape;

 private:
  template <class Step>
  void follow(log_output& output, std::uint64_t number, Step step);
};

/// What the account of one block has to know of those before it.
struct account_findings {
  std::string first_list;  // of bytes that were left
  std::size_t bytes = 0;   // the most that a block had
  std::size_t distinct_bytes = 0;
  bool has_note = false;
  bool has_warning = false;
};

/// Reports that so many entries have a mark of an error, such as "Parity Error". A few are usual on any wire.
void report_error_marks(std::string_view mark, std::uint64_t first_line, std::uint64_t count,
                        std::uint64_t entries, log_output& output);

/// Whether so many of the entries are too many for a note, and need a warning.
[[nodiscard]] inline bool is_frequent(std::uint64_t count, std::uint64_t entries) {
  return count >= 3 && count * 50 >= entries;
}

/// Returns the reader that the account chooses for the sample, or null. It keeps no account itself.
[[nodiscard]] parser_ptr make_best_reader(sample_lines sample, const parser_options& options);

/// Compares the bytes that a reader took from the sample with those that the sample shows. It knows no form of
/// log and finds bytes by itself, so it does not share a reader's mistakes. The sample must outlive it.
class account {
 public:
  account(sample_reading reading, sample_lines sample);
  /// Looks only at the lines with these numbers.
  account(sample_reading reading, sample_lines block, std::span<const std::uint64_t> numbers);

  /// Returns the fraction of the evident bytes that the reading explains.
  [[nodiscard]] double score() const;
  /// Adds its doubts and notes, and withdraws the doubts that a column of text settles.
  account_findings report(log_output& output) const;
  /// Reports only the bytes that are left.
  void report_left(log_output& output, account_findings& findings) const;

  [[nodiscard]] const sample_reading& reading() const { return reading_; }

 private:
  struct left_run {
    std::uint64_t line = 0;
    evident_run run;  // Its bytes are those that no message has.
  };

  void add_line(std::uint64_t number, const std::vector<bool>& taken);
  template <class Test>
  [[nodiscard]] double left_ratio(Test counts, const account_findings& earlier = {}) const;
  [[nodiscard]] bool has_text_column() const;

  sample_reading reading_;
  sample_lines sample_;
  std::vector<left_run> left_;
  std::size_t distinct_bytes_ = 0;  // of the messages
};

}  // namespace troupe::logs
