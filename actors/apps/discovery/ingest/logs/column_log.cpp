// Logs whose lines have the same columns: a time, an identifier, a length and so on beside the bytes.
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/account.hpp"
#include "actors/apps/discovery/ingest/logs/column_layout.hpp"
#include "actors/apps/discovery/ingest/logs/data_edges.hpp"
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/hex_doubts.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

using cell_kind = line_cell::kind;

// The cells of a line, by their roles.
struct assigned_row {
  std::vector<std::pair<column_role, line_cell>> cells = {};
  std::optional<double> stamp_seconds = {};
  std::vector<line_cell> block = {};  // the data, and the numbers that adjoin it
  std::string_view data = {};         // empty, but at its place in the line, if there is none
  std::string_view rest = {};         // the line from the data on

  [[nodiscard]] const line_cell* find(column_role role) const {
    const auto found = std::ranges::find(cells, role, &decltype(cells)::value_type::first);
    return found == cells.end() ? nullptr : &found->second;
  }

  [[nodiscard]] const line_cell* id() const {
    const line_cell* hex = find(column_role::id);
    return hex != nullptr ? hex : find(column_role::decimal_id);
  }
};

// Returns the index of the cell that a role takes, from `index` on.
std::size_t cell_for(column_role role, cell_span cells, std::size_t index) {
  if (role == column_role::remark || role == column_role::direction) return index;
  const bool takes_stamp = role == column_role::time || role == column_role::number;
  while (index < cells.size() && (cells[index].type == cell_kind::word ||
                                  (cells[index].type == cell_kind::stamp && !takes_stamp)))
    ++index;
  return index;
}

// An arrow is a direction too, but no cell.
std::optional<line_cell> arrow_before(const line_cell& cell, std::string_view since) {
  static const RE2 arrow(R"((<+[-=]*|[-=]*>+))", RE2::Latin1);
  re2::StringPiece found;
  if (!RE2::PartialMatch(re2_text(text_before(since, cell.text)), arrow, &found))
    return std::nullopt;
  return line_cell{.text = {found.data(), found.size()}};
}

void assign_data(std::span<const column_role> trailing, cell_span cells, assigned_row& row) {
  std::size_t end = block_end(cells, 0);
  const auto numbers = std::ranges::count_if(trailing, [](column_role role) {
    return role != column_role::remark && role != column_role::direction;
  });
  // The columns behind the data are the last numbers of its block.
  end -= std::min(end - 1, static_cast<std::size_t>(numbers));
  row.block.assign(cells.begin(), cells.begin() + static_cast<std::ptrdiff_t>(end));
  for (const column_role role : trailing)
    if ((end = cell_for(role, cells, end)) < cells.size())
      row.cells.emplace_back(role, cells[end++]);
}

std::optional<assigned_row> assign_roles(std::string_view line, const cell_row& split,
                                         std::span<const column_role> roles) {
  assigned_row row{.stamp_seconds = split.seconds, .rest = line};
  const cell_span cells = split.cells;
  std::size_t index = 0;
  for (; roles[0] != column_role::data; roles = roles.subspan(1)) {
    if ((index = cell_for(roles[0], cells, index)) == cells.size()) return std::nullopt;
    // A date and a clock are one cell, but look like two columns.
    if (cells[index].type == cell_kind::stamp && roles[1] == column_role::time) continue;
    const auto arrow =
        roles[0] == column_role::direction ? arrow_before(cells[index], row.rest) : std::nullopt;
    const line_cell& cell =
        row.cells.emplace_back(roles[0], arrow ? *arrow : cells[index++]).second;
    row.rest.remove_prefix(text_before(row.rest, cell.text).size() + cell.text.size());
  }
  // Three bytes at the end of the line may look like a clock.
  index = cell_for(column_role::number, cells, index);
  const bool ends_in_clock = index + 1 == cells.size() && cells[index].type == cell_kind::stamp;
  if (!ends_in_clock) index = cell_for(column_role::data, cells, index);
  row.data = line.substr(line.size());
  if (index == cells.size()) return row;
  assign_data(roles.subspan(1), cells.subspan(index), row);
  if (ends_in_clock) row.block[0].type = cell_kind::number;
  row.data = {row.block.front().text.begin(), row.block.back().text.end()};
  return row;
}

struct row_bytes {
  byte_string bytes = {};
  const char* error = nullptr;
};

