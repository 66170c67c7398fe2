#pragma once

#include <map>
#include <set>

#include "actors/discovery/ingest/logs/encodings.hpp"

namespace troupe::logs {

/// What a parser makes of the sample. A null parser makes nothing of it.
struct sample_reading {
  sample_reading(const parser_ptr& parser, sample_lines sample);

  std::multimap<std::uint64_t, log_record> messages;  // by their first lines
  std::set<std::uint64_t> bad_lines;
  std::set<std::uint64_t> other_lines;
  std::set<std::uint64_t> excused_lines;
  std::size_t bytes = 0;
  data_evidence evidence = data_evidence::shape;
};

/// Compares the bytes that a reader took from the sample with those that the sample shows. It knows no form of
/// log and finds bytes by itself, so it does not share a reader's mistakes. The sample must outlive it.
class account {
 public:
  account(sample_reading reading, sample_lines sample);

  /// Returns the fraction of the evident bytes that the reading explains.
  [[nodiscard]] double score() const;
  /// Adds its doubts and notes, and withdraws the doubts that a column of text settles.
  void report(log_output& output) const;

  [[nodiscard]] const sample_reading& reading() const { return reading_; }

 private:
  struct left_run {
    std::uint64_t line = 0;
    evident_run run;  // Its bytes are those that no message has.
  };

  void add_line(std::uint64_t number, const std::set<std::string_view>& taken);
  template <class Test>
  [[nodiscard]] double left_ratio(Test counts) const;
  void report_left(log_output& output) const;
  void report_counts(log_output& output) const;
  [[nodiscard]] bool has_text_column() const;

  sample_reading reading_;
  sample_lines sample_;
  std::vector<left_run> left_;
  std::size_t distinct_bytes_ = 0;  // of the messages
};

}  // namespace troupe::logs
