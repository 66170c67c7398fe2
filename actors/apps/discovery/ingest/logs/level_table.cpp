// The levels of wires as logic analysers export them: a time, and 0 or 1 for each channel. UART is decoded.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/byte_joiner.hpp"
#include "actors/apps/discovery/ingest/logs/csv_layout.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"
#include "actors/apps/discovery/ingest/logs/uart_decoder.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t min_level_rows = 16;

bool is_level(const std::string& cell) { return cell == "0" || cell == "1"; }

// Saleae writes a space behind each comma, and a spreadsheet then puts it in quotes.
tables::table_row trimmed_row(std::string_view line, char separator) {
  tables::table_row row = csv_row(line, separator);
  for (std::string& cell : row.cells) cell = std::string(trimmed(cell));
  return row;
}

struct level_layout {
  char separator = ',';
  std::vector<std::string> headings = {};
  std::size_t heading_line = 0;
  std::size_t time = 0;
  std::vector<std::size_t> wires = {};
  std::vector<tables::table_row> rows = {};  // of the sample

  [[nodiscard]] bool has_levels(const tables::table_row& row) const {
    return std::ranges::all_of(wires, [&](std::size_t column) { return is_level(row[column]); });
  }
};

std::optional<level_layout> find_level_headings(sample_lines sample) {
  static const RE2 has_time(R"((?i)(?:^|[,;\t])\W*time)", RE2::Latin1);
  static const RE2 time(R"((?i)\W*time.*)", RE2::Latin1);
  for (std::size_t index = 0; index < std::min(sample.size(), min_level_rows); ++index) {
    const std::string& line = sample[index];
    if (!RE2::PartialMatch(line, has_time)) continue;
    level_layout layout{.heading_line = index + 1};
    layout.separator = std::ranges::max(std::string_view(",;\t"), {},
                                        [&](char c) { return std::ranges::count(line, c); });
    layout.headings = trimmed_row(line, layout.separator).cells;
    const auto found = std::ranges::find_if(
        layout.headings, [](const std::string& heading) { return RE2::FullMatch(heading, time); });
    layout.time = static_cast<std::size_t>(found - layout.headings.begin());
    if (layout.headings.size() > 1 && found != layout.headings.end()) return layout;
  }
  return std::nullopt;
}

// Returns whether the table also has columns that are neither the time nor wires.
bool find_wires(level_layout& layout) {
  bool has_other_column = false;
  for (std::size_t column = 0; column < layout.headings.size(); ++column) {
    if (column == layout.time) continue;
    const auto levels = std::ranges::count_if(
        layout.rows, [&](const tables::table_row& row) { return is_level(row[column]); });
    if (levels * 20 >= std::ssize(layout.rows) * 19) {
      layout.wires.push_back(column);
    } else if (!layout.headings[column].empty()) {
      has_other_column = true;
    }
  }
  return has_other_column;
}

std::optional<level_layout> find_level_layout(sample_lines sample) {
  static const RE2 channel(R"((?i)(?:channel|ch|d|logic) ?\d+|logic)", RE2::Latin1);
  std::optional<level_layout> layout = find_level_headings(sample);
  if (!layout) return std::nullopt;
  for (const std::string& line : sample.subspan(layout->heading_line))
    if (tables::table_row row = trimmed_row(line, layout->separator); !row.is_blank())
      layout->rows.push_back(std::move(row));
  const bool has_other_column = find_wires(*layout);
  std::erase_if(layout->rows,
                [&](const tables::table_row& row) { return !layout->has_levels(row); });
  if (layout->wires.empty() || layout->rows.size() < min_level_rows) return std::nullopt;
  const bool names_channel = std::ranges::any_of(layout->wires, [&](std::size_t column) {
    return RE2::FullMatch(layout->headings[column], channel);
  });
  // Saleae's channels may have any name, but its time has a unit.
  const bool has_unit = layout->headings[layout->time].ends_with(']');
  const bool are_levels =
      has_other_column ? names_channel && !find_csv_layout(sample, {}) : names_channel || has_unit;
  return are_levels ? layout : std::nullopt;
}

tables::time_reader level_times(const level_layout& layout, const parser_options& options) {
  std::vector<std::string> cells;
  cells.reserve(layout.rows.size());
  for (const tables::table_row& row : layout.rows) cells.push_back(row[layout.time]);
  return {cells, layout.headings[layout.time], {.options = options.times}};
}

std::string uart_text(const uart_format& format) {
  constexpr std::array usual_rates{300,   600,   1200,  2400,  4800,   9600,   14400,  19200,
                                   31250, 38400, 57600, 76800, 115200, 230400, 250000, 460800};
  constexpr std::array parities{"8N1", "8E1", "8O1"};
  const double rate = std::min(1 / format.bit_seconds, 1e12);
  const auto* usual = std::ranges::find_if(
      usual_rates, [&](int known) { return std::abs((rate / known) - 1) < 0.02; });
  return concat({std::to_string(usual == usual_rates.end() ? std::llround(rate) : *usual),
                 " baud, ", parities.at(static_cast<std::size_t>(format.parity)),
                 format.is_inverted ? ", inverted" : ""});
}

