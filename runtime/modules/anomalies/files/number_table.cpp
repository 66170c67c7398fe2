#include "runtime/modules/anomalies/files/number_table.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>
#include <limits>
#include <set>

namespace troupe::anomalies {
namespace {

using tables::decimal_mark;
using tables::quoted_cell;
using unit_factor = std::pair<std::string_view, double>;

constexpr auto time_factors = std::to_array<unit_factor>({{"ns", 1e-9},
                                                          {"us µs μs", 1e-6},
                                                          {"ms", 1e-3},
                                                          {"s", 1},
                                                          {"min mins", 60},
                                                          {"h hour hours", 3600},
                                                          {"day days", 86'400}});
constexpr auto prefix_factors = std::to_array<unit_factor>({{"", 1},
                                                            {"m", 1e-3},
                                                            {"k", 1e3},
                                                            {"K", 1e3},
                                                            {"M", 1e6},
                                                            {"Mil", 1e6},
                                                            {"G", 1e9},
                                                            {"Bil", 1e9},
                                                            {"T", 1e12},
                                                            {"Ki", 0x1p10},
                                                            {"Mi", 0x1p20},
                                                            {"Gi", 0x1p30},
                                                            {"Ti", 0x1p40}});

/// The ways to read a unit as a multiple of a base unit.
std::vector<unit_factor> bases_of(std::string_view unit) {
  for (const auto& [words, factor] : time_factors)
    if (!unit.empty() && tables::is_among(unit, words)) return {{"s", factor}};
  std::vector<unit_factor> bases;
  for (const auto& [prefix, factor] : prefix_factors) {
    // "5 m" may be metres, minutes or millions.
    if (unit.starts_with(prefix) && (unit != "m" || prefix.empty()))
      bases.emplace_back(trimmed(unit.substr(prefix.size())), factor);
  }
  return bases;
}

// Grafana chooses the unit for each cell anew.
std::optional<double> value_in_unit(const tables::cell_number& number, std::string_view unit) {
  if (number.unit == unit) return number.value;
  for (const auto& [base, factor] : bases_of(number.unit)) {
    for (const auto& [wanted_base, wanted_factor] : bases_of(unit))
      if (base == wanted_base) return number.value * factor / wanted_factor;
  }
  return std::nullopt;
}

bool has_no_value(std::string_view cell) {
  if (!cell.empty() && tables::is_digit(cell.back())) return false;
  if (cell.starts_with('+') || cell.starts_with('-')) cell.remove_prefix(1);
  return tables::is_missing(cell) ||
         tables::is_among(tables::lower_case(cell), "inf infinity ∞ undefined");
}

bool is_number_cell(std::string_view cell) {
  return tables::read_number(cell, decimal_mark::point).has_value();
}

bool is_bookkeeping(const tables::table_column& column) {
  if (!column.heading.empty())
    return tables::is_among(tables::lower_case(column.heading), "label id row #");
  for (std::size_t row = 0; row < column.cells.size(); ++row)
    if (column.cells[row] != std::to_string(row + (column.cells[0] == "1" ? 1 : 0))) return false;
  return true;
}

class number_reader {
 public:
  number_reader(const tables::table& cells, std::optional<decimal_mark> mark)
      : cells_(cells), mark_(mark) {
    std::set<decimal_mark> marks;
    for (const tables::table_column& column : cells.columns)
      if (const auto shown = tables::shown_decimal_mark(column.cells)) marks.insert(*shown);
    if (marks.size() == 1) table_mark_ = *marks.begin();
  }

  result<number_table> read() && {
    for (std::size_t index = 0; index < cells_.columns.size(); ++index) {
      const tables::table_column& column = cells_.columns[index];
      if (std::ranges::all_of(column.cells, has_no_value)) continue;
      std::string name =
          column.heading.empty() ? fmt::format("column {}", index + 1) : clean_text(column.heading);
      while (std::ranges::count(out_.names, name) > 0) name += fmt::format(" ({})", index + 1);
      if (is_bookkeeping(column)) {
        out_.notes.push_back(
            fmt::format("{} is not used: it labels or numbers the rows", quoted_cell(name)));
      } else if (is_text_column(column)) {
        out_.notes.push_back(fmt::format("{} is not used: it has text", quoted_cell(name)));
      } else if (auto problem = read_column(column, name)) {
        return problem;
      }
    }
    if (!out_.columns.empty()) return std::move(out_);
    out_.notes.insert(out_.notes.begin(), "no column has values that are numbers");
    return error{errc::bad_input, join(out_.notes, "; ")};
  }

 private:
  decimal_mark decide_mark(const tables::table_column& column) {
    if (mark_) return *mark_;
    const auto [mark, doubt] =
        tables::find_number_notation(column.cells, table_mark_, cells_.separator);
    if (doubt)
      out_.notes.push_back(fmt::format("line {}: {}", cells_.lines[doubt->index], doubt->text));
    return mark;
  }

  error read_column(const tables::table_column& column, const std::string& name) {
    const decimal_mark mark = decide_mark(column);
    std::vector<double> values(column.cells.size(), std::numeric_limits<double>::quiet_NaN());
    std::optional<std::string> unit;
    bool is_converted = false;
    for (std::size_t row = 0; row < values.size(); ++row) {
      if (has_no_value(column.cells[row])) continue;
      const auto number = tables::read_number(column.cells[row], mark);
      if (number && !unit) unit = number->unit;
      const std::optional<double> value = number ? value_in_unit(*number, *unit) : std::nullopt;
      if (!value) {
        return {errc::bad_input,
                fmt::format(
                    "line {}: {} in {} {}; correct the cell or leave it empty", cells_.lines[row],
                    quoted_cell(column.cells[row]), quoted_cell(name),
                    number ? "has another unit than the cells above" : "is no number below 1e19")};
      }
      is_converted |= number->unit != unit;
      values[row] = *value;
    }
    if (is_converted)
      out_.notes.push_back(fmt::format("the values of {} were converted to the unit {}",
                                       quoted_cell(name), quoted_cell(*unit)));
    out_.names.push_back(name);
    out_.columns.push_back(std::move(values));
    return {};
  }

  const tables::table& cells_;
  std::optional<decimal_mark> mark_;
  std::optional<decimal_mark> table_mark_;
  number_table out_;
};

}  // namespace

result<tables::table> read_cells(std::string_view text) {
  result<tables::table> cells = tables::read_table(text);
  if (!cells) return cells;
  // The common reader takes a heading such as "f100" for bytes in hex, and then its row for values.
  const auto is_unread_heading = [](const tables::table_column& column) {
    return column.heading.empty() && !is_number_cell(column.cells.front()) &&
           !tables::is_digit(column.cells.front()[0]);
  };
  if (!cells->lines.empty() && std::ranges::all_of(cells->columns, is_unread_heading)) {
    for (tables::table_column& column : cells->columns) {
      column.heading = column.cells.front();
      column.cells.erase(column.cells.begin());
    }
    cells->lines.erase(cells->lines.begin());
  }
  if (cells->lines.empty()) return error{errc::bad_input, "it has no rows of values"};
  return cells;
}

bool is_text_column(const tables::table_column& column) {
  constexpr int decisive_lead = 100;
  int lead = 0;
  for (const std::string& cell : column.cells) {
    if (!has_no_value(cell)) lead += is_number_cell(cell) ? -1 : 1;
    if (std::abs(lead) == decisive_lead) break;
  }
  return lead > 0;
}

result<number_table> read_numbers(const tables::table& cells, std::optional<decimal_mark> mark) {
  return number_reader(cells, mark).read();
}

}  // namespace troupe::anomalies
