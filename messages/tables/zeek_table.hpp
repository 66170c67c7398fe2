#pragma once

#include <troupe/error.hpp>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::tables {

/// Cuts the lines of a log of Zeek into cells. Zeek writes tabs and quotes nothing, so a quote belongs to its
/// text. Only a log that a spreadsheet has saved has the quotes of RFC 4180. Such a log is known by another
/// separator, by a first cell with quotes or a decimal comma, or by rows that are filled to the width of the
/// line #fields.
class zeek_table {
 public:
  /// Whether a log may begin so: with #separator, with #fields, or with the names alone, as `zeek-cut -m` writes.
  [[nodiscard]] static bool begins_log(std::string_view line);

  /// `other` is any other header, a comment or an empty line.
  enum class line_kind : std::uint8_t { row, names, other };

  /// Tells the kind of a line, and takes what a header says.
  line_kind read_header(std::string_view line);
  /// Cuts a row into one cell for each name. An absent value is an empty cell.
  [[nodiscard]] error read_row(std::string_view line);

  /// They are empty before the line #fields.
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  /// Those of the latest row. They are valid as long as its line, and until the next one.
  [[nodiscard]] std::span<const std::string_view> cells() const { return cells_; }
  [[nodiscard]] char separator() const { return separator_; }
  [[nodiscard]] bool is_saved() const { return is_saved_; }

 private:
  void read_absent_marks(std::string_view line);
  void split(std::string_view line, char separator, bool has_quotes);

  std::vector<std::string> names_;
  std::string unset_ = "-";
  std::string empty_ = "(empty)";
  char separator_ = '\t';
  bool is_saved_ = false;
  std::vector<std::string_view> cells_;
  std::vector<std::string> unquoted_cells_;
};

}  // namespace troupe::tables
