#pragma once

#include <troupe/tables/table.hpp>

#include <optional>
#include <span>
#include <vector>

#include "actors/apps/detection/outside/list_headings.hpp"

namespace troupe::detection {

/// The columns that the user has chosen, each by its heading or its number from 1. Empty leaves it to the headings.
using column_choice = std::vector<std::string>;

/// The columns of one table of indicators: what each is for, and whether it was used. Headings give the roles, and
/// `settle` corrects them by the first rows.
class list_columns {
 public:
  static constexpr std::string_view advice =
      "choose with --indicator-column, or detection.indicator_columns in a node";

  explicit list_columns(column_choice choice) : choice_(std::move(choice)) {}

  /// An empty heading stands for a column without one.
  void add(std::string heading, column_role role);
  /// Returns the column of a member of JSON, which is added if it is new, or nothing if there are too many.
  [[nodiscard]] std::optional<std::size_t> find_or_add(const std::string& heading);
  void settle(std::span<const tables::table_row> sample);
  /// Takes each row, to know the columns that are left although they hold indicators.
  void count_indicators(const tables::table_row& row);
  void mark_used(std::size_t index) { columns_[index].is_used = true; }

  [[nodiscard]] std::vector<std::size_t> with_role(column_role role) const;
  [[nodiscard]] std::optional<std::size_t> first_with_role(column_role role) const;
  /// Of the first column with this role; empty if there is none.
  [[nodiscard]] std::string_view heading_of(column_role role) const;
  [[nodiscard]] bool is_settled() const { return is_settled_; }
  [[nodiscard]] bool has_choice() const { return !choice_.empty(); }
  [[nodiscard]] const std::vector<std::size_t>& chosen() const { return chosen_; }
  /// Returns the first chosen column that the table lacks.
  [[nodiscard]] std::optional<std::string> missing_choice() const;

  /// Says which columns were used and which were left; empty if none was used.
  [[nodiscard]] std::string description() const;
  /// Names the columns that were left although they hold indicators; empty if there is none.
  [[nodiscard]] std::string doubt() const;
  [[nodiscard]] std::string all_names() const;

 private:
  struct column {
    std::string heading;
    column_role role = column_role::other;
    std::int64_t indicator_lead = 0;  // over its other cells, until it is used
    bool is_used = false;
  };

  [[nodiscard]] bool is_named(std::size_t index, std::string_view name) const;
  [[nodiscard]] std::string names_where(bool (*test)(const column&)) const;
  void settle_prefixes(std::span<const tables::table_row> sample);
  void settle_possible_columns();
  void settle_links(std::span<const tables::table_row> sample);

  column_choice choice_;
  std::vector<column> columns_;
  std::vector<std::size_t> chosen_;
  bool is_settled_ = false;
};

}  // namespace troupe::detection
