#include "actors/apps/discovery/ingest/logs/column_layout.hpp"

#include <troupe/support/text.hpp>

#include <set>

#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>
#include "actors/apps/discovery/ingest/logs/data_columns.hpp"
#include "actors/apps/discovery/ingest/logs/data_edges.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

bool is_stamp(const line_cell& cell) { return cell.type == line_cell::kind::stamp; }

bool is_bare(const line_cell& cell) {
  return cell.type == line_cell::kind::number && cell.whole_number(16) &&
         cell.gap.find_last_of("[(") + 1 <= cell.gap.find_last_of("])") + 1;
}

bool has_label(const column_facts& column, const RE2& names) {
  return RE2::PartialMatch(column.label(), names);
}

// Gives each column before the bytes its role, the best evidence first.
class role_finder {
 public:
  role_finder(const data_columns& data, const data_edges& edges) : data_(data), edges_(edges) {
    for (std::size_t index = 0; index < data.first; ++index) columns_.push_back(data.column(index));
    layout_.roles.assign(data.first, column_role::number);
    layout_.roles.push_back(column_role::data);
    layout_.roles.insert(layout_.roles.end(), edges.trailing.begin(), edges.trailing.end());
    layout_.form = data.form;
    layout_.has_prefix =
        data.mostly([](const number_row& row) { return has_prefix(row.cells[0]); });
    find_length();
    find_time();
    find_id();
    layout_.has_columns = !edges.trailing.empty() || has(column_role::length) || has_id_ ||
                          (has(column_role::time) && !has_stamp_);
    check_other_columns();
    check_edges();
  }

  [[nodiscard]] const column_layout& layout() const { return layout_; }
  [[nodiscard]] bool has(column_role role) const {
    return std::ranges::find(layout_.roles, role) != layout_.roles.end();
  }

 private:
  [[nodiscard]] bool is_free(std::size_t index) const {
    return layout_.roles[index] == column_role::number;
  }

  void doubt(const column_facts& column, std::string_view reason) {
    layout_.doubts.push_back(
        {data_.rows[0]->line, concat({tables::quoted_cell(column.cells()[0].text), " ", reason})});
  }

  [[nodiscard]] std::string option_with(std::size_t index, column_role role) const {
    std::vector<column_role> roles = layout_.roles;
    roles[index] = role;
    return columns_option(roles);
  }

  void find_length() {
    for (std::size_t index = data_.first; index-- > 0 && !has(column_role::length);) {
      const column_facts& column = columns_[index];
      const bool may_be_length =
          column.label().empty() || names_length(column) || column.distinct() > 1;
      if (may_be_length && data_.is_length(column, data_.first))
        layout_.roles[index] = column_role::length;
    }
  }

  void find_time() {
    static const RE2 names("^t$|^ts$|time|millis|micros|tick|zeit|^[mu]s$", RE2::Latin1);
    const auto stamp = std::ranges::find_if(
        columns_, [](const column_facts& column) { return column.mostly(is_stamp); });
    has_stamp_ = stamp != columns_.end();
    std::optional<std::size_t> best;
    if (has_stamp_) best = static_cast<std::size_t>(stamp - columns_.begin());
    const auto last_value = [&](std::size_t index) {
      return columns_[index].cells().back().decimal();
    };
    for (std::size_t index = 0; index < columns_.size() && !has_stamp_; ++index) {
      const column_facts& column = columns_[index];
      const bool is_time =
          has_label(column, names) || (column.label().empty() && !column.is_counter());
      if (is_free(index) && is_time && column.rises() &&
          (!best || last_value(index) > last_value(*best)))
        best = index;
    }
    if (!best) return;
    std::ranges::replace(layout_.roles, column_role::time, column_role::number);
    layout_.roles[*best] = column_role::time;
    layout_.time_unit = time_unit_in(columns_[*best].label());
    if (has_stamp_) check_stamps(*best);
  }

