#include "actors/trees/category_column.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

namespace troupe::trees {

category_column::category_column(const category_list& list, category_form form)
    : size_(static_cast<double>(list.names.size())),
      is_numeric_(list.is_numeric),
      has_values_(form == category_form::values) {
  constexpr double max_exact = 0x1p53;
  double code = 0;
  for (const std::string& name : list.names) {
    codes_by_name_[name] = code;
    codes_by_name_.emplace(trimmed(name), code);  // A cell has lost the spaces around it.
    const auto number = is_numeric_ ? parse_number<double>(name) : std::nullopt;
    if (number && std::abs(*number) < max_exact) codes_by_number_.emplace(*number, code);
    code += 1;
  }
  codes_by_name_.erase("");
}

std::optional<double> category_column::find(const std::string& cell,
                                            std::optional<double> number) const {
  if (number && !std::isnan(*number)) {
    if (const auto entry = codes_by_number_.find(*number); entry != codes_by_number_.end())
      return entry->second;
  }
  const auto entry = codes_by_name_.find(cell);
  return entry == codes_by_name_.end() ? std::nullopt : std::optional(entry->second);
}

// pandas has the code -1 for a missing value.
bool category_column::can_be_code(const std::string& cell, std::optional<double> number) const {
  return number && *number >= -1 && *number < size_ && *number == std::floor(*number) &&
         (is_numeric_ || std::ranges::any_of(cell, tables::is_digit));
}

void category_column::preview(const std::string& cell, std::optional<double> number) {
  const bool is_missing = number && std::isnan(*number);
  if (!is_missing && !can_be_code(cell, number) && is_listed(cell, number)) has_values_ = true;
}

category_column::cell_code category_column::as_code(double number,
                                                    std::optional<double> code_as_value) {
  if (code_as_value == number) return {number};
  has_read_code_ = true;
  return {number, reading::assumed_code};
}

std::optional<category_column::cell_code> category_column::read(const std::string& cell,
                                                                std::optional<double> number) {
  const std::optional<double> code = find(cell, number);
  if (number && std::isnan(*number))  // "unknown" or "none" may be a category too.
    return cell_code{has_read_code_ ? *number : code.value_or(*number)};
  if (!has_values_ && number && can_be_code(cell, number)) return as_code(*number, code);
  if (code) {
    has_values_ = true;
    return cell_code{*code, has_read_code_ ? reading::mixed : reading::sure};
  }
  if (!number && (is_numeric_ || has_read_code_)) return std::nullopt;
  if (number && has_read_code_) return cell_code{*number, reading::assumed_code};
  return cell_code{std::nan(""), reading::unknown};
}

}  // namespace troupe::trees
