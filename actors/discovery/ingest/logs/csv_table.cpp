// Tables whose first line names the columns: spreadsheets, tshark -T fields, Saleae Logic and SavvyCAN.
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>

#include "actors/discovery/ingest/logs/byte_joiner.hpp"
#include "actors/discovery/ingest/logs/line_marks.hpp"
#include "actors/discovery/ingest/logs/notation.hpp"
#include "actors/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t no_column = std::string::npos;

// The cells of one line (RFC 4180). A column that it lacks is empty.
class table_row {
 public:
  table_row(std::string_view line, char separator) : cells_(1) {
    constexpr std::size_t max_columns = 1024;
    bool is_quoted = false;
    for (std::size_t i = 0; i < line.size(); ++i) {
      if (line[i] == '"' && is_quoted && line.substr(i).starts_with("\"\"")) {
        cells_.back() += line[i++];
      } else if (line[i] == '"') {
        is_quoted = !is_quoted;
      } else if (line[i] == separator && !is_quoted && cells_.size() < max_columns) {
        cells_.emplace_back();
      } else {
        cells_.back() += line[i];
      }
    }
  }

  [[nodiscard]] std::size_t size() const { return cells_.size(); }

  [[nodiscard]] std::string operator[](std::size_t column) const {
    return column < cells_.size() ? cells_[column] : std::string();
  }

  [[nodiscard]] std::vector<std::size_t> columns_named(std::string_view pattern) const {
    const RE2 name(concat({"(?i)", pattern}), RE2::Latin1);
    std::vector<std::size_t> columns;
    for (std::size_t column = 0; column < cells_.size(); ++column)
      if (RE2::FullMatch(re2_text(trimmed(cells_[column])), name)) columns.push_back(column);
    return columns;
  }

  [[nodiscard]] std::size_t column_named(std::string_view pattern) const {
    const auto columns = columns_named(pattern);
    return columns.empty() ? no_column : columns.front();
  }

 private:
  std::vector<std::string> cells_;
};

struct table_layout {
  table_layout(const table_row& header, char cell_separator)
      : separator(cell_separator),
        data(header.columns_named(R"((?:d|b|data|byte)[ _]?\d+)")),
        response_data(header.column_named("miso|rx|response")),
        time(header.column_named(R"(t|ts|seconds|(?:start_|frame\.|date.?)?time.*)")),
        sender(header.column_named(R"(dir(?:ection)?|read/write|[rt]x/[rt]x|.*\.srcport)")),
        flow(header.column_named(R"(flow|connection|session|.*\.stream)")),
        transfer(header.column_named("packet id")),
        event(header.column_named("type")),
        i2c_read(header.column_named("read")),
        can_length(header.column_named("dlc|len")),
        can_id(header.column_named("dlc|extended") == no_column
                   ? no_column
                   : header.column_named("(?:can.?|arbitration_)?id")) {
    for (const auto* name :
         {R"(mosi|tx|request|.*hex.*|.*payload|(?:\w+\.\w*|.*capture |raw.?)?data(?: ?\(.*)?)",
          "value|bytes|raw|message|frame|packet"})
      if (const auto column = header.column_named(name); data.empty() && column != no_column)
        data = {column};
    if (sender == no_column)
      sender = header.column_named(R"(source|src|ip\.src|from|sender|channel|name|type)");
    if (header.column_named(R"(time.*[^a-z]ms\W?)") != no_column) time_unit = 1e-3;
    if (header.column_named(R"(time.*[^a-z]us\W?)") != no_column ||
        (can_id != no_column && header[time] == "Time Stamp"))
      time_unit = 1e-6;
  }

  [[nodiscard]] std::string data_of(const table_row& row) const {
    return join(data, " ", [&](std::size_t column) { return row[column]; });
  }

  char separator;
  std::vector<std::size_t> data;  // one column, or one for each byte
  std::size_t response_data;
  std::size_t time;
  std::size_t sender;
  std::size_t flow;
  std::size_t transfer;
  std::size_t event;
  std::size_t i2c_read;
  std::size_t can_length;
  std::size_t can_id;
  double time_unit = 1;
  std::optional<notation> form;  // `nullopt`: each cell is one character or escape
  bool has_single_bytes = false;
};

// Returns no bytes unless the whole cell can be read.
byte_string parse_cell(std::string_view cell, std::optional<notation> form) {
  static const RE2 punctuation(R"(\W*)", RE2::Latin1);
  if (!form) {
    auto bytes = unescape(cell);
    return bytes.size() == 1 ? bytes : byte_string();
  }
  if (const auto code = cell.rfind("(0x"); code != cell.npos)
    cell.remove_prefix(code);  // Saleae's "U (0x55)"
  auto run = main_run(cell, *form);
  if (!run || !RE2::FullMatch(concat({run->before, run->after}), punctuation)) return {};
  return std::move(run->bytes);
}

// Chooses the first notation that reads most cells. Returns false if it reads less than half of them.
bool learn_notation(table_layout& layout, sample_lines cells) {
  std::size_t best_count = 0;
  constexpr int characters = static_cast<int>(notation::unpadded) + 1;
  for (int index = 0; index <= characters; ++index) {
    const auto form =
        index == characters ? std::nullopt : std::optional(static_cast<notation>(index));
    std::size_t count = 0;
    std::size_t bytes = 0;
    for (const auto& cell : cells) {
      const auto size = parse_cell(cell, form).size();
      count += size > 0 ? 1 : 0;
      bytes += size;
    }
    if (count <= best_count) continue;
    best_count = count;
    layout.form = form;
    layout.has_single_bytes = bytes == count && layout.can_id == no_column;
  }
  return best_count * 2 > cells.size();
}

