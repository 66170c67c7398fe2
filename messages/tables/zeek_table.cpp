#include "messages/tables/zeek_table.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>
#include <optional>

namespace troupe::tables {
namespace {

constexpr std::string_view zeek_separators = "\t;,|";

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
  if (!line.starts_with('#') && !line.starts_with("\"#"))
    return line.find_first_not_of("\t;,| ") == line.npos ? line_kind::other : line_kind::row;
  for (const auto& [word, value] :
       {std::pair("#unset_field", &unset_), {"#empty_field", &empty_}}) {
    const std::optional<char> separator = separator_behind(word, line);
    if (!separator) continue;
    split(line, *separator, separator != '\t' || line.starts_with('"'));
    if (cells_.size() > 1) *value = cells_[1];
  }
  return line_kind::other;
}

error zeek_table::read_row(std::string_view line) {
  split(line, separator_, is_saved_);
  const bool is_filled = cells_.size() > names_.size() && cells_.back().empty();
  const bool has_saved_time =
      !names_.empty() && names_.front() == "ts" && cells_.front().find_first_of("\",") != line.npos;
  const bool shows_saving = !is_saved_ && (is_filled || has_saved_time);
  if (shows_saving) split(line, separator_, true);
  while (cells_.size() > names_.size() && cells_.back().empty()) cells_.pop_back();
  if (cells_.size() != names_.size()) {
    return {errc::bad_input,
            concat({"it has ", std::to_string(cells_.size()), " columns, and #fields names ",
                    std::to_string(names_.size())})};
  }
  is_saved_ |= shows_saving;  // A damaged line decides nothing.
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
