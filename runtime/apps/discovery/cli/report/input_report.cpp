#include "runtime/apps/discovery/cli/report/input_report.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {

group_summary_row summary_of(const wire::group_result& group) {
  group_summary_row row;
  row.input = group.input;
  if (!group.outcome) {
    const auto code = group.outcome.error().code;
    row.state = code == errc::cancelled           ? "not looked at"
                : code == errc::deadline_exceeded ? "too late"
                                                  : "no result";
    return row;
  }
  const auto& result = *group.outcome;
  if (result == nullptr) {
    row.state = "no payload";
    return row;
  }
  row.has_result = true;
  const auto& found = result->found;
  if (found.protocol && found.protocol->overall.label) {
    row.protocol = clean_text(*found.protocol->overall.label);
    row.protocol_confidence = found.protocol->overall.confidence;
  }
  if (found.grammar) row.types = found.grammar->types.size();
  row.state = time_span(result->elapsed) + (result->partial ? ", partial" : "");
  if (group.input->messages.empty())
    row.state = group.input->opening_bytes.empty() ? "no payload" : "all cut";
  return row;
}

std::string input_header(const std::string& path, const ingest_report& input,
                         const std::vector<traffic_group_ptr>& groups, const style& style) {
  auto header = paint(style, ink::strong, clean_text(path == "-" ? "standard input" : path));
  if (input.bytes > 0) header += concat({"  ", byte_count(input.bytes)});
  if (!groups.empty())
    header += concat({input.bytes > 0 ? ", " : "  ", counted(groups.size(), "group")});
  header += concat({"\nread as: ", clean_text(input.read_as), "\n"});
  for (const auto& note : input.notes)
    header += concat({note.starts_with("warning: ") ? "" : "note: ", clean_text(note), "\n"});
  return header;
}

std::string group_summary(const std::vector<group_summary_row>& rows, const style& style) {
  if (rows.empty() ||
      (rows.size() == 1 && rows.front().has_result && !rows.front().input->messages.empty()))
    return {};
  // The path of an inner group must stay whole, so the last columns make room for it.
  constexpr std::size_t other_columns_width = 64;
  const bool is_narrow =
      std::ranges::any_of(rows,
                          [&](const group_summary_row& row) {
                            return !row.input->layers.path.empty() &&
                                   columns_of(row.input->name) + other_columns_width > style.width;
                          }) &&
      std::ranges::all_of(rows, &group_summary_row::has_result);
  std::vector<column> columns{{"group", false, false},   {"flows", true, false},
                              {"messages", true, false}, {"bytes", true, false},
                              {"protocol", false, true}, {"sure", true, false},
                              {"types", true, false},    {"took", false, true}};
  if (is_narrow) columns.resize(5);
  table groups(std::move(columns));
  for (const auto& row : rows) {
    cell protocol{row.has_result ? "unknown" : "", ink::dim};
    cell protocol_sure;
    if (!row.protocol.empty()) {
      protocol = {row.protocol, ink::strong};
      protocol_sure = {percent(row.protocol_confidence), score_ink(row.protocol_confidence)};
    }
    cell types;
    if (row.types > 0) types.text = std::to_string(row.types);
    groups.add({{clean_text(row.input->name), ink::strong},
                {std::to_string(row.input->flows.size())},
                {std::to_string(row.input->messages.size())},
                {byte_count(row.input->bytes.size())},
                protocol,
                protocol_sure,
                types,
                {row.state, row.has_result ? ink::plain : ink::doubtful}});
  }
  return heading("Groups of this input", "", style) + groups.text(style, 2);
}

std::string incomplete_line(const error& error, const style& style) {
  std::string out = "\n";
  for (const auto& part : wrapped("incomplete: " + clean_text(error.text), style.width)) {
    out += paint(style, ink::bad, part) + '\n';
  }
  return out;
}

}  // namespace troupe::cli
