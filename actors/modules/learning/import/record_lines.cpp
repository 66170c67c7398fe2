#include "actors/modules/learning/import/record_lines.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <utility>

#include "messages/tables/zeek_table.hpp"

namespace troupe::learning {
namespace {

std::string_view first_line_of(std::string_view lines) { return lines.substr(0, lines.find('\n')); }

bool ends_before_item(std::string_view line) {
  line = trimmed(line);
  return line.ends_with('[') || line.ends_with(',') || line.ends_with(':');
}

}  // namespace

void record_lines::feed(std::string_view bytes) {
  const std::size_t old_size = buffer_.size();
  if (std::exchange(follows_return_, bytes.ends_with('\r')) && bytes.starts_with('\n'))
    bytes.remove_prefix(1);
  for (std::size_t end = 0; (end = bytes.find('\r')) != bytes.npos;) {
    buffer_.append(bytes.substr(0, end)).push_back('\n');
    bytes.remove_prefix(end + (bytes.substr(end).starts_with("\r\n") ? 2 : 1));
  }
  buffer_ += bytes;
  const std::size_t last_end = std::string_view(buffer_).substr(old_size).rfind('\n');
  read_whole_lines(last_end == bytes.npos ? 0 : old_size + last_end + 1, false);
}

void record_lines::finish() {
  if (!buffer_.empty() && !buffer_.ends_with('\n')) buffer_ += '\n';
  read_whole_lines(buffer_.size(), true);
}

void record_lines::read_whole_lines(std::size_t size, bool is_last) {
  // A log that was truncated while it was written begins with zeros, and DOS ends with Ctrl-Z.
  constexpr std::string_view filler("\0\x1a", 2);
  std::string_view lines = std::string_view(buffer_).substr(0, size);
  while (!lines.empty()) {
    if (depth_ == 0) lines.remove_prefix(lines.find_first_not_of(filler));
    const std::string_view line = first_line_of(lines);
    std::size_t used = begin_or_continue_value(lines, line);
    if (used == 0) {
      if (depth_ > 0 && !reader_.error() && !is_last) break;
      if (depth_ > 0 || reader_.error()) report_broken(lines);
      used = line.size() + 1;
    }
    line_ += static_cast<std::uint64_t>(std::ranges::count(lines.substr(0, used), '\n'));
    lines.remove_prefix(used);
  }
  buffer_.erase(0, buffer_.find_first_not_of(filler, size - lines.size()));
}

// The first line comes alone, since most values end in it.
std::size_t record_lines::begin_or_continue_value(std::string_view lines, std::string_view line) {
  const bool begins = depth_ == 0 && begins_value(tables::without_mark(line));
  const std::size_t used = begins ? read_value(lines, line.size() + 1) : 0;
  return depth_ > 0 && !reader_.error() ? read_value(lines, lines.size()) : used;
}

// Passes on a row of Zeek, in which brackets mean nothing and the empty cells at the end count.
bool record_lines::begins_value(std::string_view line) {
  const bool has_bracket = line.starts_with('{') || line.starts_with('[');
  is_in_table_ = !has_bracket && (is_in_table_ || tables::zeek_table::begins_log(line));
  if (is_in_table_) sink_({.type = record_text::kind::zeek_row, .text = line, .line = line_});
  const bool is_item = expects_item_ || trimmed(line).ends_with(',');
  is_in_broken_value_ = is_in_broken_value_ && !is_in_table_ && (!has_bracket || is_item);
  expects_item_ = ends_before_item(line);
  reader_.restart(line_);
  added_bytes_ = values_ = 0;
  return !is_in_table_ && !is_in_broken_value_;
}

// Gives the reader the lines up to `end`. Returns the size of the value if it ends there, or else 0.
std::size_t record_lines::read_value(std::string_view lines, std::size_t end) {
  reader_.add(lines.substr(added_bytes_, end - added_bytes_));
  added_bytes_ = end;
  while (const ingest::json_token* token = reader_.take()) {
    if (depth_ > 0 && !token->closes() && token->type != ingest::json_token::kind::key) ++values_;
    if (token->opens()) ++depth_;
    if (!token->closes() || --depth_ > 0) continue;
    const std::size_t size = end - reader_.bytes_behind_bracket();
    sink_({.text = lines.substr(0, size), .line = line_, .values = values_});
    return size + (lines[size] == '\n' ? 1 : 0);
  }
  return 0;
}

void record_lines::report_broken(std::string_view lines) {
  const std::optional<ingest::json_error>& error = reader_.error();
  const std::string_view first = first_line_of(lines);
  const std::string_view second = first_line_of(lines.substr(first.size() + 1));
  // One of JSON lines that breaks off does not take the next one with it, even where that could be its item.
  const bool is_followed = trimmed(tables::without_mark(first)).starts_with('{') &&
                           second.starts_with('{') && trimmed(second).ends_with('}');
  is_in_broken_value_ = added_bytes_ > first.size() + 1;
  expects_item_ = !is_followed && ends_before_item(first);
  depth_ = 0;
  record_text broken{.type = record_text::kind::broken, .text = first, .line = line_};
  if (!is_in_broken_value_ || !is_followed) {
    if (error) broken.error = &*error;
    for (; !error || broken.line < error->line; ++broken.line) {
      lines.remove_prefix(broken.text.size() + 1);
      if (lines.empty()) break;
      broken.text = first_line_of(lines);
    }
  }
  sink_(broken);
}

}  // namespace troupe::learning
