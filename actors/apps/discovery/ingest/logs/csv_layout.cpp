#include "actors/apps/discovery/ingest/logs/csv_layout.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/column_facts.hpp"
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/hex_doubts.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr const char* byte_column_names = R"((?:d|b|db|data|byte)[ _]?\[?\d+\]?)";
constexpr const char* data_names =
    R"(mosi|tx|request|.*hex.*|.*payload|(?:\w+\.\w*|.*capture |raw.?)?data(?: ?[(\[].*| ?bytes)?)";
constexpr const char* other_data_names =
    "value|bytes|raw|message|frame|packet|bits|base64|daten|donn..?es|datos|dati|数据|データ|"
    "Данные|данные";

std::vector<std::size_t> columns_named(sample_lines headings, std::string_view pattern) {
  const RE2 name(concat({"(?i)", pattern}), RE2::Latin1);
  std::vector<std::size_t> columns;
  for (std::size_t column = 0; column < headings.size(); ++column)
    if (RE2::FullMatch(headings[column], name)) columns.push_back(column);
  return columns;
}

std::vector<std::size_t> data_columns_of(sample_lines headings) {
  static const RE2 names_id(R"((?i)\bid\b)", RE2::Latin1);
  if (headings.empty()) return {};
  std::vector<std::size_t> columns = columns_named(headings, byte_column_names);
  if (!columns.empty()) return columns;
  for (const char* names : {data_names, other_data_names}) {
    columns = columns_named(headings, names);
    std::erase_if(
        columns, [&](std::size_t column) { return RE2::PartialMatch(headings[column], names_id); });
    if (!columns.empty()) return {columns.front()};
  }
  return columns;
}

// The first line is the heading of most tables, even where its cells look like values.
tables::table_layout table_of(sample_lines sample) {
  static const RE2 has_values(R"((?:^|\W)\d|[[:xdigit:]]{6})", RE2::Latin1);
  const auto may_be_heading = [](const std::string& line) {
    return line.find_first_of(",;\t|") != line.npos && !RE2::PartialMatch(line, has_values);
  };
  const sample_lines top = sample.first(std::min<std::size_t>(sample.size(), 200));
  const auto first = std::ranges::find_if(top, may_be_heading);
  if (first == top.end()) return {};
  std::string text;
  for (const std::string& line : top) text += concat({line, "\n"});
  tables::table_layout table = tables::find_layout(text);
  if (table.separator != ' ' && !data_columns_of(table.headings).empty()) return table;
  table.separator = std::ranges::max(std::string_view(",;\t|"), {},
                                     [&](char c) { return std::ranges::count(*first, c); });
  return {table.separator,
          csv_row(*first, table.separator).cells,
          {},
          static_cast<std::size_t>(first - top.begin()) + 2};
}

void name_columns(csv_layout& layout) {
  const std::vector<std::string>& headings = layout.table.headings;
  const auto named = [&](std::string_view pattern) {
    const std::vector<std::size_t> columns = columns_named(headings, pattern);
    return columns.empty() ? csv_layout::none : columns.front();
  };
  layout.response_data = named("miso|rx|response");
  layout.time = named(R"(t|ts|seconds|(?:start_|frame\.|date.?)?time.*)");
  for (std::size_t column = headings.size(), found = layout.time;
       found == csv_layout::none && column-- > 0;)
    if (tables::names_time(headings[column])) layout.time = found = column;
  layout.sender =
      named(R"(dir(?:ection)?|richtung|方向|read/write|r/w|t/r|[rt]x/[rt]x|.*\.srcport)");
  if (layout.sender == csv_layout::none)
    layout.sender = named(R"(source|src|ip\.src|usb\.src|from|sender|channel|name|type)");
  layout.flow = named(R"(flow|connection|session|.*\.stream)");
  layout.transfer = named("packet id");
  layout.event = named("type");
  layout.i2c_read = named("read");
  layout.address = named("address");
  layout.can_length = named(R"(dlc|len(?:gth)?|data.?length)");
  layout.can_id =
      named(R"((?:(?:can|cob|arbitration|frame|msg|message).?)?id(?:entifier)?(?: ?[(\[].*)?)");
  layout.is_extended = named("extended|ide");
}

// --columns names the cells of a row in their order.
void apply_roles(std::span<const column_role> roles, csv_layout& layout) {
  const std::size_t data_size = layout.data.size();
  layout = {.table = std::move(layout.table)};
  for (std::size_t column = 0; const column_role role : roles) {
    switch (role) {
      case column_role::time: layout.time = column; break;
      case column_role::decimal_id: layout.id_base = 10; [[fallthrough]];
      case column_role::id: layout.can_id = column; break;
      case column_role::bus: layout.flow = column; break;
      case column_role::length: layout.can_length = column; break;
      case column_role::direction: layout.sender = column; break;
      case column_role::data:
        while (layout.data.size() + 1 < data_size) layout.data.push_back(column++);
        layout.data.push_back(column);
        break;
      case column_role::number:
      case column_role::remark: break;
    }
    ++column;
  }
}

