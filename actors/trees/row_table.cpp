#include "actors/trees/row_table.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/numbers.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

#include <numeric>
#include <stdexcept>
#include <utility>

namespace troupe::trees {
namespace {

using tables::decimal_mark;
using row_cells = std::vector<std::string>;

constexpr std::size_t sampled_rows = 200;

// LightGBM writes underscores for the spaces in a name.
std::string heading_key(std::string_view heading) {
  std::string key(trimmed(tables::with_ascii_forms(heading)));
  std::ranges::replace(key, ' ', '_');
  return key;
}

std::optional<double> cell_value(const std::string& cell, decimal_mark mark) {
  if (mark == decimal_mark::point || cell.find('.') == std::string::npos) {
    if (const auto number = parse_number<double>(cell)) return number;
  }
  if (tables::is_missing(cell)) return std::nan("");
  if (equal_ignoring_case(cell, "true")) return 1;
  if (equal_ignoring_case(cell, "false")) return 0;
  const auto number = tables::read_number(cell, mark);
  if (!number || !number->unit.empty()) return std::nullopt;
  return number->value;
}

bool is_word(const std::string& cell) { return !cell_value(cell, decimal_mark::point); }
bool is_number(const std::string& cell) { return !tables::is_missing(cell) && !is_word(cell); }

/// Passes the rows of a text but for empty lines, rules and comments.
struct row_cursor {
  std::string_view text;
  char separator = ',';
  std::size_t line = 0;
  std::size_t next_line = 1;
  row_cells cells = {};

  [[noreturn]] void reject(std::string_view reason) const {
    throw std::invalid_argument(fmt::format("line {}: {}", line, reason));
  }

  bool advance() {
    while (!text.empty()) {
      tables::table_row row = tables::take_row(text, separator);
      line = std::exchange(next_line, next_line + row.lines);
      if (row.has_open_quote) reject("a quote is never closed; close or remove it");
      if (row.cells.size() > tables::max_columns) reject("a table has at most 1,024 columns");
      if (separator == ' ' && row.cells.back().empty()) row.cells.pop_back();
      if (row.is_blank() && (row.cells.size() <= 1 || std::ranges::any_of(row.cells, is_word)))
        continue;
      cells = std::move(row.cells);
      return true;
    }
    return false;
  }
};

class row_reader {
 public:
  row_reader(std::string_view text, const model_content& model, const row_sink& sink)
      : rows_{text, tables::find_layout(text).separator}, model_(model), sink_(sink) {
    if (text.starts_with("sep=")) rows_.advance();
    if (!find_columns_by_name()) find_columns_by_order();
    row_cells sample;
    for (row_cursor ahead = rows_; ahead.advance() && ahead.line < rows_.line + sampled_rows;) {
      ahead.cells.resize(width_);
      for (const std::size_t column : columns_) sample.push_back(ahead.cells[column]);
    }
    mark_ = tables::shown_decimal_mark(sample);
  }

  void read() {
    std::vector<double> row(columns_.size());
    bool has_empty_row = false;
    while (rows_.advance()) {
      if (rows_.cells == headings_) continue;
      while (rows_.cells.size() > width_ && rows_.cells.back().empty()) rows_.cells.pop_back();
      if (rows_.cells.size() != width_)
        rows_.reject(fmt::format("{} cells instead of {}", rows_.cells.size(), width_));
      std::ranges::transform(columns_, row.begin(), [&](std::size_t at) { return value_in(at); });
      const bool is_empty = std::ranges::all_of(row, [](double each) { return std::isnan(each); });
      if (is_empty && !std::exchange(has_empty_row, true))
        sink_.on_note(
            fmt::format("line {} has no value; such rows get a prediction too", rows_.line));
      sink_.on_row(row);
    }
  }

 private:
  [[nodiscard]] std::string name_of(std::size_t feature) const {
    return model_.feature_names.empty() ? fmt::format("f{}", feature)
                                        : heading_key(model_.feature_names[feature]);
  }

