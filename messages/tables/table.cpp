#include <troupe/tables/table.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <tuple>
#include <utility>

#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/times.hpp>

namespace troupe::tables {
namespace {

constexpr std::size_t sample_rows = 200;
constexpr std::size_t sample_bytes = std::size_t{1} << 20U;

void skip_spaces(std::string_view& text, char separator) {
  const std::size_t size = text.find_first_not_of(separator == '\t' ? " " : " \t");
  text.remove_prefix(std::min(size, text.size()));
}

// Removes a cell's part in quotes, which the text begins with.
std::string take_quoted(std::string_view& text, table_row& row) {
  std::string cell;
  do {
    const std::size_t end = text.find('"', 1);
    row.has_open_quote = end == text.npos;
    cell += text.substr(1, end - 1);
    text.remove_prefix(row.has_open_quote ? text.size() : end + 1);
    if (text.starts_with('"')) cell += '"';
  } while (text.starts_with('"'));
  row.lines += static_cast<std::size_t>(std::ranges::count(cell, '\n'));
  return cell;
}

// "#" alone heads a column of row numbers, and "#N/A" is a cell.
bool is_comment(std::string_view first_cell, std::size_t cells) {
  if (first_cell.starts_with("```")) return true;
  return first_cell.starts_with('#') &&
         (cells == 1 || (first_cell.size() > 1 && !is_missing(first_cell)));
}

// Whether a cell is a number, a time or bytes, and thus no heading.
bool is_value(const std::string& cell) {
  if (const auto number = read_number(cell, decimal_mark::point)) return number->unit.size() <= 3;
  const bool is_hex = cell.find_first_not_of("0123456789abcdefABCDEFx :-") == cell.npos &&
                      (cell.size() >= 4 || cell.starts_with("0x"));
  return is_hex || read_written_time(cell);
}

bool is_unit(const std::string& cell) {
  return cell.size() <= 3 || cell.front() == '(' || cell.front() == '[' || cell.starts_with("°") ||
         is_among(lower_case(cell), "unit units");
}

struct sample_row : table_row {
  std::size_t line = 0;
  std::size_t width = 0;  // up to the last cell that is not empty
  bool has_value = false;
  bool has_time_heading = false;
};

using sample = std::vector<sample_row>;

std::size_t width_of(const table_row& row) {
  std::size_t width = row.cells.size();
  while (width > 0 && row.cells[width - 1].empty()) --width;
  return width;
}

bool have_equal_cell(const sample_row& first, const sample_row& second) {
  for (std::size_t column = 0; column < first.width; ++column)
    if (first[column] == second[column] && !first[column].empty()) return true;
  return false;
}

bool has_hash(const table_row& row) { return row[0].starts_with('#') && row.is_blank(); }

bool has_later_value(const table_row& row) {
  return row.cells.size() > 1 && std::any_of(row.cells.begin() + 1, row.cells.end(), is_value);
}

// `take_row` leaves a line whole if it begins with "# ".
table_row take_split_row(std::string_view& text, char separator) {
  table_row row = take_row(text, separator);
  if (separator == ' ' || row.cells.size() > 1 || !row[0].starts_with("# ")) return row;
  std::string_view rest = std::string_view(row[0]).substr(1);
  table_row split = take_row(rest, separator);
  if (row.has_open_quote || row.lines > 1 || split.has_open_quote) return row;
  split.cells.front().insert(0, "# ");
  return split;
}

// Returns a row that shows what the rows of values look like: one without # if there is any.
table_row usual_row(const sample& rows) {
  for (const bool is_hashed : {false, true}) {
    std::vector<const sample_row*> found;
    for (const sample_row& row : rows)
      if (row.has_value && has_hash(row) == is_hashed) found.push_back(&row);
    if (!found.empty()) return {found[found.size() / 2]->cells};
  }
  return {};
}

// A row such as "#1001,12,0.25" is data if it has all its cells. A remark with as many commas has no
// value in them. Among times, # switches a row off, and among numbers unless only digits follow.
bool is_hashed_data(const table_row& row, const table_row& usual,
                    std::span<const std::string> headings) {
  const std::size_t width = headings.size();
  if (!has_hash(row) || (row.cells.size() != width && row.cells.size() != usual.cells.size()))
    return false;
  if (width > 0 && names_time(headings.front())) return false;
  const bool is_number = read_number(usual[0], decimal_mark::point).has_value();
  const bool is_switched_off =
      is_number ? !std::ranges::all_of(std::string_view(row[0]).substr(1), is_digit)
                : read_written_time(usual[0]).has_value();
  return (has_hash(usual) || !is_switched_off) && has_later_value(row);
}

void remove_comments(sample& rows) {
  const table_row usual = usual_row(rows);
  const auto first = std::ranges::find_if(
      rows, [](const sample_row& row) { return row.width > 1 && !has_hash(row); });
  const std::size_t heading_line = first == rows.end() || first->has_value ? 0 : first->line;
  std::erase_if(rows, [&](const sample_row& row) {
    return has_hash(row) && (row.line < heading_line || !is_hashed_data(row, usual, {}));
  });
}

sample sample_of(std::string_view text, char separator, std::size_t line) {
  sample rows;
  for (std::size_t hashed = 0; !text.empty() && rows.size() - hashed < sample_rows;) {
    sample_row row{take_split_row(text, separator), line};
    line += row.lines;
    if (row.is_blank()) {
      if (hashed == sample_rows || !has_hash(row) || !has_later_value(row)) continue;
      ++hashed;
    }
    row.width = width_of(row);
    row.has_value = std::ranges::any_of(row.cells, is_value);
    row.has_time_heading = std::ranges::any_of(row.cells, names_time);
    rows.push_back(std::move(row));
  }
  remove_comments(rows);
  // "TX,ff" has only words, but it is no heading if rows with values have TX in the same column.
  for (sample_row& row : rows)
    row.has_value =
        row.has_value || std::ranges::any_of(rows, [&](const sample_row& other) {
          return other.has_value && other.line > row.line && have_equal_cell(row, other);
        });
  return rows;
}

// Titles stand at the top, so the lower half shows what rows look like.
std::span<const sample_row> lower_half(const sample& rows) {
  return std::span(rows).subspan(rows.size() / 2);
}

// Returns the index of the first row that surely has values: it is as wide as most, and has a value in
// the first column in which most have one. A detail above the table, as "Exported,2024-03-05", has not.
std::size_t first_full_row(const sample& rows) {
  std::map<std::size_t, std::size_t, std::greater<>> widths;
  std::map<std::size_t, std::size_t> values;
  for (const sample_row& row : lower_half(rows)) {
    if (row.has_value) ++widths[row.width];
    for (std::size_t column = 0; column < row.width; ++column)
      if (is_value(row[column])) ++values[column];
  }
  if (values.empty()) return std::min<std::size_t>(rows.size(), 1);
  const auto count = [](const auto& entry) { return entry.second; };
  const std::size_t width = std::ranges::max_element(widths, {}, count)->first;
  const std::size_t max_count = std::ranges::max_element(values, {}, count)->second;
  const std::size_t key = std::ranges::find_if(values, [&](const auto& entry) {
                            return 2 * entry.second >= max_count;
                          })->first;
  const auto full = std::ranges::find_if(
      rows, [&](const sample_row& row) { return row.width >= width && is_value(row[key]); });
  return static_cast<std::size_t>(full - rows.begin());
}

// Returns the index of the row of headings among the rows above the values.
std::optional<std::size_t> heading_row(std::span<const sample_row> rows, std::size_t min_width) {
  const auto may_head = [&](const sample_row& row) {
    return row.width >= min_width && (!row.has_value || row.has_time_heading);
  };
  std::size_t end = rows.size();
  while (end > 0 && !may_head(rows[end - 1])) --end;
  if (end == 0) return std::nullopt;
  const std::size_t last = end - 1;
  if (rows[last].has_time_heading) return last;
  // Loggers write up to two rows below the headings, such as units and the kind of mean.
  for (std::size_t index = last; index > 0 && last - index < 2; --index) {
    const sample_row& above = rows[index - 1];
    if (above.has_value || above.width < rows[last].width) break;
    if (above.has_time_heading || std::ranges::all_of(rows[index].cells, is_unit)) return index - 1;
  }
  return last;
}

table_layout layout_of(const sample& rows, char separator, std::size_t first_line) {
  table_layout layout{.separator = separator, .first_line = first_line};
  if (rows.empty()) return layout;
  const std::size_t full = first_full_row(rows);
  const std::size_t min_width = std::min<std::size_t>(rows[rows.size() / 2].cells.size(), 2);
  const auto heading = heading_row(std::span(rows).first(full), min_width);
  if (!heading) {
    const auto first = std::ranges::find_if(rows, [&](const sample_row& row) {
      return row.width >= min_width || (row.has_value && row.cells.size() >= min_width);
    });
    if (first != rows.end()) layout.first_line = first->line;
    return layout;
  }
  layout.headings = rows[*heading].cells;
  std::size_t last = *heading;
  while (last + 1 < full && !rows[last + 1].has_value) ++last;
  if (last > *heading) layout.units = rows[*heading + 1].cells;
  layout.first_line = rows[last].line + rows[last].lines;
  return layout;
}

error line_error(errc code, std::size_t line, std::string_view reason) {
  return {code, concat({"line ", std::to_string(line), ": ", reason})};
}

error check_row(const table_row& row, std::size_t line, const table_layout& layout) {
  if (row.has_open_quote)
    return line_error(errc::bad_input, line, "a quote is never closed; close or remove it");
  const std::size_t width = width_of(row);
  if (std::max(row.cells.size(), layout.headings.size()) > max_columns)
    return line_error(errc::too_large, line,
                      concat({"more than ", std::to_string(max_columns),
                              " cells, the limit of columns in a table; leave some out"}));
  if (layout.headings.empty() || width <= layout.headings.size()) return {};
  return line_error(errc::bad_input, line,
                    concat({quoted_cell(row[width - 1]),
                            " is a cell too many; give it a heading, or put quotes around a cell "
                            "that has the separator in it"}));
}

}  // namespace

const std::string& table_row::operator[](std::size_t column) const {
  static const std::string empty;
  return column < cells.size() ? cells[column] : empty;
}

bool table_row::is_blank() const {
  return is_comment((*this)[0], cells.size()) ||
         std::ranges::all_of(cells, [](const std::string& cell) {
           return cell.find_first_not_of("-=: ") == cell.npos;
         });
}

table_row take_row(std::string_view& text, char separator) {
  table_row row;
  skip_spaces(text, separator);
  if (text.starts_with("# ")) return {{std::string(take_line(text))}};  // It may have any quotes.
  const auto ends_cell = [&](char c) { return c == separator || c == '\n'; };
  for (bool has_more = true; has_more;) {
    skip_spaces(text, separator);
    std::string cell = text.starts_with('"') ? take_quoted(text, row) : "";
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if(text, ends_cell) - text.begin());
    cell += trimmed(text.substr(0, size));
    if (row.cells.size() <= max_columns) row.cells.push_back(std::move(cell));
    has_more = size < text.size() && text[size] == separator;
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return row;
}

table_layout find_layout(std::string_view text) {
  text = text.substr(0, sample_bytes);
  // Excel reads and writes this line.
  if (std::string_view rest = text; take_line(rest).size() == 5 && text.starts_with("sep="))
    return layout_of(sample_of(rest, text[4], 2), text[4], 2);
  // The comma is last because it also stands in numbers.
  std::vector<std::tuple<char, sample, std::ptrdiff_t>> candidates;
  std::ptrdiff_t max_split = 0;
  for (const char separator : {'\t', ';', '|', ','}) {
    if (text.find(separator) == text.npos) continue;
    sample rows = sample_of(text, separator, 1);
    const auto split = std::ranges::count_if(
        lower_half(rows), [](const sample_row& row) { return row.cells.size() > 1; });
    max_split = std::max(max_split, split);
    candidates.emplace_back(separator, std::move(rows), split);
  }
  std::optional<table_layout> best;
  for (const auto& [separator, rows, split] : candidates) {
    if (2 * split <= max_split) continue;
    table_layout layout = layout_of(rows, separator, 1);
    // Without headings, a separator may be one inside of the last cell, unless it is in the first.
    const bool is_better = best && best->headings.empty() && !layout.headings.empty() &&
                           rows.back()[0].find(best->separator) == std::string::npos;
    if (!best || is_better) best = std::move(layout);
  }
  return best ? *best : layout_of(sample_of(text, ' ', 1), ' ', 1);
}

result<table> read_table(std::string_view text) {
  const table_layout layout = find_layout(text);
  const table_row units{layout.units};
  table read{.separator = layout.separator};
  for (const std::string& heading : layout.headings)
    read.columns.push_back({heading, units[read.columns.size()]});
  std::size_t next_line = 1;
  for (; next_line < layout.first_line; ++next_line) take_line(text);
  const table_row usual = usual_row(sample_of(text.substr(0, sample_bytes), layout.separator, 1));
  const auto says_nothing = [&](const table_row& row) {
    return row.is_blank() && !row.has_open_quote && !is_hashed_data(row, usual, layout.headings);
  };
  while (!text.empty()) {
    table_row row = take_split_row(text, layout.separator);
    const std::size_t line = std::exchange(next_line, next_line + row.lines);
    const bool is_repeated = row.cells == layout.headings || row.cells == layout.units;
    if (is_repeated || says_nothing(row)) continue;
    if (auto error = check_row(row, line, layout)) return error;
    read.columns.resize(std::max(read.columns.size(), width_of(row)));
    if ((read.lines.size() + 1) * read.columns.size() > max_cells)
      return line_error(errc::too_large, line,
                        concat({"more than ", std::to_string(max_cells),
                                " cells, the limit of cells in a table; leave some rows out"}));
    row.cells.resize(read.columns.size());
    for (std::size_t i = 0; i < read.columns.size(); ++i) {
      read.columns[i].cells.resize(read.lines.size());
      read.columns[i].cells.push_back(std::move(row.cells[i]));
    }
    read.lines.push_back(line);
  }
  return read;
}

}  // namespace troupe::tables