  void check_stamps(std::size_t index) {
    std::array<std::size_t, 2> falls_and_rises{};
    for (std::size_t i = 1; i < data_.rows.size(); ++i)
      if (data_.rows[i]->seconds != data_.rows[i - 1]->seconds)
        ++falls_and_rises[static_cast<std::size_t>(data_.rows[i]->seconds >
                                                   data_.rows[i - 1]->seconds)];
    if (std::ranges::min(falls_and_rises) * 4 < std::max<std::size_t>(data_.rows.size(), 12))
      return;
    doubt(columns_[index], concat({"was taken for a time, but does not rise; if it is none, give ",
                                   option_with(index, column_role::number)}));
  }

  // Returns 0 if the column is no CAN identifier, and otherwise more for better evidence.
  [[nodiscard]] int id_evidence(std::size_t index) const {
    const column_facts& column = columns_[index];
    const auto notation = find_id_notation(column.cells(), column.label());
    if (!is_free(index) || !notation || !has_can_sizes(data_)) return 0;
    if (names_id(column)) return 3;
    const auto is_long = [](const line_cell& cell) { return cell.digits().size() >= 3; };
    const bool is_wide = std::ranges::any_of(column.cells(), is_long);
    if (!is_wide || column.is_counter() || column.rises()) return 0;
    return unnamed_id_evidence(index, notation->is_certain && notation->base == 16);
  }

  [[nodiscard]] int unnamed_id_evidence(std::size_t index, bool is_hex) const {
    const column_facts& column = columns_[index];
    const bool repeats = column.distinct() > 1 && column.distinct() * 5 <= data_.rows.size() * 4;
    if (has(column_role::length) && column.label().empty())
      return is_hex ? 2
                    : static_cast<int>(repeats || layout_.roles[index + 1] == column_role::length);
    const auto is_handle = [](const line_cell& cell) { return cell.digits().size() == 4; };
    if (has(column_role::length))
      return static_cast<int>(is_hex && repeats && !column.mostly(is_handle));
    const bool is_only_id =
        column.distinct() == 1 && !column.mostly(is_handle) && is_bare(column.cells()[0]);
    return static_cast<int>(is_hex && (repeats || is_only_id) && column.label().empty() &&
                            is_near(index) && !is_caption(index));
  }

  // People write a setting such as "23:" or "23C:" before the bytes that it gives.
  [[nodiscard]] bool is_caption(std::size_t index) const {
    static const RE2 setting(R"([1-9]\d?[CF]?|\d)", RE2::Latin1);
    const auto is_setting = [](const line_cell& cell) {
      return RE2::FullMatch(re2_text(cell.text), setting);
    };
    return std::ranges::all_of(columns_[index].cells(), is_setting) &&
           (data_.rows[0]->cells[index + 1].gap.starts_with(':') ||
            !columns_[index].cells()[0].is_plain());
  }

  void find_id() {
    std::size_t best = 0;
    int best_evidence = 0;
    for (std::size_t index = 0; index < columns_.size(); ++index) {
      if (const int evidence = id_evidence(index); evidence >= std::max(best_evidence, 1))
        std::tie(best, best_evidence) = std::pair(index, evidence);
    }
    if (best_evidence == 0) return;
    has_id_ = layout_.is_can = true;
    const column_facts& column = columns_[best];
    layout_.has_wide_ids =
        column.mostly([](const line_cell& cell) { return cell.text.size() >= 3; });
    const id_notation notation =
        find_id_notation(column.cells(), column.label()).value_or(id_notation());
    const bool is_decimal =
        notation.is_certain ? notation.base == 10 : data_.form == cell_form::decimal;
    layout_.roles[best] = is_decimal ? column_role::decimal_id : column_role::id;
    static const RE2 bus_names("^(?:ch|chn|chan|channel|bus)$", RE2::Latin1);
    for (std::size_t index = 0; index < columns_.size(); ++index)
      if (is_free(index) && has_label(columns_[index], bus_names))
        layout_.roles[index] = column_role::bus;
    if (notation.is_certain) return;
    doubt(column,
          concat({"may be an identifier in hex or in decimal, since none has a letter; give  ",
                  option_with(best, column_role::id), " or ",
                  option_with(best, column_role::decimal_id)}));
  }