  /// Returns the columns of the features up to the first one that the row does not name.
  [[nodiscard]] std::vector<std::size_t> named_columns(row_cursor row) const {
    std::ranges::transform(row.cells, row.cells.begin(), heading_key);
    std::vector<std::size_t> columns;
    while (columns.size() < model_.features) {
      const std::string name = name_of(columns.size());
      auto cell = std::ranges::find(row.cells, name);
      if (cell == row.cells.end())
        cell = std::ranges::find_if(row.cells, std::bind_front(equal_ignoring_case, name));
      if (cell == row.cells.end()) break;
      if (is_word(name) && std::ranges::count(row.cells, *cell) > 1)
        row.reject(fmt::format("two columns are named {}", tables::quoted_cell(name)));
      columns.push_back(static_cast<std::size_t>(cell - row.cells.begin()));
    }
    return columns;
  }

  bool find_columns_by_name() {
    for (row_cursor ahead = rows_; ahead.advance() && ahead.line < sampled_rows;) {
      columns_ = named_columns(ahead);
      if (columns_.size() == model_.features) {
        rows_ = ahead;
        headings_ = ahead.cells;
        width_ = headings_.size();
        return true;
      }
      if (std::ranges::all_of(ahead.cells, is_number)) break;
    }
    return false;
  }

  void find_columns_by_order() {
    row_cursor ahead = rows_;
    const auto is_text = [&cells = ahead.cells] {
      return std::ranges::any_of(cells, is_word) && std::ranges::none_of(cells, is_number);
    };
    while (ahead.advance() && is_text()) rows_ = ahead;
    width_ = ahead.cells.size();
    if (width_ == 0) throw std::invalid_argument("the table is empty");
    if (rows_.cells.size() > 1 || width_ == 1) headings_ = rows_.cells;
    if (!headings_.empty()) check_unknown_headings();
    columns_.resize(model_.features);
    std::iota(columns_.begin(), columns_.end(), first_column(ahead));
  }

  void check_unknown_headings() const {
    const std::size_t feature = std::min(named_columns(rows_).size(), model_.features - 1);
    if (!tables::is_among(name_of(0), "f0 Column_0 0")) {
      rows_.reject(fmt::format("no column is named {}, which is a feature of the model",
                               tables::quoted_cell(name_of(feature))));
    }
    sink_.on_note("the model has no names for its features, so the order of the columns counts");
  }

  [[nodiscard]] std::size_t first_column(row_cursor ahead) const {
    if (width_ == model_.features) return 0;
    if (width_ != model_.features + 1)
      ahead.reject(fmt::format("{} cells, but the model has {} features", width_, model_.features));
    const auto is_label = [](const std::string& heading) {
      return heading.empty() ||
             tables::is_among(tables::lower_case(heading), "label target class y");
    };
    if (!headings_.empty()) {
      if (is_label(headings_.front()) == is_label(headings_.back()))
        rows_.reject("one column is too many; remove it, or name the first or the last 'label'");
      return is_label(headings_.front()) ? 1 : 0;
    }
    while (ahead.cells.back().empty()) {
      if (!ahead.advance()) ahead.reject("each row ends with a separator; remove it or write nan");
    }
    sink_.on_note(
        "the rows have one cell more than the model has features, so the first is "
        "taken for a label, as LightGBM does");
    return 1;
  }

  [[nodiscard]] double value_in(std::size_t column) const {
    const std::string& cell = rows_.cells[column];
    const auto value = cell_value(cell, mark_.value_or(decimal_mark::point));
    const bool is_ambiguous = !mark_ && cell.find(',') != std::string::npos &&
                              value != cell_value(cell, decimal_mark::comma);
    if (value && !is_ambiguous) return *value;
    rows_.reject(fmt::format("{} in column {} {}", tables::quoted_cell(cell), column + 1,
                             value ? "has two readings; write it without a comma"
                                   : "is no number; write a category as its code"));
  }

  row_cursor rows_;
  const model_content& model_;
  const row_sink& sink_;
  row_cells headings_;
  std::vector<std::size_t> columns_;  // by feature
  std::size_t width_ = 0;
  std::optional<decimal_mark> mark_;
};

}  // namespace

error read_rows(std::string_view text, const model_content& model, const row_sink& sink) {
  try {
    row_reader(text, model, sink).read();
    return {};
  } catch (const std::invalid_argument& defect) {
    return {errc::bad_input, defect.what()};
  }
}

}  // namespace troupe::trees
