#include "actors/discovery/pipeline/questions/readings.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <ctime>

#include "actors/discovery/pipeline/parser/export_text.hpp"

namespace troupe::questions {

namespace {

std::vector<std::string_view> cells_of(std::string_view text, char separator) {
  std::vector<std::string_view> cells;
  for (std::size_t begin = 0, end = 0; end != std::string_view::npos; begin = end + 1) {
    const bool is_quoted = separator != '\n' && text.substr(begin).starts_with('"');
    end = text.find(separator, is_quoted ? text.find('"', begin + 1) : begin);
    auto cell = trimmed(text.substr(begin, end - begin));
    if (separator != '\n' && cell.size() >= 2 && cell.front() == '"' && cell.back() == '"')
      cell = cell.substr(1, cell.size() - 2);
    cells.push_back(cell);
  }
  return cells;
}

std::optional<double> parse_decimal(std::string_view text) {
  std::string digits(text);
  std::ranges::replace(digits, ',', '.');
  const auto value = parse_number<double>(digits);
  return value && std::abs(*value) < 1e18 ? value : std::nullopt;
}

struct table_row {
  double seconds = 0;
  std::size_t line = 0;
  std::vector<std::string_view> cells;
};

error line_error(std::size_t line, std::string_view cell, std::string_view reason) {
  return {errc::bad_input,
          concat({"line ", std::to_string(line), ": \"", cell.substr(0, 40), "\" ", reason})};
}

result<std::vector<readings>> columns_of(std::vector<table_row> rows,
                                         const std::vector<std::string_view>& titles) {
  constexpr std::size_t max_quantities = 256;
  std::ranges::stable_sort(rows, {}, &table_row::seconds);
  parser::unique_names names;
  std::vector<readings> columns;
  for (const auto& [seconds, line, cells] : rows) {
    if (cells.size() > max_quantities + 1 || (!titles.empty() && cells.size() > titles.size()))
      return line_error(line, cells.back(), "is a cell too many");
    for (std::size_t i = 1; i < cells.size(); ++i) {
      if (i > columns.size()) columns.push_back({names.take(titles.empty() ? "value" : titles[i])});
      if (cells[i].empty()) continue;
      if (!columns[i - 1].add_value(cells[i]))
        return line_error(line, cells[i], "is no number; leave out units");
      columns[i - 1].seconds.push_back(seconds);
    }
  }
  std::erase_if(columns, [](const readings& column) { return column.values.empty(); });
  if (columns.empty())
    return error{errc::bad_input, "there are no readings; a line looks like 12:03:10,23.5"};
  return columns;
}

}  // namespace

bool readings::add_value(std::string_view text) {
  const auto value = parse_decimal(text);
  if (!value) return false;
  values.push_back(*value);
  if (const auto point = text.find_first_of(".,"); point != std::string_view::npos)
    resolution =
        std::min(resolution, std::pow(0.1, std::min<std::size_t>(text.size() - point - 1, 9)));
  return true;
}

std::optional<double> parse_time(std::string_view text, double start) {
  if (const auto seconds = parse_decimal(text)) return *seconds > 1e9 ? *seconds - start : *seconds;
  // A log without dates has no time zone either.
  const bool is_utc = text.ends_with('Z') || start < 86'400;
  const std::string terminated(text.substr(0, text.size() - (text.ends_with('Z') ? 1 : 0)));
  const auto day = static_cast<std::time_t>(start);
  for (const auto* pattern : {"%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M", "%H:%M"}) {
    std::tm parts{};
    (is_utc ? gmtime_r : localtime_r)(&day, &parts);
    const auto* rest = strptime(terminated.c_str(), pattern, &parts);
    if (rest == nullptr) continue;
    const auto second = *rest == '\0' ? 0 : *rest == ':' ? parse_decimal(rest + 1) : std::nullopt;
    if (!second) return std::nullopt;
    parts.tm_sec = 0;
    parts.tm_isdst = -1;
    const auto seconds =
        static_cast<double>(is_utc ? timegm(&parts) : std::mktime(&parts)) + *second - start;
    return pattern[1] == 'H' && seconds < -3600 ? seconds + 86'400 : seconds;
  }
  return std::nullopt;
}

result<std::vector<readings>> parse_readings(std::string_view table, double start) {
  if (table.starts_with("\xef\xbb\xbf")) table.remove_prefix(3);  // as spreadsheets write it
  std::vector<std::string_view> titles;
  std::vector<table_row> rows;
  for (std::size_t number = 0; const auto line : cells_of(table, '\n')) {
    ++number;
    if (line.empty() || line.front() == '#') continue;
    const auto separator = line.find_first_of(";\t");
    auto cells = cells_of(line, separator == std::string_view::npos ? ',' : line[separator]);
    if (const auto seconds = parse_time(cells.front(), start)) {
      rows.push_back({*seconds, number, std::move(cells)});
    } else if (rows.empty() && titles.empty() && !parse_decimal(cells.back())) {
      titles = std::move(cells);
    } else {
      return line_error(number, cells.front(),
                        "is no time such as 12:03:10, 2024-01-15 12:03:10 or 95.5 (seconds)");
    }
  }
  return columns_of(std::move(rows), titles);
}

}  // namespace troupe::questions
