#pragma once

#include <string_view>
#include <unordered_map>

#include "actors/trees/tree.hpp"

namespace troupe::trees {

/// What the cells of a feature with categories hold.
enum class category_form : std::uint8_t {
  inferred,  // codes, unless the column has a category that cannot be one
  codes,
  values,
};

/// Turns the cells of one column into the codes that the trees know. In all functions, `number` is
/// what the cell is as a number: NaN if it is missing, and `nullopt` for a word.
class category_column {
 public:
  enum class reading : std::uint8_t {
    sure,
    assumed_code,  // The library would take the cell for a value.
    unknown,       // The model has no such category.
    mixed,         // The cell is a value, but earlier ones were read as codes.
  };
  struct cell_code {
    double code = 0;
    reading kind = reading::sure;
  };

  /// The list must outlive the column. `form` is not `codes`, which needs no list.
  category_column(const category_list& list, category_form form);

  /// The code of the category that the cell names, if it is listed.
  [[nodiscard]] std::optional<double> find(const std::string& cell,
                                           std::optional<double> number) const;
  [[nodiscard]] bool is_listed(const std::string& cell, std::optional<double> number) const {
    return find(cell, number).has_value();
  }
  /// Whether the cells are known to be values.
  [[nodiscard]] bool has_values() const { return has_values_; }

  /// Learns the form of the column from a cell that is yet to be read.
  void preview(const std::string& cell, std::optional<double> number);
  /// Returns `nullopt` for a word where only a number can stand.
  [[nodiscard]] std::optional<cell_code> read(const std::string& cell,
                                              std::optional<double> number);

 private:
  [[nodiscard]] bool can_be_code(const std::string& cell, std::optional<double> number) const;
  [[nodiscard]] cell_code as_code(double number, std::optional<double> code_as_value);

  std::unordered_map<std::string_view, double> codes_by_name_;
  std::map<double, double> codes_by_number_;
  double size_;
  bool is_numeric_;
  bool has_values_;
  bool has_read_code_ = false;
};

}  // namespace troupe::trees
