// Tables whose headings name the columns: spreadsheets, tshark -T fields, Saleae Logic and SavvyCAN.
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/account.hpp"
#include "actors/apps/discovery/ingest/logs/byte_joiner.hpp"
#include "actors/apps/discovery/ingest/logs/csv_layout.hpp"
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/line_cells.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::logs {
namespace {

using tables::table_row;

constexpr std::string_view left_columns = "columns that vary and were not read";
constexpr std::string_view unread_times = "columns with times that could not be read";

tables::time_reader time_reader_for(const csv_layout& layout, tables::notation_options options) {
  // SavvyCAN counts microseconds.
  if (!options.unit && layout.can_id != csv_layout::none &&
      layout.heading(layout.time) == "Time Stamp")
    options.unit = tables::time_unit::microseconds;
  const table_row units{layout.table.units};
  return {layout.cells_of(layout.time),
          concat({layout.heading(layout.time), " ", units[layout.time]}),
          {.options = options}};
}

std::vector<std::string> senders_of(const csv_layout& layout) {
  if (layout.i2c_read != csv_layout::none && layout.event != csv_layout::none)
    return {"read", "write"};
  return layout.cells_of(layout.sender);
}

class csv_parser final : public log_parser {
 public:
  csv_parser(csv_layout layout, const parser_options& options)
      : layout_(std::move(layout)),
        directions_(senders_of(layout_)),
        cell_times_(time_reader_for(layout_, options.times)) {
    const std::string data_name = layout_.heading(layout_.data.front());
    output_.form =
        concat({"CSV with bytes in ", data_name, layout_.data.size() > 1 ? " and on" : ""});
    if (layout_.response_data != csv_layout::none)
      output_.directions_from = concat({data_name, "/", layout_.heading(layout_.response_data)});
    output_.evidence = data_evidence::heading;
    output_.doubts = layout_.doubts;
    report_time_doubt();
    if (!options.times.unit) report_time_unit();
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (number < layout_.table.first_line) {
      if (!is_blank_or_comment(line) &&
          csv_row(line, layout_.table.separator).cells != layout_.table.headings)
        ++output_.other_lines;
      return;
    }
    if (open_row_.empty()) first_line_ = number;
    open_row_ += line;
    const table_row row = csv_row(open_row_, layout_.table.separator);
    // A remark in quotes may take several lines.
    constexpr std::uint64_t max_row_lines = 16;
    if (row.has_open_quote && number - first_line_ < max_row_lines &&
        open_row_.size() < max_record_bytes)
      return open_row_.push_back('\n');
    add_row(row);
    open_row_.clear();
  }

  void finish() override {
    if (!open_row_.empty()) add_row(csv_row(open_row_, layout_.table.separator));
    open_row_.clear();
    joiner_.finish();
    if (const std::string text = left_.describe(left_columns, rows_); !text.empty())
      output_.note(text);
    if (const std::string text = left_.describe(unread_times); !text.empty()) output_.note(text);
    if (output_.evidence == data_evidence::option) return;
    for (const ingest::left_part& column : left_.parts()) report_errors(column);
  }

 private:
  // Analysers mark the bytes that they could not decode in a column such as "Framing Error".
  void report_errors(const ingest::left_part& column) {
    static const RE2 names_errors(R"((?i)err(?:ors?)?(?:$|[^a-z]))", RE2::Latin1);
    static const RE2 no_error(R"((?i)0(?:[.,x]0+)?|false|no(?:ne| ?error)?|null|ok|n/?a|-)",
                              RE2::Latin1);
    if (column.kind != left_columns || column.has_more_values ||
        !RE2::PartialMatch(column.name, names_errors))
      return;
    std::uint64_t count = 0;
    std::uint64_t first_line = 0;
    for (const ingest::left_part::value& value : column.values) {
      if (RE2::FullMatch(value.text, no_error)) continue;
      if (count == 0) first_line = value.first_line;
      count += value.count;
    }
    if (count > 0) report_error_marks(column.name, first_line, count, rows_, output_);
  }

  void add_left_cells(const table_row& row) {
    ++rows_;
    for (std::size_t column = 0; column < row.cells.size(); ++column) {
      if (row[column].empty() || layout_.is_used(column)) continue;
      const std::string heading = layout_.heading(column);
      left_.add(left_columns, heading.empty() ? std::to_string(column + 1) : heading, row[column],
                first_line_);
    }
  }

  // The order of day and month changes no distance of times within one day.
  void report_time_doubt() {
    const std::optional<tables::doubt>& doubt = cell_times_.doubt();
    if (!doubt) return;
    const std::vector<std::string> cells = layout_.cells_of(layout_.time);
    tables::time_reader reader = cell_times_;
    const double first = reader.read(cells.front()).value_or(0);
    const bool is_one_day = std::abs(reader.read(cells.back()).value_or(first) - first) < 86'400;
    if (is_one_day && doubt->text.find("--date-order") != std::string::npos)
      return output_.notes.push_back(doubt->text);
    output_.warn(0, doubt->text);
  }

  void report_time_unit() {
    const std::vector<std::string> cells = layout_.cells_of(layout_.time);
    const table_row units{layout_.table.units};
    if (cells.empty() || cell_times_.doubt() ||
        time_unit_in(tables::lower_case(concat(
            {layout_.heading(layout_.time), " ", units[layout_.time], " ", cells.back()}))) > 0)
      return;
    const double count = line_cell{.text = cells.back()}.decimal().value_or(0);
    const double seconds = tables::time_reader(cell_times_).read(cells.back()).value_or(0);
    if (count > 0 && seconds < 2 * count) output_.note_time_unit(seconds / count);
  }

  void add_row(const table_row& row) {
    if (row.has_open_quote)
      return output_.bad_lines.push_back(
          {first_line_, "a quote is not closed, which hides up to 16 lines"});
    if (trimmed(open_row_).empty() || row.cells == layout_.table.headings) return;
    follow_bus(row);
    const std::string data = layout_.data_of(row);
    if ((data.empty() && row[layout_.response_data].empty()) ||
        (row.is_blank() && layout_.bytes.parse(data).empty())) {
      ++output_.other_lines;
      return;
    }
    add_left_cells(row);
    log_record record{
        .line = first_line_, .seconds = time_of(row[layout_.time]), .flow = row[layout_.flow]};
    if (layout_.time != csv_layout::none && !record.seconds)
      left_.add(unread_times, layout_.heading(layout_.time), {}, first_line_);
    if (layout_.response_data == csv_layout::none)
      read_direction(i2c_access_.empty() ? row[layout_.sender] : i2c_access_, record);
    if (!address_.empty()) {
      record.flow = address_;
      record.flow_is_address = true;
    }
    add_cell(data, record, row);
    record.dir = direction::server_to_client;
    add_cell(row[layout_.response_data], record, row);
  }

  // Logic 2 gives the address of I2C and the kind of access only in a row of their own.
  void follow_bus(const table_row& row) {
    const std::string& event = row[layout_.event];
    if (std::exchange(transfer_id_, row[layout_.transfer]) != row[layout_.transfer] ||
        event == "enable" || event == "start")
      ++transfer_;
    if (event == "address")
      i2c_access_ = equal_ignoring_case(row[layout_.i2c_read], "true") ? "read" : "write";
    if (row[layout_.address].empty()) return;
    byte_string address = layout_.bytes.parse(row[layout_.address]);
    if (address.size() == 1 && layout_.address_has_read_bit) address[0] &= 0xfeU;
    address_ = address.empty() ? row[layout_.address] : concat({"0x", to_hex(address)});
  }

  std::optional<double> time_of(std::string cell) {
    // "11:00.250" has minutes and seconds.
    const bool has_minutes = std::ranges::count(cell, ':') == 1 &&
                             cell.find_first_of(".,") != cell.npos && cell.size() < 16 &&
                             cell.find(':') < 3;
    if (const auto seconds = has_minutes ? std::nullopt : cell_times_.read(cell)) {
      output_.note_zone(cell, *seconds);
      return seconds;
    }
    std::ranges::replace(cell, ',', '.');
    const std::optional<double> seconds = times_.take(cell += " .");
    if (seconds) output_.lacks_time_zone = times_.lacks_zone();
    return seconds;
  }

  // A column without known marks names the senders. The first sender of a flow is its client.
  void read_direction(const std::string& sender, log_record& record) {
    constexpr std::size_t flows_limit = 65'536;
    const std::string sender_name = layout_.heading(layout_.sender);
    directions_.read(sender, record);
    // Saleae's "name" is a wire, but in other tables it is the meaning of a message.
    const bool names_senders =
        !equal_ignoring_case(sender_name, "type") &&
        (layout_.has_single_bytes || !equal_ignoring_case(sender_name, "name"));
    if (!record.dir && names_senders) {
      if (clients_.size() > flows_limit) clients_.clear();
      const std::hash<std::string> hash;
      if (clients_.try_emplace(hash(record.flow), hash(sender)).first->second != hash(sender))
        record.dir = direction::server_to_client;
    }
    if (record.dir)
      output_.directions_from = concat({"the column ", i2c_access_.empty() ? sender_name : "read"});
  }

  void add_cell(const std::string& cell, log_record record, const table_row& row) {
    if (cell.empty()) return;
    record.bytes = layout_.bytes.parse(cell);
    if (record.bytes.empty())
      return output_.bad_lines.push_back(
          {record.line, "its bytes are not written like those of the other rows"});
    if (layout_.bytes.type == csv_notation::kind::numbers && cell.size() > 4 &&
        is_shortened(std::string_view(cell).substr(cell.find_last_not_of(". ])") + 1)))
      return output_.bad_lines.push_back(
          {record.line, concat({"the column ", layout_.heading(layout_.data.front()),
                                " is shortened, as Wireshark does it; for all bytes, give the "
                                "capture itself or export it with tshark -T json -x"})});
    if (layout_.bytes.type == csv_notation::kind::bits) output_.count_bits(count_bits(cell));
    if (layout_.can_id != csv_layout::none) return add_frame(std::move(record), row);
    output_.explain(open_row_, record, {{"time", row[layout_.time]}, {"address", address_}});
    if (layout_.has_single_bytes) return joiner_.add({record, record.seconds, transfer_});
    output_.records.push_back(std::move(record));
  }

  void add_frame(log_record record, const table_row& row) {
    const auto id = line_cell{.text = row[layout_.can_id]}.whole_number(layout_.id_base);
    if (!id) return output_.bad_lines.push_back({record.line, "its CAN identifier cannot be read"});
    const std::size_t size = record.bytes.size();
    const std::size_t length =
        line_cell{.text = row[layout_.can_length]}.whole_number(10).value_or(size);
    // Unused columns may be filled with zeros.
    if (length < size && (length < 8 || layout_.data.size() > 1) && !is_can_length(length, size))
      record.bytes.resize(length);
    if (length > size && !is_can_length(length, size))
      return output_.bad_lines.push_back({record.line, "its length does not count its bytes"});
    record.dir.reset();
    output_.explain(open_row_, record,
                    {{"time", row[layout_.time]},
                     {"id", row[layout_.can_id]},
                     {"length", row[layout_.can_length]}});
    wrap_as_can_frame(record, *id & 0x1fff'ffffU, false);
    output_.records.push_back(std::move(record));
  }

  csv_layout layout_;
  direction_reader directions_;
  std::map<std::size_t, std::size_t> clients_;  // the hashes of a flow and of its first sender
  tables::time_reader cell_times_;
  time_reader times_;  // for the stamps that only logs have
  byte_joiner joiner_{output_};
  ingest::leftovers left_;
  std::uint64_t rows_ = 0;  // with data
  std::string open_row_;
  std::uint64_t first_line_ = 0;  // of `open_row_`
  std::string transfer_id_;
  std::uint64_t transfer_ = 0;
  std::string i2c_access_;
  std::string address_;
};

}  // namespace

parser_ptr make_csv_table(sample_lines sample, const parser_options& options) {
  std::optional<csv_layout> layout = find_csv_layout(sample, options);
  if (!layout) return nullptr;
  return std::make_unique<csv_parser>(*std::move(layout), options);
}

}  // namespace troupe::logs
