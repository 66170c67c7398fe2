#include "actors/trees/row_table.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>
#include <troupe/tables/numbers.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

#include <numeric>
#include <set>
#include <stdexcept>
#include <utility>

namespace troupe::trees {
namespace {

using tables::decimal_mark;
using row_cells = std::vector<std::string>;

constexpr std::size_t sampled_rows = 200;

// LightGBM writes underscores for the spaces in a name.
std::string heading_key(std::string_view heading) {
  std::string key(trimmed(tables::with_ascii_forms(composed(heading))));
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

// pandas numbers the columns of a table that has no names.
bool counts_up(std::span<const std::string> cells) {
  for (std::size_t index = 0; index < cells.size(); ++index)
    if (cells[index] != std::to_string(index)) return false;
  return true;
}

class row_reader {
 public:
  row_reader(const text_source& source, const model_content& model, const row_sink& sink,
             const row_options& options)
      : source_(source), model_(model), sink_(sink) {
    prepare_categories(options.categories);
    rows_.refill(buffer_, source_);
    rows_.separator = tables::find_layout(rows_.text).separator;
    if (rows_.text.starts_with("sep=")) rows_.advance();
    if (!find_columns_by_name()) find_columns_by_order(options.has_headings);
    row_cells sample;
    for (row_cursor ahead = rows_; ahead.advance() && ahead.line < rows_.line + sampled_rows;) {
      if (is_comment(ahead)) continue;
      ahead.cells.resize(width_);
      for (std::size_t feature = 0; feature < columns_.size(); ++feature)
        if (!has_words(feature)) sample.push_back(ahead.cells[columns_[feature]]);
    }
    mark_ = tables::shown_decimal_mark(sample);
    preview_categories();
  }

  void read() {
    std::vector<double> row(columns_.size());
    while (advance()) {
      if (!has_values()) continue;
      for (std::size_t feature = 0; feature < row.size(); ++feature)
        row[feature] = value_of(feature);
      if (std::ranges::all_of(row, [](double each) { return std::isnan(each); }))
        note_once("empty", "has no value; such rows get a prediction too");
      if (equal_ignoring_case(rows_.cells.front(), "total"))
        note_once("total", "looks like a total; it gets a prediction too");
      sink_.on_row(row);
    }
  }

 private:
  bool advance() {
    while (!rows_.advance()) {
      if (!rows_.has_more_text) return false;
      rows_.refill(buffer_, source_);
    }
    return true;
  }

  /// Whether the row is neither repeated headings nor a comment. It then has `width_` cells.
  bool has_values() {
    if (rows_.cells == headings_ && !counts_up(headings_)) return false;
    while (rows_.cells.size() > width_ && rows_.cells.back().empty()) rows_.cells.pop_back();
    if (is_comment(rows_)) {
      if (rows_.cells.size() == width_ && std::ranges::any_of(rows_.cells, is_number))
        note_once("comment", "begins with # where a feature stands; such rows are comments");
      return false;
    }
    if (rows_.cells.size() != width_)
      rows_.reject(fmt::format("{} cells instead of {}", rows_.cells.size(), width_));
    return true;
  }

  void note_once(const std::string& topic, std::string_view text) {
    if (noted_.insert(topic).second) sink_.on_note(fmt::format("line {} {}", rows_.line, text));
  }

  void prepare_categories(category_form form) {
    if (form == category_form::codes) return;
    for (const auto& [feature, list] : model_.categories)
      categories_.try_emplace(feature, list, form);
    if (!model_.has_unlisted_categories) return;
    constexpr std::string_view reason =
        "the model does not list the categories of each feature, so the cells must hold their "
        "codes (.cat.codes of pandas)";
    if (form == category_form::values) throw std::invalid_argument(std::string(reason));
    sink_.on_note(concat({reason, "; --categories codes confirms that"}));
  }

  void preview_categories() {
    const auto is_open = [](const auto& entry) { return !entry.second.has_values(); };
    for (row_cursor ahead = rows_; std::ranges::any_of(categories_, is_open) && ahead.advance();) {
      if (ahead.cells.size() < width_ || ahead.cells == headings_ || is_comment(ahead)) continue;
      for (auto& [feature, column] : categories_) {
        const std::string& cell = ahead.cells[columns_[feature]];
        column.preview(cell, cell_value(cell, mark_.value_or(decimal_mark::point)));
      }
    }
  }

  [[nodiscard]] bool has_words(std::size_t feature) const {
    return categories_.contains(feature) && !model_.categories.at(feature).is_numeric;
  }

  [[nodiscard]] bool is_category(std::size_t feature, const std::string& cell) const {
    const auto entry = categories_.find(feature);
    return entry != categories_.end() && entry->second.is_listed(cell, std::nullopt);
  }

  /// A row that begins with # is data if it has all its cells. But a remark has no value in them, and
  /// # in front of the number of a feature switches the row off.
  [[nodiscard]] bool is_comment(const row_cursor& row) const {
    if (!row.has_hash) return false;
    if (row.cells.size() < width_ ||
        !std::ranges::all_of(std::span(row.cells).subspan(width_), &std::string::empty))
      return true;
    bool has_value = false;
    for (std::size_t feature = 0; feature < columns_.size(); ++feature) {
      const std::string& cell = row.cells[columns_[feature]];
      const bool is_value = !is_word(cell) || is_category(feature, cell);
      if (!is_value && columns_[feature] == 0 && !has_hashed_words(feature)) return true;
      has_value = has_value || (is_value && !cell.empty());
    }
    return !has_value;
  }

  [[nodiscard]] bool has_hashed_words(std::size_t feature) const {
    return has_words(feature) &&
           std::ranges::any_of(model_.categories.at(feature).names,
                               [](const std::string& name) { return name.starts_with('#'); });
  }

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

  [[nodiscard]] bool is_name(const std::string& cell) const {
    return std::ranges::count(model_.feature_names, cell) > 0;
  }

  bool find_columns_by_name() {
    for (row_cursor ahead = rows_; ahead.advance() && ahead.line < sampled_rows;) {
      if (ahead.has_hash && !is_name(ahead.cells.front())) continue;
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

  /// Whether the row is a title or has headings, if the columns count in their order.
  [[nodiscard]] bool is_text(const row_cells& cells) const {
    if (cells.size() == model_.features + 1 && model_.features > 1 && cells.front().empty() &&
        counts_up(std::span(cells).subspan(1)))
      return true;  // pandas writes them so above its index.
    const std::size_t first = cells.size() == model_.features + 1 ? 1 : 0;
    for (std::size_t column = first; column < cells.size(); ++column)
      if (is_category(column - first, cells[column])) return false;
    return std::ranges::any_of(cells, is_word) && std::ranges::none_of(cells, is_number);
  }

  /// Moves behind titles and headings, and returns a cursor at a row of values.
  row_cursor pass_text() {
    row_cursor ahead = rows_;
    row_cursor hashed;  // It is all there is if each row begins with #.
    while (ahead.advance()) {
      const bool is_data = !is_text(ahead.cells);
      if (is_data && !ahead.has_hash) return ahead;
      if (is_data) hashed = ahead;
      if (!ahead.has_hash) rows_ = ahead;
    }
    if (hashed.line > rows_.line) return hashed;
    if (rows_.cells.empty())
      throw std::invalid_argument(rows_.has_more_text ? "the first 8 MiB have no row"
                                                      : "the table is empty");
    return rows_;
  }

  void find_columns_by_order(bool has_headings) {
    row_cursor top = rows_;
    if (has_headings && top.advance_to_plain_row()) rows_ = top;
    const row_cursor ahead = pass_text();
    width_ = ahead.cells.size();
    if (rows_.cells.size() > 1 || width_ == 1) headings_ = rows_.cells;
    if (!headings_.empty()) check_unknown_headings();
    columns_.resize(model_.features);
    std::iota(columns_.begin(), columns_.end(), first_column(ahead));
    if (headings_.empty() && counts_up(ahead.cells))
      sink_.on_note(
          fmt::format("line {} is taken for values, but pandas writes such headings; if it has "
                      "them, pass --headings",
                      ahead.line));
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
      if (!ahead.advance_to_plain_row())
        ahead.reject("each row ends with a separator; remove it or write nan");
    }
    sink_.on_note(
        "the rows have one cell more than the model has features, so the first is "
        "taken for a label, as LightGBM does");
    return 1;
  }

  [[nodiscard]] std::string cell_text(std::size_t feature) const {
    const std::size_t column = columns_[feature];
    return fmt::format("{} in column {}", tables::quoted_cell(rows_.cells[column]), column + 1);
  }

  [[nodiscard]] double value_of(std::size_t feature) {
    const std::string& cell = rows_.cells[columns_[feature]];
    const auto value = cell_value(cell, mark_.value_or(decimal_mark::point));
    if (value && !mark_ && cell.find(',') != std::string::npos && !has_words(feature) &&
        value != cell_value(cell, decimal_mark::comma))
      rows_.reject(concat({cell_text(feature), " has two readings; write it without a comma"}));
    if (const auto entry = categories_.find(feature); entry != categories_.end()) {
      if (const auto code = entry->second.read(cell, value)) return checked_code(feature, *code);
    }
    if (value) return *value;
    rows_.reject(concat({cell_text(feature), " is no number; write a category as its code"}));
  }

  double checked_code(std::size_t feature, const category_column::cell_code& cell) {
    using enum category_column::reading;
    if (cell.kind == sure) return cell.code;
    if (cell.kind == mixed)
      rows_.reject(concat({cell_text(feature),
                           " is a category, but the cells above were taken for codes; pass "
                           "--categories values or --categories codes"}));
    if (cell.kind == unknown && model_.rejects_unknown_categories)
      rows_.reject(concat({cell_text(feature),
                           " is no category of the training, which XGBoost rejects too; leave the "
                           "cell empty, or pass --categories codes if it is a code"}));
    if (!noted_categories_.emplace(feature, cell.kind).second) return cell.code;
    sink_.on_note(fmt::format(
        "line {}: {} {}", rows_.line, cell_text(feature),
        cell.kind == unknown
            ? "is no category of the training; such cells count as missing, as in LightGBM"
            : "is taken for the code of a category, as is that whole column; the library takes "
              "values, and so does --categories values; --categories codes confirms codes"));
    return cell.code;
  }

  const text_source& source_;
  const model_content& model_;
  const row_sink& sink_;
  std::string buffer_;
  row_cursor rows_;
  row_cells headings_;
  std::vector<std::size_t> columns_;                   // by feature
  std::map<std::size_t, category_column> categories_;  // by feature
  std::size_t width_ = 0;
  std::optional<decimal_mark> mark_;
  std::set<std::string> noted_;
  std::set<std::pair<std::size_t, category_column::reading>> noted_categories_;
};

}  // namespace

error read_rows(const text_source& source, const model_content& model, const row_sink& sink,
                const row_options& options) {
  try {
    row_reader(source, model, sink, options).read();
    return {};
  } catch (const std::invalid_argument& defect) {
    return {errc::bad_input, defect.what()};
  }
}

error read_rows(std::string_view text, const model_content& model, const row_sink& sink,
                const row_options& options) {
  const text_source source = [&text] { return std::string(std::exchange(text, {})); };
  return read_rows(source, model, sink, options);
}

}  // namespace troupe::trees
