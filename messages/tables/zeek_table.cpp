#include "messages/tables/zeek_table.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/numbers.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>
#include <optional>

namespace troupe::tables {
namespace {

constexpr std::string_view zeek_separators =
    "\t;|,";  // The comma is last because it also stands in numbers.

// Returns the separator behind the first cell, if that cell is `word`.
std::optional<char> separator_behind(std::string_view word, std::string_view line) {
  const std::size_t quote = line.starts_with('"') ? 1 : 0;
  const std::size_t end = word.size() + 2 * quote;
  if (line.size() <= end || !line.substr(quote).starts_with(word)) return std::nullopt;
  return zeek_separators.find(line[end]) == line.npos ? std::nullopt : std::optional(line[end]);
}

// The tables of nfdump begin with ts, too.
std::optional<char> separator_of_bare_names(std::string_view line) {
  const std::optional<char> separator = separator_behind("ts", line);
  return separator == '\t' || (separator && line.find("id.orig_h") != line.npos) ? separator
                                                                                 : std::nullopt;
}

// A tool that takes the headers for comments leaves their tabs as they are.
char separator_of_row(std::string_view line, char of_names) {
  const auto is_in_line = [&](char separator) { return line.find(separator) != line.npos; };
  if (is_in_line(of_names)) return of_names;
  const auto* other = std::ranges::find_if(zeek_separators, is_in_line);
  return other == zeek_separators.end() ? of_names : *other;
}

// #VALUE! is what a spreadsheet leaves of a cell.
bool is_zeek_comment(std::string_view line) {
  if (line.starts_with('"')) line.remove_prefix(1);
  return line.starts_with('#') && !is_missing(line.substr(0, line.find_first_of("\t;|,\"")));
}

}  // namespace

bool zeek_table::begins_log(std::string_view line) {
  return line.starts_with("#separator") || line.starts_with("\"#separator") ||
         separator_behind("#fields", line) ||
         (separator_of_bare_names(line) && line.find("id.orig_h") != line.npos);
}

zeek_table::line_kind zeek_table::read_header(std::string_view line) {
  const std::optional<char> of_fields = separator_behind("#fields", line);
  if (const std::optional<char> separator = of_fields ? of_fields : separator_of_bare_names(line)) {
    separator_ = *separator;
    is_saved_ = separator_ != '\t' || line.starts_with('"');
    split(line, separator_, is_saved_);
    while (cells_.size() > 1 && cells_.back().empty()) cells_.pop_back();
    names_.assign(cells_.begin() + (of_fields ? 1 : 0), cells_.end());
    return line_kind::names;
  }
  if (!is_zeek_comment(line))
    return line.find_first_not_of("\t;,| ") == line.npos ? line_kind::other : line_kind::row;
  read_absent_marks(line);
  return line_kind::other;
}

void zeek_table::read_absent_marks(std::string_view line) {
  for (const auto& [word, value] :
       {std::pair("#unset_field", &unset_), {"#empty_field", &empty_}}) {
    const std::optional<char> separator = separator_behind(word, line);
    if (!separator) continue;
    split(line, *separator, separator != '\t' || line.starts_with('"'));
    if (cells_.size() > 1) *value = cells_[1];
  }
}

error zeek_table::read_row(std::string_view line) {
  const char separator = separator_of_row(line, separator_);
  split(line, separator, is_saved_);
  const bool is_filled = cells_.size() > names_.size() && cells_.back().empty();
  const bool has_saved_time =
      !names_.empty() && names_.front() == "ts" && cells_.front().find_first_of("\",") != line.npos;
  const bool shows_saving = !is_saved_ && (separator != separator_ || is_filled || has_saved_time);
  if (shows_saving) split(line, separator, true);
  while (cells_.size() > names_.size() && cells_.back().empty()) cells_.pop_back();
  if (cells_.size() != names_.size()) {
    return {errc::bad_input,
            concat({"it has ", std::to_string(cells_.size()), " columns, and #fields names ",
                    std::to_string(names_.size())})};
  }
  // A damaged line decides nothing.
  is_saved_ |= shows_saving;
  separator_ = separator;
  for (std::string_view& cell : cells_)
    if (cell == unset_ || cell == empty_) cell = {};
  return {};
}

void zeek_table::split(std::string_view line, char separator, bool has_quotes) {
  cells_.clear();
  if (has_quotes) {
    unquoted_cells_ = take_row(line, separator).cells;
    cells_.assign(unquoted_cells_.begin(), unquoted_cells_.end());
    return;
  }
  for (std::size_t begin = 0; begin <= line.size(); begin += cells_.back().size() + 1)
    cells_.push_back(line.substr(begin, line.find(separator, begin) - begin));
}

}  // namespace troupe::tables