class csv_parser final : public log_parser {
 public:
  csv_parser(table_layout layout, const table_row& header, direction_reader directions)
      : layout_(std::move(layout)),
        sender_name_(header[layout_.sender]),
        directions_(std::move(directions)) {
    output_.form = concat({"CSV with bytes in ", header[layout_.data.front()],
                           layout_.data.size() > 1 ? " and on" : ""});
    if (layout_.response_data != no_column)
      output_.directions_from =
          concat({header[layout_.data.front()], "/", header[layout_.response_data]});
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (trimmed(line).empty() || !std::exchange(has_read_header_, true)) return;
    const table_row row(line, layout_.separator);
    const auto event = row[layout_.event];
    if (std::exchange(transfer_id_, row[layout_.transfer]) != row[layout_.transfer] ||
        event == "enable" || event == "start")
      ++transfer_;
    if (event == "address") i2c_access_ = row[layout_.i2c_read] == "true" ? "read" : "write";
    const auto data = layout_.data_of(row);
    if (data.empty() && row[layout_.response_data].empty()) {
      ++output_.other_lines;
      return;
    }
    log_record record{
        .line = number, .seconds = time_of(row[layout_.time]), .flow = row[layout_.flow]};
    if (layout_.response_data == no_column)
      read_direction(i2c_access_.empty() ? row[layout_.sender] : i2c_access_, record);
    add_cell(data, record, row);
    record.dir = direction::server_to_client;
    add_cell(row[layout_.response_data], record, row);
  }

  void finish() override { joiner_.finish(); }

 private:
  std::optional<double> time_of(std::string cell) {
    static const RE2 number(R"( *(-?\d{1,19}(?:\.\d+)?(?:[eE]-\d\d?)?) *)", RE2::Latin1);
    std::ranges::replace(cell, ',', '.');
    double value = 0;
    if (!RE2::FullMatch(cell, number, &value)) return times_.take(cell);
    // Such large numbers count fractions of seconds since 1970.
    for (value *= layout_.time_unit; value > 1e11;) value /= 1000;
    return value;
  }

  // A column without known marks names the senders. The first sender of a flow is its client.
  void read_direction(const std::string& sender, log_record& record) {
    constexpr std::size_t flows_limit = 65'536;
    directions_.read(sender, record);
    // Saleae's "name" is a wire, but in other tables it is the meaning of a message.
    const bool names_senders =
        !equal_ignoring_case(sender_name_, "type") &&
        (layout_.has_single_bytes || !equal_ignoring_case(sender_name_, "name"));
    if (!record.dir && names_senders) {
      if (clients_.size() > flows_limit) clients_.clear();
      const std::hash<std::string> hash;
      if (clients_.try_emplace(hash(record.flow), hash(sender)).first->second != hash(sender))
        record.dir = direction::server_to_client;
    }
    if (record.dir)
      output_.directions_from =
          concat({"the column ", i2c_access_.empty() ? sender_name_ : "read"});
  }

  void add_cell(const std::string& cell, log_record record, const table_row& row) {
    if (cell.empty()) return;
    record.bytes = parse_cell(cell, layout_.form);
    if (record.bytes.empty())
      return output_.bad_lines.push_back(
          {record.line, "its bytes are not written like those of the other rows"});
    if (layout_.has_single_bytes) return joiner_.add({record, record.seconds, transfer_});
    if (layout_.can_id != no_column) {
      static const RE2 hex_id(R"( *(?:0x)?([[:xdigit:]]{1,8}) *)", RE2::Latin1);
      static const RE2 classic_length(" *([0-7]) *",
                                      RE2::Latin1);  // Unused columns may be filled with zeros.
      std::uint32_t id = 0;
      if (!RE2::FullMatch(row[layout_.can_id], hex_id, RE2::Hex(&id)))
        return output_.bad_lines.push_back({record.line, "its CAN identifier is not hexadecimal"});
      if (std::size_t size = 0; RE2::FullMatch(row[layout_.can_length], classic_length, &size) &&
                                size < record.bytes.size())
        record.bytes.resize(size);
      wrap_as_can_frame(record, id, false);
    }
    output_.records.push_back(std::move(record));
  }

  table_layout layout_;
  bool has_read_header_ = false;
  std::string sender_name_;
  direction_reader directions_;
  std::map<std::size_t, std::size_t> clients_;  // the hashes of a flow and of its first sender
  time_reader times_;
  byte_joiner joiner_{output_};
  std::string transfer_id_;
  std::uint64_t transfer_ = 0;
  std::string i2c_access_;  // Logic 2 gives it only in the row of the address.
};

}  // namespace

parser_ptr make_csv_table(sample_lines sample) {
  static const RE2 has_values(R"((?:^|\W)\d|[[:xdigit:]]{6})", RE2::Latin1);
  while (!sample.empty() && trimmed(sample[0]).empty()) sample = sample.subspan(1);
  if (sample.size() < 2 || sample[0].find_first_of(",;\t") == std::string::npos ||
      RE2::PartialMatch(sample[0], has_values))
    return nullptr;
  const char separator = std::ranges::max(std::string_view(",;\t"), {},
                                          [&](char c) { return std::ranges::count(sample[0], c); });
  const table_row header(sample[0], separator);
  table_layout layout(header, separator);
  std::vector<std::string> cells;
  std::vector<std::string> senders;
  for (const auto& line : sample.subspan(1)) {
    const table_row row(line, separator);
    if (!row[header.size()].empty())
      return nullptr;  // The bytes themselves are separated by commas.
    if (auto cell = layout.data_of(row); !cell.empty()) cells.push_back(std::move(cell));
    senders.push_back(row[layout.sender]);
  }
  if (!learn_notation(layout, cells)) return nullptr;
  return std::make_unique<csv_parser>(std::move(layout), header, direction_reader(senders));
}

}  // namespace troupe::logs