  // Whether no word but a direction or a label of the bytes stands between a column and the bytes.
  [[nodiscard]] bool is_near(std::size_t index) const {
    static const RE2 names("^$|data|bytes|payload|hex", RE2::Latin1);
    for (++index; index < columns_.size(); ++index)
      if (is_free(index) && !columns_[index].label().empty()) return false;
    return has_label(data_.column(data_.first), names);
  }

  void check_other_columns() {
    bool is_unsure = false;
    for (std::size_t index = 0; index < columns_.size(); ++index) {
      const column_facts& column = columns_[index];
      if (!is_free(index)) continue;
      layout_.has_columns |= index >= data_.block;
      if (column.is_counter() || column.rises()) continue;
      is_unsure |= check_unexplained(index);
    }
    if (is_unsure && !has_id_) layout_.has_columns = false;
  }

  // Returns whether the column may as well be the beginning of the bytes.
  bool check_unexplained(std::size_t index) {
    const column_facts& column = columns_[index];
    bool is_unsure = false;
    const bool adjoins =
        index + 1 == data_.first && index >= data_.block && !has(column_role::length);
    if (adjoins && may_be_bytes(column, data_)) {
      is_unsure = column.distinct() == 1 || !column.mostly(&line_cell::is_plain);
      if (!is_mark(column)) doubt_edge(column, index, false);
    } else if (is_left_over(column) && is_near(index) && !is_caption(index)) {
      doubt(column,
            concat({"is left over; give ", columns_option(layout_.roles), " to ignore it, or ",
                    option_with(index, column_role::id), " if it tells senders apart"}));
    }
    return is_unsure;
  }

  // A constant such as 55AA before single bytes belongs to them.
  [[nodiscard]] bool is_mark(const column_facts& column) const {
    const line_cell& cell = column.cells()[0];
    return data_.form == cell_form::padded && column.distinct() == 1 && !cell.decimal() &&
           cell.digits() == cell.text && !find_id_notation(column.cells(), "");
  }

  // Readings with a sign or a fraction, numbers in brackets and the flags of CAN are no identifiers.
  [[nodiscard]] bool is_left_over(const column_facts& column) const {
    const auto is_flag = [](const line_cell& cell) { return cell.text.size() == 1; };
    return column.distinct() > 1 && column.label().empty() && column.mostly(is_bare) &&
           !(has_id_ && column.mostly(is_flag));
  }

  void doubt_edge(const column_facts& column, std::size_t index, bool is_taken_for_byte) {
    std::vector<column_role> other = layout_.roles;
    const auto position = other.begin() + static_cast<std::ptrdiff_t>(index);
    if (is_taken_for_byte) {
      other.insert(position, column_role::number);
    } else {
      other.erase(position);
    }
    doubt(column, concat({"may be data or a column of its own; give ",
                          columns_option(is_taken_for_byte ? layout_.roles : other), " or ",
                          columns_option(is_taken_for_byte ? other : layout_.roles)}));
    layout_.doubts.back().concerns_bytes = true;
  }

