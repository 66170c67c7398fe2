#include "actors/apps/discovery/ingest/logs/line_cells.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <charconv>

namespace troupe::logs {
namespace {

constexpr std::string_view decimal_digits = "0123456789";
constexpr std::string_view cell_delimiters = " \t,;|()[]{}<>=\"'#*:";

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == text.npos;
}

bool is_hex_text(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return hex_digit_value(c) >= 0; });
}

// Returns the size of "55:AA", "55-AA" or "55.AA.01" at the beginning of the text, or 0.
std::size_t joined_bytes_size(std::string_view text) {
  if (text.size() < 5 || !consists_of(text.substr(2, 1), ":-.") || !is_hex_text(text.substr(0, 2)))
    return 0;
  std::size_t size = 2;
  while (size + 3 <= text.size() && text[size] == text[2] && is_hex_text(text.substr(size + 1, 2)))
    size += 3;
  const bool ends_cell = size == text.size() || cell_delimiters.find(text[size]) != text.npos;
  const bool is_fraction =
      size == 5 && text[2] == '.' && consists_of(text.substr(0, 5), "0123456789.");
  return size > 2 && ends_cell && !is_fraction ? size : 0;
}

// Returns the size of a field such as "0,25" between semicolons or tabs, or 0.
std::size_t decimal_comma_size(std::string_view line, std::size_t offset) {
  const std::string_view rest = line.substr(offset, 32);
  // A time at the beginning of a line may also have a space behind it.
  const bool is_time =
      offset == 0 && rest.find(' ') != rest.npos && rest.find(' ') > rest.find(',') + 3;
  const std::string_view field = rest.substr(0, rest.find_first_of(is_time ? " ;\t" : ";\t"));
  const bool is_field =
      field.size() < rest.size() && (offset == 0 || consists_of(line.substr(offset - 1, 1), ";\t"));
  return is_field && consists_of(field, "0123456789,") && std::ranges::count(field, ',') == 1
             ? field.size()
             : 0;
}

bool has_unit(const line_cell& cell, std::string_view after) {
  return cell.text.ends_with('s') || (!cell.text.starts_with('0') && begins_with_unit(after));
}

line_cell::kind kind_of(const line_cell& cell, std::string_view after) {
  using enum line_cell::kind;
  const std::string_view digits = cell.digits();
  if (cell.decimal()) return has_unit(cell, after) ? reading : number;
  if (!is_hex_text(digits)) return joined_bytes_size(cell.text) > 0 ? number : word;
  if (cell.text.find_first_of(decimal_digits) != cell.text.npos || digits.size() % 2 == 0)
    return number;
  if (digits.size() > 1 && consists_of(digits, "ABCDEF")) return number;
  // A letter alone is a byte only beside others.
  const std::string_view next = trimmed(after.substr(0, 4)).substr(after.starts_with(',') ? 1 : 0);
  const bool has_neighbour =
      cell.is_adjacent() || is_hex_text(trimmed(next).substr(0, trimmed(next).find_first_of(" ,")));
  return digits.size() == 1 && has_neighbour ? number : word;
}

// Behind a time in seconds, 10:20:30 are three bytes.
bool is_mistaken_clock(std::string_view line, std::string_view stamp) {
  if (stamp.size() != 8 || joined_bytes_size(stamp) != 8) return false;
  std::string before(text_before(line, stamp));
  return time_reader().take(before).has_value();
}

bool append_compact(std::string_view digits, byte_string& bytes) {
  const std::size_t step = joined_bytes_size(digits) > 0 ? 3 : 2;
  if (step == 2 && (digits.size() % 2 != 0 || !is_hex_text(digits))) return false;
  for (std::size_t i = 0; i + 1 < digits.size(); i += step)
    bytes.push_back(static_cast<std::uint8_t>(16 * hex_digit_value(digits[i]) +
                                              hex_digit_value(digits[i + 1])));
  return true;
}