std::vector<csv_notation> possible_notations(sample_lines cells, const parser_options& options) {
  using enum csv_notation::kind;
  static const RE2 spelled_character(R"('\d{1,3}'|' '|COMMA)", RE2::Latin1);
  const auto is_spelled = [](const std::string& cell) {
    return RE2::FullMatch(cell, spelled_character);
  };
  const auto is_bits = [](const std::string& cell) {
    return find_bits(cell).size() == cell.size();
  };
  if (options.encoding ? options.encoding == encoding::bits
                       : std::ranges::all_of(cells, is_bits) && look_like_bits(cells))
    return {{bits}};
  if (options.encoding ? options.encoding == encoding::base64 : look_like_base64(cells))
    return {{base64}};
  std::vector<csv_notation> notations;
  if (!options.encoding && std::ranges::any_of(cells, is_spelled))
    notations.push_back({characters});
  for (int index = 0; index <= static_cast<int>(notation::unpadded); ++index) {
    const auto form = static_cast<notation>(index);
    if (options.allows(form == notation::decimal ? encoding::decimal : encoding::hex))
      notations.push_back({numbers, form});
  }
  if (!options.encoding) notations.push_back({characters});
  return notations;
}

// Sets the notation, and returns the messages of the sample.
std::vector<byte_string> learn_notation(csv_layout& layout, sample_lines cells,
                                        const parser_options& options) {
  layout.bytes = best_notation(cells, options);
  std::vector<byte_string> messages;
  for (const std::string& cell : cells)
    if (byte_string bytes = layout.bytes.parse(cell); !bytes.empty())
      messages.push_back(std::move(bytes));
  return messages;
}

bool looks_like_can(const column_facts& column, std::span<const byte_string> messages) {
  const auto is_wide = [](const line_cell& cell) { return cell.digits().size() >= 3; };
  const auto fits = [](const byte_string& message) { return is_can_size(message.size()); };
  return (column.label().starts_with("can") || std::ranges::any_of(column.cells(), is_wide)) &&
         !column.is_counter() && !column.rises() && std::ranges::all_of(messages, fits);
}

byte_string parse_character(std::string_view cell) {
  static const RE2 code(R"('(\d{1,3})')", RE2::Latin1);
  if (int value = 0; RE2::FullMatch(re2_text(cell), code, &value) && value < 256)
    return {static_cast<std::uint8_t>(value)};
  const byte_string bytes = unescape(cell == "COMMA" ? "," : cell == "' '" ? " " : cell);
  return bytes.size() == 1 ? bytes : byte_string();
}

// Returns false if the bytes themselves are separated like cells.
bool read_rows(sample_lines lines, csv_layout& layout, std::vector<std::string>& cells) {
  for (const std::string& line : lines) {
    tables::table_row row = csv_row(line, layout.table.separator);
    if (row.cells == layout.table.headings) continue;
    if (!row[layout.table.headings.size()].empty() && !row.is_blank()) return false;
    if (std::string cell = layout.data_of(row); !cell.empty()) cells.push_back(std::move(cell));
    layout.rows.push_back(std::move(row));
  }
  return true;
}

// A column "id" may also number the rows or the devices.
void check_can_id(csv_layout& layout, std::span<const byte_string> messages) {
  const std::vector<std::string> texts = layout.cells_of(layout.can_id);
  std::vector<line_cell> cells;
  for (const std::string& text : texts)
    if (!text.empty()) cells.push_back({line_cell::kind::number, text});
  const bool names_can = layout.is_extended != csv_layout::none ||
                         equal_ignoring_case(layout.heading(layout.can_length), "dlc");
  const std::size_t id_column =
      std::exchange(layout.can_id, names_can ? layout.can_id : csv_layout::none);
  if (cells.empty()) return;
  const column_facts column(cells, layout.heading(id_column));
  const auto id = find_id_notation(cells, column.label());
  if (!id || (!names_can && !looks_like_can(column, messages))) return;
  layout.can_id = id_column;
  const bool is_decimal =
      layout.bytes.form == notation::decimal && layout.bytes.type == csv_notation::kind::numbers;
  layout.id_base = id->is_certain || !is_decimal ? id->base : 10;
  if (!id->is_certain && (!names_can || column.distinct() >= 6))
    layout.doubts.push_back(
        {0,
         "the identifiers may be hex or decimal, since none has a letter; name each "
         "column with --columns, and this one id or decimal-id"});
}