  // In "48 9c311d591b5e", 48 may be a byte. It is sure to count bits if it has a name, or follows several sizes.
  void check_count_of_bits() {
    const auto index = static_cast<std::size_t>(
        std::ranges::find(layout_.roles, column_role::length) - layout_.roles.begin());
    const bool is_last = index == data_.first + 1;
    if (!is_last && (index + 1 != data_.first || index < data_.block)) return;
    data_columns with_length = data_;
    if (is_last) --with_length.trailing;
    const column_facts column = is_last ? with_length.last_column() : columns_[index];
    std::multiset<std::size_t> sizes;
    for (std::size_t i = 0; i < data_.rows.size(); ++i) {
      const cell_run run = read_run(data_.cells_from(*data_.rows[i], data_.first), data_.form);
      if (counts_bits(column.cells()[i], run)) sizes.insert(run.bytes.size());
    }
    if (sizes.size() * 2 > data_.rows.size() && *sizes.begin() == *sizes.rbegin() &&
        !names_length(column) && !column.label().starts_with("bit") && may_be_bytes(column, data_))
      doubt_edge(column, index, false);
  }

  void check_edges() {
    if (has(column_role::length)) return check_count_of_bits();
    if (edges_.doubts_first) doubt_edge(data_.column(data_.first), data_.first, true);
    if (edges_.doubts_last) doubt_edge(data_.last_column(), data_.first + 1, true);
    if (edges_.left_over) doubt_edge(*edges_.left_over, data_.first + 1, false);
    if (const auto line = line_with_doubtful_remark(data_))
      layout_.doubts.push_back({*line,
                                "its last number may be data or belong to the remark; put # before "
                                "the remark, or give --columns"});
  }

  const data_columns& data_;
  const data_edges& edges_;
  std::vector<column_facts> columns_;
  column_layout layout_;
  bool has_stamp_ = false;
  bool has_id_ = false;
};

// Returns the cells of a first line that names the columns, and sets its separator.
std::vector<std::string> headings_of(sample_lines sample, char& separator) {
  static const RE2 has_values(R"((?:^|\W)\d|[[:xdigit:]]{6})", RE2::Latin1);
  for (const std::string& line : sample.first(std::min<std::size_t>(sample.size(), 16))) {
    if (RE2::PartialMatch(line, has_values)) continue;
    for (const char candidate : {'\t', ';', '|', ','}) {
      if (std::ranges::count(line, candidate) < 2) continue;
      std::string_view text = line;
      separator = candidate;
      return tables::take_row(text, separator).cells;
    }
  }
  return {};
}

std::vector<number_row> number_rows(sample_lines sample, char separator) {
  constexpr std::size_t max_rows = 512;
  std::vector<number_row> rows;
  time_reader times;
  for (std::size_t i = 0; i < sample.size() && rows.size() < max_rows; ++i) {
    if (is_blank_or_comment(sample[i])) continue;
    cell_row row = split_cells(without_comment(sample[i]), times, separator);
    std::erase_if(row.cells,
                  [](const line_cell& cell) { return cell.type == line_cell::kind::word; });
    if (!row.cells.empty()) rows.push_back({std::move(row.cells), sample[i], i + 1, row.seconds});
  }
  return rows;
}

}  // namespace

std::optional<column_layout> find_columns(sample_lines sample, const parser_options& options) {
  constexpr std::size_t max_columns_before_block = 24;
  char separator = 0;
  const std::vector<std::string> headings = headings_of(sample, separator);
  const std::vector<number_row> rows = number_rows(sample, separator);
  std::optional<column_layout> best;
  std::size_t best_score = 0;
  for (std::size_t block = 0; block < max_columns_before_block; ++block) {
    std::optional<data_columns> data = find_data(rows, block, options);
    if (!data) continue;
    data->headings = headings;
    const data_edges edges = trim_edges(*data);
    const column_facts last = data->last_column();
    // A long decimal number reads as hex, too.
    if (data->form == cell_form::compact && last.rises() && last.mostly(&line_cell::is_plain))
      continue;
    const role_finder finder(*data, edges);
    const std::size_t score = data->distinct_bytes() * (finder.has(column_role::length) ? 4 : 1);
    if (score < best_score) continue;
    best_score = score;
    best = finder.layout();
    best->separator = separator;
  }
  return best;
}

std::string columns_option(std::span<const column_role> roles) {
  return concat({"--columns ", join(roles, ",", name_of)});
}

}  // namespace troupe::logs