// Returns the count if the bytes behind it are a remark, or zeros that fill a CAN frame.
std::optional<std::size_t> without_surplus(std::size_t count, cell_span block,
                                           const cell_run& run) {
  const std::size_t size = run.bytes.size();
  const auto surplus = std::span(run.bytes).subspan(count);
  if (size == 8 && std::ranges::count(surplus, 0) == std::ssize(surplus)) return count;
  const std::size_t counted_cells = run.cells == size ? count : run.cells - 1;
  if (counted_cells == 0 ||
      (run.cells != size && block[counted_cells].text.size() != 2 * surplus.size()))
    return std::nullopt;
  const bool is_number = counted_cells + 1 == run.cells && block[counted_cells].is_plain();
  if (is_number || is_set_apart(block, counted_cells, 1)) return count;
  return std::nullopt;
}

bool append_bytes(const line_cell& cell, cell_form form, byte_string& bytes) {
  const std::string_view digits = cell.digits();
  const bool has_prefix = digits.size() < cell.text.size();
  if (cell.type != line_cell::kind::number) return false;
  if (form == cell_form::compact) return append_compact(digits, bytes);
  const bool is_zero_led = digits.size() == 2 && digits[0] == '0';
  const bool fits = form == cell_form::decimal ? !has_prefix && !is_zero_led && digits.size() <= 3
                    : form == cell_form::padded
                        ? digits.size() == 2 || (has_prefix && digits.size() == 1)
                        : digits.size() <= 2 && (has_prefix || !is_zero_led);
  const auto value = cell.whole_number(form == cell_form::decimal ? 10 : 16);
  if (!fits || !value || *value > 255) return false;
  bytes.push_back(static_cast<std::uint8_t>(*value));
  return true;
}

// Returns the strongest separator of a gap, or else 1 or 2 for one space or several.
char gap_class(std::string_view gap) {
  for (const char separator : {';', ',', '|', '\t'})
    if (gap.find(separator) != gap.npos) return separator;
  return gap.size() > 1 ? 2 : 1;
}

bool breaks_run(cell_span block, const cell_run& run, cell_form form) {
  const line_cell& cell = block[run.cells];
  const auto list_separator = [](std::string_view gap) {
    return gap_class(gap) == ',' || gap_class(gap) == ';' ? gap_class(gap) : ' ';
  };
  const bool is_far =
      consists_of(cell.gap, " ") && cell.gap.size() > (form < cell_form::decimal ? 3U : 4U);
  const bool is_text_column = cell.gap.size() > 1 && cell.text == as_text(run.bytes);
  // All bytes of the compact form may stand in one field.
  const bool is_joined = joined_bytes_size(block[0].text) > 0 && joined_bytes_size(cell.text) > 0;
  const bool ends_field =
      form == cell_form::compact && (is_joined || list_separator(cell.gap) != ' ');
  return is_far || is_text_column || ends_field ||
         list_separator(cell.gap) != list_separator(block[1].gap);
}

}  // namespace

bool line_cell::is_adjacent() const {
  return type != kind::reading && gap.find_first_not_of(" \t,;|") == gap.npos;
}

bool line_cell::is_plain() const {
  return consists_of(text, decimal_digits) && (text.size() == 1 || text[0] != '0');
}

std::string_view line_cell::digits() const {
  if (text.starts_with("0x") || text.starts_with("0X")) return text.substr(2);
  if (text.starts_with('$')) return text.substr(1);
  const bool has_suffix = text.size() > 2 && (text.ends_with('h') || text.ends_with('x'));
  return text.substr(0, text.size() - (has_suffix ? 1 : 0));
}

std::optional<double> line_cell::decimal() const {
  if (text.size() > 32 || text.find_first_of(decimal_digits) > 1) return std::nullopt;
  std::string plain(text.substr(text.starts_with('+') ? 1 : 0));
  std::ranges::replace(plain, ',', '.');
  double value = 0;
  const char* const end = plain.data() + plain.size();
  const auto parsed = std::from_chars(plain.data(), end, value, std::chars_format::fixed);
  const std::string_view unit(parsed.ptr, end);
  if (parsed.ec != std::errc() || (!unit.empty() && unit != "s" && unit != "ms" && unit != "us"))
    return std::nullopt;
  return value;
}

std::optional<std::uint32_t> line_cell::whole_number(int base) const {
  const std::string_view number = digits();
  const char* const end = number.data() + number.size();
  std::uint32_t value = 0;
  const auto parsed = std::from_chars(number.data(), end, value, base);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(value) : std::nullopt;
}

