#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "actors/files/json_reader.hpp"

namespace troupe::learning {

struct record_text {
  enum class kind : std::uint8_t { json, zeek_row, broken };

  kind type = kind::json;
  std::string_view text;     // of a broken value, only the line in which that shows
  std::uint64_t line = 0;    // where `text` begins, from 1
  std::uint64_t values = 0;  // the members and items in JSON, at any depth
  const ingest::json_error* error = nullptr;  // null if the value only breaks off
};

/// Finds the records in a file that mixes JSON values, each of one line or of many, with logs of Zeek in columns.
/// Behind a broken value it goes on with the next line that begins one.
class record_lines {
 public:
  using record_sink = std::function<void(const record_text&)>;

  record_lines(record_sink sink, const ingest::json_reader_options& options)
      : sink_(std::move(sink)), reader_(options) {}

  void feed(std::string_view bytes);
  void finish();

  [[nodiscard]] std::size_t buffered_bytes() const { return buffer_.size(); }
  /// The line in which the buffered text begins.
  [[nodiscard]] std::uint64_t line() const { return line_; }

 private:
  void read_whole_lines(std::size_t size, bool is_last);
  [[nodiscard]] std::size_t begin_or_continue_value(std::string_view lines, std::string_view line);
  [[nodiscard]] bool begins_value(std::string_view line);
  [[nodiscard]] std::size_t read_value(std::string_view lines, std::size_t end);
  void report_broken(std::string_view lines);

  record_sink sink_;
  ingest::json_reader reader_;
  std::string buffer_;  // Its lines end with LF.
  std::uint64_t line_ = 1;
  std::size_t added_bytes_ = 0;  // of the open value, to the reader
  std::size_t depth_ = 0;
  std::uint64_t values_ = 0;
  bool follows_return_ = false;
  bool is_in_table_ = false;
  bool is_in_broken_value_ = false;
  bool expects_item_ = false;  // by the previous line of the broken value
};

}  // namespace troupe::learning