// Logic 1 can show the address with its lowest bit, which is 1 for a read.
bool has_read_bit(const csv_layout& layout) {
  bool has_read = false;
  for (const tables::table_row& row : layout.rows) {
    const byte_string address = layout.bytes.parse(row[layout.address]);
    const bool is_read = equal_ignoring_case(row[layout.sender], "read");
    if (address.size() == 1 && (address[0] % 2 == 1) != is_read) return false;
    has_read = has_read || is_read;
  }
  return has_read;
}

}  // namespace

tables::table_row csv_row(std::string_view line, char separator) {
  std::string_view text = line;
  tables::table_row row = tables::take_row(text, separator);
  // Logic 1 writes the character " without any quotes around it.
  const std::size_t quote = line.find(",\",");
  if (!row.has_open_quote || quote == line.npos) return row;
  const std::string mended = concat({line.substr(0, quote), R"(,"""")", line.substr(quote + 2)});
  text = mended;
  return tables::take_row(text, separator);
}

byte_string csv_notation::parse(std::string_view cell) const {
  static const RE2 punctuation(R"(\W*)", RE2::Latin1);
  if (type == kind::base64) return decode_base64(cell);
  if (type == kind::bits)
    return cell.find_first_not_of("01b _-,|") == cell.npos ? pack_bits(cell) : byte_string();
  if (type == kind::characters) return parse_character(cell);
  if (const auto start = cell.rfind("(0x"); start != cell.npos)
    cell.remove_prefix(start);  // Saleae's "U (0x55)"
  auto run = main_run(cell, form);
  if (!run || !RE2::FullMatch(concat({run->before, run->after}), punctuation)) return {};
  return std::move(run->bytes);
}

csv_notation best_notation(sample_lines cells, const parser_options& options) {
  const std::vector<csv_notation> candidates = possible_notations(cells, options);
  csv_notation best = candidates.empty() ? csv_notation() : candidates.front();
  std::ptrdiff_t best_count = 0;
  for (const csv_notation& candidate : candidates) {
    const auto count = std::ranges::count_if(
        cells, [&](const std::string& cell) { return !candidate.parse(cell).empty(); });
    if (count <= best_count) continue;
    best = candidate;
    best_count = count;
    if (count == std::ssize(cells)) break;
  }
  return best;
}

std::string csv_layout::heading(std::size_t column) const {
  return column < table.headings.size() ? table.headings[column] : "";
}

bool csv_layout::is_used(std::size_t column) const {
  const std::array roles{response_data,
                         time,
                         sender,
                         flow,
                         transfer,
                         event,
                         i2c_read,
                         address,
                         can_id,
                         is_extended,
                         can_id == none ? none : can_length};
  return std::ranges::count(data, column) + std::ranges::count(roles, column) > 0;
}

std::string csv_layout::data_of(const tables::table_row& row) const {
  const std::string text = join(data, " ", [&](std::size_t column) { return row[column]; });
  return data.size() > 1 ? std::string(trimmed(text)) : text;
}

std::vector<std::string> csv_layout::cells_of(std::size_t column) const {
  std::vector<std::string> cells;
  for (const tables::table_row& row : rows)
    if (!data_of(row).empty()) cells.push_back(row[column]);
  return cells;
}

std::optional<csv_layout> find_csv_layout(sample_lines sample, const parser_options& options) {
  csv_layout layout{.table = table_of(sample)};
  layout.data = data_columns_of(layout.table.headings);
  if (layout.data.empty() || layout.table.first_line > sample.size()) return std::nullopt;
  name_columns(layout);
  if (!options.columns.empty()) apply_roles(options.columns, layout);
  std::vector<std::string> cells;
  if (!read_rows(first_lines(sample.subspan(layout.table.first_line - 1)), layout, cells))
    return std::nullopt;
  const std::vector<byte_string> messages = learn_notation(layout, cells, options);
  if (messages.size() * 2 <= cells.size()) return std::nullopt;
  if (options.columns.empty()) check_can_id(layout, messages);
  layout.has_single_bytes =
      layout.can_id == csv_layout::none &&
      std::ranges::all_of(messages, [](const auto& bytes) { return bytes.size() == 1; });
  if (!layout.has_single_bytes) layout.address = csv_layout::none;
  layout.address_has_read_bit = has_read_bit(layout);
  log_output output;
  if (!options.encoding && layout.bytes.type == csv_notation::kind::numbers)
    doubt_notation(messages, layout.bytes.form, output);
  layout.doubts.insert(layout.doubts.end(), output.doubts.begin(), output.doubts.end());
  return layout;
}

}  // namespace troupe::logs
