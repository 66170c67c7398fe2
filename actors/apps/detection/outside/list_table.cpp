#include "actors/apps/detection/outside/list_table.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/written_time.hpp>

#include <algorithm>

namespace troupe::detection {
namespace {

constexpr std::string_view ignored_marks = "marks that are neither yes nor no were ignored";

std::string_view take_part(std::string_view& text, std::string_view separators) {
  const std::string_view part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return trimmed(part);
}

bool is_empty_cell(std::string_view cell) { return cell.empty() || cell == "-"; }

// A spreadsheet may write 443.0.
result<indicator> with_port(indicator entry, std::string_view text) {
  if (is_empty_cell(text)) return entry;
  const auto port =
      parse_number<std::uint16_t>(text.ends_with(".0") ? text.substr(0, text.size() - 2) : text);
  if (!port) return error{errc::bad_input, "its port is no number from 1 to 65535"};
  entry.port = *port;
  return entry;
}

}  // namespace

void list_table::replace_columns(list_columns columns) {
  end_rows();
  columns_ = std::move(columns);
}

void list_table::add_row(tables::table_row row, indicator_list::line_number line) {
  if (columns_.is_settled()) return read_row(row, line);
  sample_.push_back(std::move(row));
  sample_lines_.push_back(line);
  if (sample_.size() == sample_rows) end_sample();
}

void list_table::end_sample() {
  if (columns_.is_settled()) return;
  columns_.settle(sample_);
  for (std::size_t i = 0; i < sample_.size(); ++i) read_row(sample_[i], sample_lines_[i]);
  sample_.clear();
  sample_lines_.clear();
}

void list_table::end_rows() {
  end_sample();
  if (std::string text = columns_.description(); !text.empty())
    list_.describe_columns(std::move(text));
  if (std::string text = columns_.doubt(); !text.empty()) list_.add_doubt(std::move(text));
}

error list_table::finish() {
  end_rows();
  if (const std::string text = left_.describe(ignored_marks); !text.empty())
    list_.add_doubt(concat({text, "; write true or false"}));
  const std::optional<std::string> absent = columns_.missing_choice();
  if (!absent) return {};
  const std::string names = columns_.all_names();
  return {errc::bad_input,
          concat({"it has no column ", tables::quoted_cell(*absent), names.empty() ? "" : ", but ",
                  names, "; LIST=COLUMN chooses a column of one list only"})};
}

std::string_view list_table::use_cell(const tables::table_row& row, column_role role) {
  const std::optional<std::size_t> index = columns_.first_with_role(role);
  if (!index) return {};
  columns_.mark_used(*index);
  return trimmed(row[*index]);
}

// A row is also withdrawn by the date on which that happened.
std::optional<bool> list_table::use_mark(const tables::table_row& row, column_role role,
                                         indicator_list::line_number line) {
  const std::string_view cell = use_cell(row, role);
  if (is_empty_cell(cell)) return std::nullopt;
  if (means_yes(cell)) return true;
  if (means_no(cell)) return false;
  if (tables::is_among(heading_word(cell), "na nan none null")) return std::nullopt;
  if (role == column_role::removal || role == column_role::deleted) {
    // Databases write a day before 1971 for none.
    constexpr std::chrono::sys_days first_day = std::chrono::year(1971) / 1 / 1;
    const std::optional<tables::written_time> time = tables::read_written_time(cell);
    if (time && (time->date(tables::date_order::day_first, 2000) >= first_day ||
                 time->date(tables::date_order::month_first, 2000) >= first_day))
      return true;
  }
  left_.add(ignored_marks, concat({columns_.heading_of(role), "=", cell}), {}, line);
  return std::nullopt;
}

// Beside a column `data`, a column `indicator` may hold the type.
std::string_view list_table::use_type(const tables::table_row& row) {
  const std::vector<std::size_t> values = columns_.with_role(column_role::value);
  const bool is_type = values.size() > 1 && !is_entry(indicator::parse(row[values.front()])) &&
                       !columns_.first_with_role(column_role::type);
  return use_cell(row, is_type ? column_role::value : column_role::type);
}

std::vector<std::size_t> list_table::indicator_columns(const tables::table_row& row) const {
  const auto filled = [&](std::vector<std::size_t> indices) {
    std::erase_if(indices, [&](std::size_t index) { return is_empty_cell(trimmed(row[index])); });
    return indices;
  };
  if (columns_.has_choice()) return filled(columns_.chosen());
  if (const auto first = columns_.first_with_role(column_role::first);
      first && is_one_address(indicator::parse(row[*first])))
    return {*first};
  std::vector<std::size_t> values = columns_.with_role(column_role::value);
  if (values.size() > 1 && is_entry(indicator::parse(row[values.front()]))) return {values.front()};
  if (values.size() > 1 && !filled({values.begin() + 1, values.end()}).empty())
    values.erase(values.begin());
  values = filled(std::move(values));
  // The host beside a URL may serve much else.
  for (const column_role role : {column_role::url, column_role::host})
    if (values.empty()) values = filled(columns_.with_role(role));
  return values;
}

void list_table::read_row(const tables::table_row& row, indicator_list::line_number line) {
  columns_.count_indicators(row);
  const std::vector<std::size_t> indices = indicator_columns(row);
  if (indices.empty())
    return list_.skip("its column of indicators is empty", join(row.cells, ","), line);
  const std::string_view text = trimmed(row[indices.front()]);
  const std::string_view type = use_type(row);
  const bool is_of_misp = !type.empty() && columns_.first_with_role(column_role::to_ids);
  for (const std::size_t index : indices) columns_.mark_used(index);
  if (is_foreign_type(type) || (is_of_misp && !is_network_type(type)))
    return list_.skip("its type is no address, domain or URL", text, line);
  const row_context context{row, line, use_mark(row, column_role::exception, line) == true};
  if (is_withdrawn(context, text)) return;
  for (const std::size_t index : indices) {
    if (index == columns_.first_with_role(column_role::first)) {
      const std::string range = concat({row[index], "-", use_cell(row, column_role::last)});
      add_entry(context, indicator::parse(range), range);
      continue;
    }
    for (std::string_view values = row[index]; !values.empty();)
      add_value(context, take_part(values, "\n"));
  }
}

// As in Zeek, a removal takes back what the same source has said of the value in the lines above.
bool list_table::is_withdrawn(const row_context& context, std::string_view text) {
  if (use_mark(context.row, column_role::to_ids, context.line) == false) {
    list_.skip_on_purpose("its to_ids says that it is not for detection", text, context.line);
    return true;
  }
  const bool is_removal = use_mark(context.row, column_role::removal, context.line) == true;
  if (is_removal || use_mark(context.row, column_role::deleted, context.line) == true) {
    list_.skip_on_purpose("the list has withdrawn it", text, context.line);
    if (!is_removal) return true;
  }
  if (!columns_.first_with_role(column_role::source) ||
      !columns_.first_with_role(column_role::removal))
    return is_removal;
  const std::hash<std::string_view> hash;
  const std::uint64_t key =
      mix(hash(tables::lower_case(text)), hash(use_cell(context.row, column_role::source)));
  if (!is_removal) {
    if (removable_lines_.size() < indicator_list::max_entries)
      removable_lines_.emplace(key, context.line);
    return false;
  }
  const auto [first, last] = removable_lines_.equal_range(key);
  for (auto earlier = first; earlier != last; ++earlier) list_.remove_line(earlier->second);
  removable_lines_.erase(first, last);
  return true;
}

// MISP joins two values by a bar, as in 192.0.2.1|443 and bad.example|192.0.2.1. The path of a URL may have one.
void list_table::add_value(const row_context& context, std::string_view text) {
  if (is_empty_cell(text)) return;
  std::string_view rest = text;
  const std::string_view value = text.find('|') < text.find('/') ? take_part(rest, "|") : text;
  if (value.size() == text.size()) rest = {};
  const result<indicator> entry = indicator::parse(value);
  if (!is_one_address(entry)) {
    add_entry(context, entry, value);
  } else if (!rest.empty() && std::ranges::all_of(rest, tables::is_digit)) {
    add_entry(context, with_port(*entry, rest), text);
  } else {
    add_address(context, *entry, value);
  }
  while (!rest.empty()) {
    const std::string_view part = take_part(rest, "|");
    if (const result<indicator> next = indicator::parse(part); is_entry(next))
      add_entry(context, next, part);
  }
}

void list_table::add_address(const row_context& context, const indicator& host,
                             std::string_view text) {
  if (const std::string_view prefix = use_cell(context.row, column_role::prefix);
      !is_empty_cell(prefix)) {
    const result<indicator> range = network_of(host.first, prefix);
    if (!is_one_address(range)) return add_entry(context, range, concat({text, " ", prefix}));
  }
  std::string_view ports = use_cell(context.row, column_role::port);
  if (tables::is_among(heading_word(ports), "any all na nan none null")) ports = {};
  do {
    add_entry(context, with_port(host, take_part(ports, ",;|\n")), text);
  } while (!ports.empty());
}

// A table allows a name as Zeek does, without those below it, unless it is written as *.good.example.
void list_table::add_entry(const row_context& context, result<indicator> entry,
                           std::string_view text) {
  if (!context.is_exception) return list_.add(entry, text, context.line);
  if (entry && !text.starts_with("*.")) entry->scope = name_scope::name_only;
  list_.add_exception(entry, text, context.line);
}

}  // namespace troupe::detection