row_bytes encoded_bytes(const assigned_row& row, encoding form) {
  static const RE2 token(R"(([\w+/-]{2,}={0,2})(?:$|[^\w+/:=-]))", RE2::Latin1);
  if (form == encoding::bits) {
    const bool are_bits = row.data.find_first_not_of("01b _,|") == row.data.npos;
    return {are_bits ? pack_bits(row.data) : byte_string(),
            are_bits ? nullptr : "its data are no bits"};
  }
  std::string text;
  RE2::PartialMatch(re2_text(row.rest), token, &text);
  byte_string bytes = decode_base64(text);
  return {bytes, bytes.empty() ? "no valid base64" : nullptr};
}

row_bytes bytes_of(const assigned_row& row, std::string_view after, cell_form form) {
  static const RE2 interruption(R"(^[ ,]\S{1,3}(?:[ ,]+(?:0x)?[[:xdigit:]]{2}){2}(?:$|[ ,]))",
                                RE2::Latin1);
  cell_run run = read_run(row.block, form);
  if (const line_cell* length = row.find(column_role::length)) {
    // The numbers behind an empty frame are a remark.
    const auto count = length->text == "0" ? 0 : counted_bytes(*length, row.block, run);
    if (!count) return {.error = "its length does not count its bytes"};
    run.bytes.resize(*count);
    return {std::move(run.bytes)};
  }
  if (row.block.empty()) return {};
  const bool has_stray_digit = run.cells < row.block.size() &&
                               row.block[run.cells].text.size() == 1 &&
                               !is_set_apart(row.block, run.cells, 1);
  if (!ends_well(row.block, run) || has_stray_digit || is_shortened(after) ||
      RE2::PartialMatch(re2_text(after), interruption))
    return {.error = "its bytes are shortened, or interrupted by something else"};
  return {std::move(run.bytes)};
}

class column_parser final : public log_parser {
 public:
  column_parser(column_layout layout, const parser_options& options, sample_lines sample)
      : layout_(std::move(layout)),
        encoding_(options.encoding),
        is_stated_(!options.columns.empty()) {
    if (options.times.unit) layout_.time_unit = seconds_of(*options.times.unit);
    output_.form = "log in columns";
    std::vector<std::string> marks;
    std::vector<line_cell> times;
    for (const std::string& line : first_lines(sample)) {
      const auto row = row_of(without_comment(line));
      if (!row) continue;
      marks.push_back(marks_of(line, *row));
      if (const line_cell* cell = row->find(column_role::time)) times.push_back(*cell);
    }
    // The first lines may be a header.
    if (layout_.time_unit == 0 && !times.empty()) guess_time_unit(times[times.size() / 2]);
    directions_ = direction_reader(marks);
    times_ = {};
  }

  void add(std::string_view whole_line, std::uint64_t number) override {
    if (is_blank_or_comment(whole_line)) return;
    const std::string_view line = without_comment(whole_line);
    const std::optional<assigned_row> row = row_of(line);
    log_record record{.line = number};
    const std::optional<std::uint32_t> id = row ? id_of(*row) : std::nullopt;
    if (!row || !id || !read_time(*row, record))
      return reject(line, number, "its columns are not those of the other lines");
    const std::string_view before = text_before(line, row->data);
    const std::string_view after = line.substr(before.size() + row->data.size());
    row_bytes found = encoding_ >= encoding::bits ? encoded_bytes(*row, *encoding_)
                                                  : bytes_of(*row, after, layout_.form);
    if (found.error != nullptr) return reject(line, number, found.error);
    record.bytes = std::move(found.bytes);
    read_direction(line, *row, record);
    if (is_prose(*row, record)) {
      ++output_.other_lines;
      return;
    }
    record.wording = wording_of(before, after);
    output_.lacks_time_zone = times_.lacks_zone();
    record.lacks_boundaries = layout_.has_single_bytes;
    deliver(whole_line, *row, *id, std::move(record));
  }

 private:
  std::optional<assigned_row> row_of(std::string_view line) {
    const cell_row split = split_cells(line, times_, layout_.separator);
    const auto first = std::ranges::find_if(
        split.cells, [](const line_cell& cell) { return cell.type != cell_kind::word; });
    // Such a line continues the one above it.
    if (layout_.has_prefix && first != split.cells.end() && first->text.size() == 2 &&
        !has_prefix(*first))
      return std::nullopt;
    return assign_roles(line, split, layout_.roles);
  }

  static std::string marks_of(std::string_view line, const assigned_row& row) {
    const line_cell* cell = row.find(column_role::direction);
    return cell != nullptr ? concat({cell->text, " "}) : marks_beside(line, row.data);
  }