cell_row split_cells(std::string_view line, time_reader& times, char separator) {
  std::string without_stamp(line);
  cell_row row{.cells = {}, .seconds = times.take(without_stamp)};
  if (row.seconds && is_mistaken_clock(line, removed_part(line, without_stamp)))
    row.seconds.reset();
  const std::string_view stamp =
      row.seconds ? removed_part(line, without_stamp) : line.substr(line.size());
  const std::size_t stamp_offset = text_before(line, stamp).size();
  std::size_t gap_offset = 0;
  std::size_t field = 0;
  for (std::size_t offset = 0; offset < line.size();) {
    const std::string_view rest =
        line.substr(offset, offset < stamp_offset ? stamp_offset - offset : line.size());
    const std::size_t size =
        offset == stamp_offset
            ? stamp.size()
            : std::max({std::min(rest.find_first_of(cell_delimiters), rest.size()),
                        joined_bytes_size(rest), decimal_comma_size(line, offset)});
    if (size == 0) {
      field += static_cast<std::size_t>(line[offset++] == separator);
      continue;
    }
    line_cell cell{.text = line.substr(offset, size),
                   .gap = line.substr(gap_offset, offset - gap_offset),
                   .field = field};
    // Only the end of a long gap says something about the cell.
    cell.gap.remove_prefix(cell.gap.size() - std::min<std::size_t>(cell.gap.size(), 128));
    cell.type = offset == stamp_offset ? line_cell::kind::stamp
                                       : kind_of(cell, line.substr(offset + size, 16));
    offset += size;
    if (cell.type != line_cell::kind::word) gap_offset = offset;
    row.cells.push_back(cell);
  }
  return row;
}

std::size_t block_end(cell_span cells, std::size_t first) {
  std::size_t end = std::min(first + 1, cells.size());
  while (end < cells.size() && cells[end].type != line_cell::kind::word && cells[end].is_adjacent())
    ++end;
  return end;
}

cell_run read_run(cell_span block, cell_form form) {
  cell_run run;
  while (run.cells < block.size() && (run.cells == 0 || !breaks_run(block, run, form)) &&
         append_bytes(block[run.cells], form, run.bytes))
    ++run.cells;
  return run;
}

bool is_set_apart(cell_span block, std::size_t index, std::size_t usual) {
  const char usual_class =
      usual < block.size() && usual != index ? gap_class(block[usual].gap) : '\1';
  const char own_class = gap_class(block[index].gap);
  return own_class != usual_class && own_class != 1;
}

bool ends_well(cell_span block, const cell_run& run) {
  const cell_span rest = block.subspan(run.cells);
  if (run.cells == 0 || rest.empty()) return run.cells > 0;
  const auto is_value = [](const line_cell& cell) {
    return cell.type == line_cell::kind::stamp || cell.is_plain() ||
           (cell.decimal() && !consists_of(cell.text, decimal_digits));
  };
  if (rest.size() <= 3 && std::ranges::all_of(rest, is_value)) return true;
  return run.bytes.size() > rest.size() && rest[0].text.size() <= 2 * run.bytes.size() &&
         is_set_apart(block, run.cells, 1);
}

bool counts_bits(const line_cell& length, const cell_run& run) {
  const std::size_t size = run.bytes.size();
  const std::size_t count = length.is_plain() ? length.whole_number(10).value_or(0) : 0;
  if (run.cells != 1 || size < 2 || (count + 7) / 8 != size) return false;
  const auto spare_bits = static_cast<int>(8 * size - count);
  return std::max(std::countl_zero(run.bytes.front()), std::countr_zero(run.bytes.back())) >=
         spare_bits;
}

std::optional<std::size_t> counted_bytes(const line_cell& length, cell_span block,
                                         const cell_run& run) {
  const std::size_t size = run.bytes.size();
  const auto hex = length.whole_number(16);
  const auto count = length.digits() == length.text ? length.whole_number(10) : std::nullopt;
  if (count == size || (hex && (*hex == size || (size > 8 && is_can_length(*hex, size)))))
    return size;
  // Modems count the digits, and receivers of remote controls the bits.
  if ((run.cells == 1 && size > 1 && count == 2 * size) || counts_bits(length, run)) return size;
  if (!count || *count > size) return std::nullopt;
  return without_surplus(*count, block, run);
}

}  // namespace troupe::logs
