#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::learning {

/// Cuts a stream into JSON values, each of one line or of many. It only counts brackets, and leaves the
/// syntax to the parser. A line that breaks off does not take the next one with it.
class json_splitter {
 public:
  /// `line` is where the text begins, from 1.
  using value_sink = std::function<void(std::string_view text, std::uint64_t line)>;

  explicit json_splitter(value_sink sink) : sink_(std::move(sink)) {}

  void feed(std::string_view bytes);
  void finish();

  [[nodiscard]] std::size_t buffered_bytes() const { return value_.size() + line_.size(); }
  [[nodiscard]] std::uint64_t lines() const { return lines_; }
  /// Whether the present text is a line of a log of Zeek in columns, in which brackets mean nothing.
  [[nodiscard]] bool is_in_table() const { return is_in_table_; }

 private:
  void end_line();
  void end_value();

  value_sink sink_;
  std::string line_;
  std::string value_;
  std::uint64_t lines_ = 0;
  std::uint64_t first_line_ = 0;
  std::int64_t depth_ = 0;
  char previous_ = 0;
  bool is_in_table_ = false;
};

}  // namespace troupe::learning
