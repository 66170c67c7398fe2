#include "runtime/modules/anomalies/files/number_table.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <array>
#include <limits>
#include <numeric>
#include <ranges>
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
                                                            {"ki", 0x1p10},
                                                            {"Ki", 0x1p10},
                                                            {"Mi", 0x1p20},
                                                            {"Gi", 0x1p30},
                                                            {"Ti", 0x1p40},
                                                            {"P", 1e15},
                                                            {"Pi", 0x1p50}});

/// The ways to read a unit as a multiple of a base unit.
std::vector<unit_factor> bases_of(std::string_view unit) {
  for (const auto& [words, factor] : time_factors)
    if (!unit.empty() && tables::is_among(unit, words)) return {{"s", factor}};
  std::vector<unit_factor> bases;
  for (const auto& [prefix, factor] : prefix_factors) {
    // "5 m" may be metres, minutes or millions. The G of GiB is no prefix of its own.
    if (!unit.starts_with(prefix) || (unit == "m" && !prefix.empty())) continue;
    const std::string_view base = unit.substr(prefix.size());
    if (prefix.empty() || !base.starts_with('i')) bases.emplace_back(trimmed(base), factor);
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

// Such as the orders #1001 and 1002.
bool has_hashed_numbers(const tables::table_column& column) {
  const auto is_whole = [](const std::string& cell) {
    return cell.find_first_not_of("#0123456789") == cell.npos;
  };
  return std::ranges::all_of(column.cells, is_whole) &&
         std::ranges::any_of(column.cells, [](auto& cell) { return cell.starts_with('#'); });
}

bool is_bookkeeping(const tables::table_column& column) {
  if (has_hashed_numbers(column) || names_id(column.heading)) return true;
  if (!column.heading.empty())
    return tables::is_among(tables::lower_case(column.heading), "label row #");
  for (std::size_t row = 0; row < column.cells.size(); ++row)
    if (column.cells[row] != std::to_string(row + (column.cells[0] == "1" ? 1 : 0))) return false;
  return true;
}

template <class Rows>
bool has_text(const tables::table_column& column, const Rows& rows) {
  constexpr int decisive_lead = 100;
  int lead = 0;
  bool is_empty = true;
  for (const std::size_t row : rows) {
    if (has_no_value(column.cells[row])) continue;
    is_empty = false;
    lead += is_number_cell(column.cells[row]) ? -1 : 1;
    if (std::abs(lead) == decisive_lead) break;
  }
  return is_empty || lead > 0;
}

class number_reader {
 public:
  number_reader(const tables::table& cells, const number_options& options)
      : cells_(cells), options_(options) {
    std::iota(all_.rows.begin(), all_.rows.end(), 0);
    if (options_.groups.empty()) options_.groups = {&all_, 1};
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
      if (!options_.uses_all && is_bookkeeping(column)) {
        out_.notes.push_back(
            fmt::format("{} is not used: it labels or numbers the rows", quoted_cell(name)));
      } else if (std::ranges::all_of(options_.groups, [&](const row_group& group) {
                   return has_text(column, group.rows);
                 })) {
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
    if (options_.mark) return *options_.mark;
    const auto [mark, doubt] =
        tables::find_number_notation(column.cells, table_mark_, cells_.separator);
    if (doubt)
      out_.notes.push_back(fmt::format("line {}: {}", cells_.lines[doubt->index], doubt->text));
    return mark;
  }

  error read_column(const tables::table_column& column, const std::string& name) {
    const decimal_mark mark = decide_mark(column);
    std::vector<double> values(column.cells.size(), std::numeric_limits<double>::quiet_NaN());
    for (const row_group& group : options_.groups) {
      const auto has_value = [&](std::size_t row) { return !has_no_value(column.cells[row]); };
      const std::string series =
          quoted_cell(group.key.empty() ? name : concat({name, " of ", group.key}));
      if (!has_text(column, group.rows)) {
        if (auto problem = read_series(column, group, series, mark, values)) return problem;
      } else if (std::ranges::any_of(group.rows, has_value)) {
        out_.notes.push_back(fmt::format("{} is not used: it has text", series));
      }
    }
    out_.names.push_back(name);
    out_.columns.push_back(std::move(values));
    return {};
  }

  error read_series(const tables::table_column& column, const row_group& group,
                    const std::string& name, decimal_mark mark, std::vector<double>& values) {
    std::optional<std::string> unit;
    bool is_converted = false;
    for (const std::size_t row : group.rows) {
      if (has_no_value(column.cells[row])) continue;
      const auto number = tables::read_number(column.cells[row], mark);
      if (number && !unit) unit = number->unit;
      const std::optional<double> value = number ? value_in_unit(*number, *unit) : std::nullopt;
      if (!value) {
        return {errc::bad_input,
                fmt::format(
                    "line {}: {} in {} {}; correct the cell or leave it empty", cells_.lines[row],
                    quoted_cell(column.cells[row]), name,
                    number ? "has another unit than the cells above" : "is no number below 1e19")};
      }
      is_converted |= number->unit != unit;
      values[row] = *value;
    }
    if (is_converted)
      out_.notes.push_back(
          fmt::format("the values of {} were converted to the unit {}", name, quoted_cell(*unit)));
    return {};
  }

  const tables::table& cells_;
  number_options options_;
  row_group all_{.rows = std::vector<std::size_t>(cells_.lines.size())};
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
  return !std::ranges::all_of(column.cells, has_no_value) &&
         has_text(column, std::views::iota(std::size_t{0}, column.cells.size()));
}

bool names_id(std::string_view heading) {
  const std::string word = tables::lower_case(heading);
  return (!word.empty() && tables::is_among(word, "id itemid hostid")) || word.ends_with("_id") ||
         word.ends_with(" id") || word.ends_with(".id") || heading.ends_with("Id");
}

result<number_table> read_numbers(const tables::table& cells, const number_options& options) {
  return number_reader(cells, options).read();
}

}  // namespace troupe::anomalies