class level_parser final : public log_parser {
 public:
  level_parser(level_layout layout, const parser_options& options)
      : layout_(std::move(layout)), times_(level_times(layout_, options)) {
    output_.form = "levels of wires";
    output_.evidence = data_evidence::signature;
    choose_wires();
    if (wires_.empty())
      output_.warn(0,
                   "these are the levels of wires, and not one or two of UART; let the analyser "
                   "decode them, as with an analyzer of Saleae Logic or `sigrok-cli -P spi "
                   "--protocol-decoder-samplenum`, and give its export");
    if (wires_.size() == 2) output_.directions_from = "the wires";
  }

  void add(std::string_view line, std::uint64_t number) override {
    ++output_.excused_lines;
    if (number <= layout_.heading_line || wires_.empty()) return;
    const tables::table_row row = trimmed_row(line, layout_.separator);
    if (row.is_blank() || row.cells == layout_.headings) return;
    const std::optional<double> seconds = times_.read(row[layout_.time]);
    if (!seconds || !layout_.has_levels(row))
      return output_.bad_lines.push_back({number, "it has no time and levels"});
    output_.note_zone(row[layout_.time], *seconds);
    for (uart_wire& wire : wires_)
      deliver(wire, wire.decoder.add({*seconds, row[wire.column] == "1"}));
    line_ = number;
    check_other_wires(row);
  }

  void finish() override {
    for (uart_wire& wire : wires_) deliver(wire, wire.decoder.finish());
    joiner_.finish();
  }

 private:
  struct uart_wire {
    std::size_t column = 0;
    uart_decoder decoder;
  };

  [[nodiscard]] std::vector<wire_level> changes_of(std::size_t column) const {
    tables::time_reader times = times_;
    std::vector<wire_level> changes;
    for (const tables::table_row& row : layout_.rows) {
      const bool is_high = row[column] == "1";
      if (!changes.empty() && changes.back().is_high == is_high) continue;
      if (const std::optional<double> seconds = times.read(row[layout_.time]))
        changes.push_back({*seconds, is_high});
    }
    return changes;
  }

  // A wire that changes more often than the data is a clock, which UART does not have.
  void choose_wires() {
    std::vector<std::string> notes;
    std::array<std::size_t, 2> max_changes{};  // of other wires, and of those with UART
    for (const std::size_t column : layout_.wires) {
      const std::vector<wire_level> changes = changes_of(column);
      const std::optional<uart_format> format = find_uart_format(changes);
      max_changes.at(format ? 1 : 0) = std::max(max_changes.at(format ? 1 : 0), changes.size());
      if (!format) continue;
      wires_.push_back({column, uart_decoder(*format)});
      notes.push_back(concat({tables::quoted_cell(layout_.headings[column]),
                              " was decoded as UART with ", uart_text(*format)}));
    }
    if (wires_.size() > 2 || max_changes[0] > max_changes[1]) return wires_.clear();
    output_.notes = std::move(notes);
    other_changes_.resize(layout_.headings.size());
  }

  // A wire such as the driver's enable of RS-485 changes twice for a message. One with data changes far more often.
  void check_other_wires(const tables::table_row& row) {
    for (const std::size_t column : layout_.wires) {
      if (row[column] == previous_[column] ||
          std::ranges::count(wires_, column, &uart_wire::column) > 0)
        continue;
      if (++other_changes_[column] > std::max<std::size_t>(characters_, 16))
        output_.warn(0, concat({tables::quoted_cell(layout_.headings[column]),
                                " changes too, but was not decoded; let the analyser decode it"}));
    }
    previous_ = row;
  }

  void deliver(const uart_wire& wire, const std::optional<uart_character>& character) {
    if (!character) return;
    ++characters_;
    if (!character->is_valid)
      return output_.bad_lines.push_back(
          {line_, "a character of UART with a wrong timing, parity or stop bit"});
    log_record record{.bytes = {character->value}, .line = line_, .seconds = character->seconds};
    if (wire.column != wires_[0].column) record.dir = direction::server_to_client;
    joiner_.add({std::move(record), character->seconds});
  }

  level_layout layout_;
  tables::time_reader times_;
  std::vector<uart_wire> wires_;
  byte_joiner joiner_{output_};
  tables::table_row previous_;
  std::vector<std::size_t> other_changes_;  // by column
  std::size_t characters_ = 0;
  std::uint64_t line_ = 0;  // of the latest row
};

}  // namespace

parser_ptr make_level_table(sample_lines sample, const parser_options& options) {
  std::optional<level_layout> layout = options.encoding ? std::nullopt : find_level_layout(sample);
  if (!layout) return nullptr;
  return std::make_unique<level_parser>(*std::move(layout), options);
}

}  // namespace troupe::logs
