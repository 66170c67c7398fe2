#pragma once

// The rows of a statement as values. docs/guides/store.md is the guide.
//
//   struct item {
//     std::string name;
//     std::optional<int> count;
//     auto columns() { return std::tie(name, count); }
//   };
//   auto items = store.select<item>("SELECT name, count FROM items");

#include <troupe/result.hpp>

#include <charconv>
#include <chrono>
#include <concepts>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::detail {

inline bool read_cell(std::string& cell, std::string& value) {
  value = std::move(cell);
  return true;
}

// PostgreSQL writes a letter, and SQLite a digit.
inline bool read_cell(const std::string& cell, bool& value) {
  value = cell == "t" || cell == "1";
  return value || cell == "f" || cell == "0";
}

template <class Number>
  requires std::is_arithmetic_v<Number>
bool read_cell(const std::string& cell, Number& value) {
  const auto [end, problem] = std::from_chars(cell.data(), cell.data() + cell.size(), value);
  return problem == std::errc() && end == cell.data() + cell.size();
}

template <class Number, class Period>
bool read_cell(const std::string& cell, std::chrono::duration<Number, Period>& value) {
  Number count{};
  if (!read_cell(cell, count)) return false;
  value = std::chrono::duration<Number, Period>(count);
  return true;
}

template <class T>
bool read_cell(const std::string& cell, std::optional<T>& value) {
  static_assert(!std::same_as<T, std::string>,
                "NULL reads as an empty text: select `x IS NULL` as well");
  value.reset();
  return cell.empty() || read_cell(cell, value.emplace());
}

template <class Row>
auto columns_of(Row& row) {
  if constexpr (requires { row.columns(); }) {
    return row.columns();
  } else if constexpr (requires { std::tuple_size<Row>::value; }) {
    return std::apply([](auto&... values) { return std::tie(values...); }, row);
  } else {
    return std::tie(row);
  }
}

/// An error names no value, since that may be personal.
template <class Row>
[[nodiscard]] result<std::vector<Row>> typed_rows(std::vector<std::vector<std::string>> rows) {
  std::vector<Row> typed;
  typed.reserve(rows.size());
  for (std::vector<std::string>& cells : rows) {
    Row row{};
    constexpr std::size_t columns = std::tuple_size_v<decltype(columns_of(row))>;
    if (cells.size() != columns) {
      return error{errc::bad_input, std::to_string(cells.size()) +
                                        " columns are selected, but the type of the row has " +
                                        std::to_string(columns)};
    }
    std::size_t column = 0;
    const auto read = [&](auto&... values) { return (read_cell(cells[column++], values) && ...); };
    if (!std::apply(read, columns_of(row))) {
      return error{errc::bad_input, std::string("row ")
                                        .append(std::to_string(typed.size() + 1))
                                        .append(", column ")
                                        .append(std::to_string(column))
                                        .append(cells[column - 1].empty()
                                                    ? " is NULL: read it as a std::optional"
                                                    : " has a value that its type cannot hold")};
    }
    typed.push_back(std::move(row));
  }
  return typed;
}

}  // namespace troupe::detail
