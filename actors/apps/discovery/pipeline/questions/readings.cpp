#include "actors/apps/discovery/pipeline/questions/readings.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/series.hpp>
#include <troupe/tables/table.hpp>
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

namespace troupe::questions {

namespace {

constexpr std::size_t max_quantities = 256;

// A name has only ASCII, which leaves nothing of a heading that is mostly in another script.
readings readings_of(tables::series column, parser::unique_names& names) {
  const std::string heading = composed(column.heading);
  const auto foreign_bytes = std::ranges::count_if(heading, [](char c) { return (c & 0x80) != 0; });
  const bool is_foreign = 2 * foreign_bytes > std::ssize(heading) + 1;
  const std::string name = names.take(heading.empty() ? "value"
                                      : is_foreign    ? "column_" + std::to_string(column.column)
                                                      : heading);
  return {.name = name,
          .seconds = std::move(column.seconds),
          .values = std::move(column.values),
          .resolution = std::max(column.resolution, 1e-9),
          .title = foreign_bytes > 0 ? concat({clean_text(heading), " (", name, ")"}) : name};
}

/// Beside a column of times, `line` is a quantity like any other.
bool has_line_heading(std::string_view table) {
  const auto text = tables::decode_text(table);
  if (!text) return false;  // `read_series` reports this.
  const std::vector<std::string> headings = tables::find_layout(*text).headings;
  return !headings.empty() && equal_ignoring_case(headings.front(), "line") &&
         std::ranges::none_of(headings, tables::names_time);
}

}  // namespace

readings thinned(readings measured) {
  constexpr std::size_t max_readings = 64;
  for (auto* column : {&measured.seconds, &measured.values, &measured.lines}) {
    if (column->size() <= max_readings) continue;
    for (std::size_t i = 0; i < max_readings; ++i)
      (*column)[i] = (*column)[i * column->size() / max_readings];
    column->resize(max_readings);
  }
  return measured;
}

tables::time_context context_of_capture(tables::period capture,
                                        const tables::notation_options& options) {
  // A log without dates has no time zone either.
  return {.options = options, .expected = capture, .is_local = capture.start >= 86'400};
}

result<readings_table> parse_readings(std::string_view table, const tables::time_context& context) {
  const bool may_have_lines = has_line_heading(table);
  tables::time_context notation = context;
  if (may_have_lines)
    notation.options.unit = tables::time_unit::seconds;  // Numbers stay as they are.
  auto read = tables::read_series(table, notation);
  if (!read) return read.error();
  if (read->columns.empty())
    return error{errc::bad_input,
                 concat({"there are no readings; a line looks like 12:03:10,23.5",
                         read->warnings.empty() ? "" : "\n", join(read->warnings, "\n")})};
  if (read->columns.size() > max_quantities)
    return error{errc::too_large,
                 concat({"more than ", std::to_string(max_quantities),
                         " columns have numbers, the limit of quantities; leave some out"})};
  readings_table all{.warnings = std::move(read->warnings)};
  parser::unique_names names;
  const bool has_lines = may_have_lines && read->columns.front().column != 1;
  for (tables::series& column : read->columns) {
    readings& measured = all.quantities.emplace_back(readings_of(std::move(column), names));
    if (has_lines) std::swap(measured.lines, measured.seconds);
  }
  return all;
}

result<readings_table> parse_reading(const std::string& name, const std::string& value,
                                     const std::string& time, const tables::time_context& context) {
  readings_table single;
  const tables::number_notation notation = tables::find_number_notation(
      {&value, 1}, context.options.mark, value.find(',') == std::string::npos ? ',' : ';');
  const auto number = tables::read_number(value, notation.mark);
  if (!number)
    return error{errc::bad_config, "expected --values FILE, or --value with a number such as 23.5"};
  if (notation.doubt) single.warnings.push_back(notation.doubt->text);
  tables::series column{.heading = name,
                        .column = 1,
                        .values = {number->value},
                        .resolution = std::min(number->resolution, 1.0)};
  if (!time.empty()) {
    tables::time_reader times({&time, 1}, "", context);
    const auto seconds = times.read(time);
    if (!seconds)
      return error{
          errc::bad_config,
          concat({"--at ", time,
                  ": expected a time such as 12:03, 2024-01-15 12:03:10 or 95.5 (seconds)"})};
    if (times.doubt()) single.warnings.push_back(times.doubt()->text);
    column.seconds = {*seconds};
  }
  parser::unique_names names;
  single.quantities.push_back(readings_of(std::move(column), names));
  return single;
}

}  // namespace troupe::questions