  // Returns 0 for a layout without identifiers.
  [[nodiscard]] std::optional<std::uint32_t> id_of(const assigned_row& row) const {
    const line_cell* cell = row.id();
    if (cell == nullptr) return 0;
    // Prose has small numbers, with words between them.
    if (layout_.has_wide_ids && cell->text.size() < 3 && row.block.size() <= 1 &&
        row.find(column_role::length) == nullptr)
      return std::nullopt;
    return cell->whole_number(row.find(column_role::id) != nullptr ? 16 : 10);
  }

  // A whole number that is no time since 1970 most often comes from a counter of milliseconds.
  void guess_time_unit(const line_cell& cell) {
    const std::optional<double> count = cell.decimal();
    if (!count || cell.type == cell_kind::stamp || time_unit_in(cell.text) > 0) return;
    const bool is_since_1970 = *count >= 1.3e9 && *count < 2.2e9;
    if (cell.text.find_first_of(".,") == cell.text.npos && !is_since_1970) default_unit_ = 1e-3;
    while (*count * default_unit_ >= 2.2e9) default_unit_ /= 1000;
    output_.note_time_unit(default_unit_);
  }

  bool read_time(const assigned_row& row, log_record& record) const {
    const line_cell* cell = row.find(column_role::time);
    if (cell == nullptr) return true;
    const std::optional<double> count = cell->decimal();
    if (cell->type == cell_kind::stamp && (!count || layout_.time_unit == 0)) {
      record.seconds = row.stamp_seconds;
      return true;
    }
    if (!count) return false;
    const double unit = layout_.time_unit > 0 ? layout_.time_unit : time_unit_in(cell->text);
    record.seconds = *count * (unit > 0 ? unit : default_unit_);
    return true;
  }

  // A column without known marks names the senders, of which the first is the client.
  void read_direction(std::string_view line, const assigned_row& row, log_record& record) {
    directions_.read(marks_of(line, row), record);
    output_.directions_from = directions_.description();
    const line_cell* cell = row.find(column_role::direction);
    if (cell == nullptr || !output_.directions_from.empty()) return;
    if (client_.empty()) client_ = cell->text;
    record.dir = client_ == cell->text ? direction::client_to_server : direction::server_to_client;
    output_.directions_from = "--columns";
  }

  // "12:00:01 retry 17 of 20" has the columns of a short message.
  [[nodiscard]] bool is_prose(const assigned_row& row, const log_record& record) const {
    const bool is_checked = layout_.is_can || row.find(column_role::length) != nullptr;
    if (record.bytes.empty() || is_checked || is_stated_) return record.bytes.empty();
    return row.block.size() == 1 && record.bytes.size() <= 2 && !record.dir &&
           row.block[0].is_plain() && !row.block[0].is_adjacent();
  }

  void reject(std::string_view line, std::uint64_t number, const char* reason) {
    static const RE2 numbers(
        R"((?:\b(?:0x)?[[:xdigit:]]{1,10}[\s,;|\[\]]+){2}(?:0x)?[[:xdigit:]]+\b|\b[01]{8})",
        RE2::Latin1);
    std::string text(line);
    time_reader().take(text);
    if (evident_hex_bytes(text) > 0 || RE2::PartialMatch(text, numbers))
      return output_.bad_lines.push_back({number, reason});
    ++output_.other_lines;
  }

  void deliver(std::string_view line, const assigned_row& row, std::uint32_t id,
               log_record record) {
    if (layout_.is_can) record.dir.reset();
    if (output_.example.empty()) {
      std::vector<line_part> parts;
      for (const auto& [role, cell] : row.cells)
        if (role != column_role::direction) parts.push_back({name_of(role), cell.text});
      output_.explain(line, record, parts);
    }
    if (encoding_ == encoding::bits) output_.count_bits(count_bits(row.data));
    if (const line_cell* bus = row.find(column_role::bus)) record.flow = bus->text;
    const line_cell* id_cell = row.id();
    if (layout_.is_can && id_cell != nullptr) {
      wrap_as_can_frame(record, id & 0x1fff'ffffU, id_cell->text.ends_with('x'));
    } else if (id_cell != nullptr) {
      record.flow = id_cell->text;
      record.flow_is_address = true;
    }
    output_.records.push_back(std::move(record));
  }

  column_layout layout_;
  std::optional<encoding> encoding_;
  bool is_stated_;
  direction_reader directions_{{}};
  time_reader times_;
  double default_unit_ = 1;
  std::string client_;
};

struct reading_difference {
  reading_difference(const sample_reading& by_columns, const sample_reading& by_runs)
      : misfits(by_columns.bad_lines.size()) {
    std::uint64_t previous_line = 0;
    for (const auto& [line, record] : by_runs.messages) {
      const byte_string& bytes = record.bytes;
      const auto found = by_columns.messages.find(line);
      if (std::exchange(previous_line, line) == line || found == by_columns.messages.end()) {
        if (!by_columns.bad_lines.contains(line)) ++misfits;
        continue;
      }
      ++common;
      // A message that goes on in the next line begins with the bytes of its first one.
      const byte_string& own = found->second.bytes;
      const bool goes_on =
          bytes.size() > own.size() + 1 && as_text(bytes).starts_with(as_text(own));
      if (bytes.size() != own.size() && !goes_on) ++changed;
    }
  }

