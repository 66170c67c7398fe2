#include "actors/modules/learning/import/json_splitter.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "messages/tables/zeek_table.hpp"

namespace troupe::learning {
namespace {

std::int64_t open_brackets(std::string_view line) {
  std::int64_t depth = 0;
  bool is_quoted = false;
  for (std::size_t offset = 0; offset < line.size(); ++offset) {
    const char c = line[offset];
    if (c == '\\') ++offset;
    if (c == '"') is_quoted = !is_quoted;
    if (is_quoted) continue;
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
  }
  return depth;
}

bool expects_json_value(std::string_view text) {
  text = trimmed(text);
  return text.ends_with('[') || text.ends_with(',') || text.ends_with(':');
}

}  // namespace

void json_splitter::feed(std::string_view bytes) {
  for (const char c : bytes) {
    if (std::exchange(previous_, c) == '\r' && c == '\n') continue;
    // A log that was truncated while it was written begins with zeros, and DOS ends with Ctrl-Z.
    if (line_.empty() && (c == 0 || c == '\x1a')) continue;
    if (c == '\n' || c == '\r')
      end_line();
    else
      line_ += c == 0 ? '\x01' : c;  // The parser would take a zero for the end of the text.
  }
}

void json_splitter::finish() {
  end_line();
  end_value();
}

void json_splitter::end_line() {
  ++lines_;
  if (line_.starts_with("\xef\xbb\xbf")) line_.erase(0, 3);
  const bool is_row = !line_.starts_with('{') && !line_.starts_with('[') &&
                      (is_in_table_ || tables::zeek_table::begins_log(line_));
  if (is_row) end_value();
  is_in_table_ = is_row;
  // The empty cells at the end of a row are a part of it.
  if (is_row) return sink_(std::exchange(line_, {}), lines_);
  const std::int64_t opened = open_brackets(line_);
  const bool is_whole = line_.starts_with('{') && opened == 0;
  if (is_whole && !expects_json_value(value_)) end_value();
  if (value_.empty()) first_line_ = lines_;
  value_.append(line_).push_back('\n');
  line_.clear();
  depth_ += opened;
  if (depth_ <= 0) end_value();
}

void json_splitter::end_value() {
  const std::string_view text = trimmed(value_);
  const std::string_view last = text.substr(text.rfind('\n') + 1);
  // A line broke off where a value could follow, but the next one was not that value.
  if (depth_ > 0 && std::ranges::count(text, '\n') == 1 && last.starts_with('{')) {
    sink_(text.substr(0, text.find('\n')), first_line_);
    sink_(last, first_line_ + 1);
  } else if (!text.empty()) {
    sink_(text, first_line_);
  }
  value_.clear();
  depth_ = 0;
}

}  // namespace troupe::learning