  std::size_t misfits;      // lines with bytes that do not have the columns
  std::size_t common = 0;   // lines with one message in both readings
  std::size_t changed = 0;  // those of them whose messages differ
};

// The user has named the columns, so only the form of the bytes is open.
parser_ptr make_stated(sample_lines sample, parser_options options, bool has_single_bytes = false) {
  using enum cell_form;
  const sample_lines lines = first_lines(sample);
  column_layout best{.roles = options.columns};
  best.has_single_bytes = has_single_bytes;
  const auto is_id = [](column_role role) {
    return role == column_role::id || role == column_role::decimal_id;
  };
  if (!options.encoding && make_bit_log(sample)) options.encoding = encoding::bits;
  if (!options.encoding && make_base64_log(sample)) options.encoding = encoding::base64;
  std::pair<std::size_t, std::size_t> best_score;
  column_layout layout = best;
  for (const cell_form form : {padded, compact, decimal, unpadded}) {
    if (options.encoding && (form == decimal) != (options.encoding == encoding::decimal)) continue;
    layout.form = form;
    const sample_reading reading(std::make_unique<column_parser>(layout, options, lines), lines);
    const std::pair score(reading.messages.size(), reading.bytes);
    if (score <= best_score) continue;
    best_score = score;
    best = layout;
    best.is_can = std::ranges::any_of(layout.roles, is_id) &&
                  std::ranges::all_of(reading.messages, [](const auto& message) {
                    return is_can_size(message.second.bytes.size());
                  });
  }
  return std::make_unique<column_parser>(std::move(best), options, sample);
}

parser_ptr make_timed_bytes(sample_lines sample, const parser_options& options) {
  if (!options.allows(encoding::hex) || !has_timed_bytes(first_lines(sample))) return nullptr;
  parser_options timed = options;
  timed.columns = {column_role::time, column_role::data};
  timed.encoding = encoding::hex;
  return make_stated(sample, std::move(timed), true);
}

}  // namespace

parser_ptr make_column_log(sample_lines sample, const parser_options& options) {
  if (!options.columns.empty()) return make_stated(sample, options);
  if (parser_ptr timed = make_timed_bytes(sample, options)) return timed;
  const std::optional<column_layout> layout = find_columns(sample, options);
  if (!layout || (!layout->has_columns && layout->doubts.empty()))
    return make_hex_log(sample, options);
  // `make_hex_log` knows messages that take several lines or share one. Its reading shows if there are such.
  const sample_lines lines = first_lines(sample);
  const sample_reading by_columns(std::make_unique<column_parser>(*layout, options, lines), lines);
  const sample_reading by_runs(make_hex_log(lines, options), lines);
  const reading_difference difference(by_columns, by_runs);
  const bool is_regular =
      !by_columns.messages.empty() &&
      difference.misfits * (layout->is_can ? 2 : 8) <= by_columns.messages.size();
  const bool takes_over = is_regular && layout->has_columns;
  parser_ptr parser = takes_over ? std::make_unique<column_parser>(*layout, options, sample)
                                 : make_hex_log(sample, options);
  if (!parser || (!takes_over && difference.common * 2 < by_runs.messages.size())) return parser;
  for (const bad_line& doubt : layout->doubts)
    parser->output().warn(doubt.line, doubt.reason, doubt.concerns_bytes);
  if (!takes_over && layout->has_columns && difference.changed > 0)
    parser->output().warn(0,
                          concat({"many lines have other numbers beside their bytes, but not all; ",
                                  columns_option(layout->roles), " reads those lines"}));
  return parser;
}

}  // namespace troupe::logs
