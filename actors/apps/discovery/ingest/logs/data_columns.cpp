#include "actors/apps/discovery/ingest/logs/data_columns.hpp"

#include <troupe/support/text.hpp>

#include <set>

namespace troupe::logs {
namespace {

constexpr std::size_t min_data_rows = 3;
constexpr std::size_t max_leading_columns = 12;

std::size_t weight_of(const line_cell& cell) {
  if (cell.type != line_cell::kind::number) return 0;
  if (cell.is_plain()) return cell.text.size() >= 6 ? 3 : 1;
  const bool is_fraction = cell.decimal() && cell.text.find_first_of(".,") != cell.text.npos;
  return cell.text.size() >= 4 && !is_fraction ? 3 : 2;
}

// Prose has numbers too, but seldom several in a row, or long ones with letters.
bool may_have_bytes(const number_row& row, std::size_t block) {
  if (block >= row.cells.size() || (block > 0 && row.cells[block].is_adjacent())) return false;
  std::size_t weight = 0;
  for (std::size_t i = block, end = block_end(row.cells, block); i < end; ++i) {
    weight += weight_of(row.cells[i]);
  }
  return weight >= 3;
}

// What one form and one first column make of the rows.
struct trial_reading {
  std::size_t first = 0;
  std::size_t bytes = 0;
  std::size_t cells = 0;
  bool has_zero_in_front = false;
  bool has_letter = false;
};

trial_reading try_reading(const data_columns& data, cell_form form, std::size_t first) {
  trial_reading trial{.first = first};
  std::size_t valid_rows = 0;
  for (const number_row* row : data.rows) {
    const cell_span block = data.cells_from(*row, first);
    const cell_run run = read_run(block, form);
    // A CAN frame may be empty.
    if (block.empty() && first > 0 &&
        row->cells[std::min(first, row->cells.size()) - 1].text == "0")
      ++valid_rows;
    if (!ends_well(block, run)) continue;
    ++valid_rows;
    trial.bytes += run.bytes.size();
    trial.cells += run.cells;
    for (const line_cell& cell : block.first(run.cells)) {
      trial.has_zero_in_front |= cell.text.size() > 1 && cell.text[0] == '0';
      trial.has_letter |= !cell.decimal();
    }
  }
  return valid_rows * 100 >= data.rows.size() * 85 ? trial : trial_reading();
}

trial_reading best_reading(const data_columns& data, cell_form form,
                           const parser_options& options) {
  trial_reading best;
  if (!options.allows(form == cell_form::decimal ? encoding::decimal : encoding::hex)) return best;
  std::size_t max_bytes = 0;
  for (const number_row* row : data.rows)
    for (const line_cell& cell : data.cells_from(*row, data.block))
      max_bytes += form == cell_form::compact ? cell.text.size() / 2 : 1;
  for (std::size_t skipped = 0; skipped < max_leading_columns; ++skipped) {
    const trial_reading trial = try_reading(data, form, data.block + skipped);
    if (trial.bytes > best.bytes) best = trial;
    // Each further column has fewer bytes behind it.
    if (form != cell_form::compact && best.bytes + (skipped + 1) * data.rows.size() > max_bytes &&
        best.bytes > 0)
      break;
  }
  return best.bytes * 2 >= data.rows.size() * 3 ? best : trial_reading();
}

// A looser form also takes the numbers beside the bytes, so the strictest one with evidence wins.
std::pair<cell_form, trial_reading> choose_form(const data_columns& data,
                                                const parser_options& options) {
  using enum cell_form;
  const trial_reading pairs = best_reading(data, padded, options);
  if (pairs.has_zero_in_front) return {padded, pairs};
  const trial_reading digits = best_reading(data, unpadded, options);
  const trial_reading numbers = best_reading(data, decimal, options);
  const trial_reading words = best_reading(data, compact, options);
  if (words.bytes > 2 * words.cells && words.has_letter &&
      words.bytes > std::max(digits.bytes, numbers.bytes) && !pairs.has_letter)
    return {compact, words};
  if (numbers.bytes > pairs.bytes && !pairs.has_letter && !digits.has_letter)
    return {decimal, numbers};
  if (digits.bytes > pairs.bytes) return {unpadded, digits};
  return pairs.bytes > 0 ? std::pair(padded, pairs) : std::pair(compact, words);
}

}  // namespace

cell_span data_columns::cells_from(const number_row& row, std::size_t index) const {
  const std::size_t end = block_end(row.cells, block);
  if (index + trailing >= end) return {};
  return cell_span(row.cells).subspan(index, end - trailing - index);
}

column_facts data_columns::column(std::size_t index) const {
  std::vector<line_cell> cells;
  cells.reserve(rows.size());
  for (const number_row* row : rows) cells.push_back(row->cells[index]);
  const std::size_t field = cells.front().field;
  return {std::move(cells), field < headings.size() ? headings[field] : ""};
}

column_facts data_columns::last_column() const {
  std::vector<line_cell> cells;
  cells.reserve(rows.size());
  for (const number_row* row : rows)
    cells.push_back(
        row->cells[std::max(block_end(row->cells, block), trailing + 1) - trailing - 1]);
  return {std::move(cells), ""};
}

bool data_columns::is_length(const column_facts& candidate, std::size_t index) const {
  std::size_t fitting = 0;
  std::size_t exact = 0;
  std::set<std::string> surpluses;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const cell_span cells = cells_from(*rows[i], index);
    const cell_run run = read_run(cells, form);
    const auto count = counted_bytes(candidate.cells()[i], cells, run);
    if (!count) continue;
    ++fitting;
    if (*count == run.bytes.size()) ++exact;
    surpluses.emplace(run.bytes.begin() + static_cast<std::ptrdiff_t>(*count), run.bytes.end());
  }
  // A constant byte at the end belongs to the message, whatever the length counts.
  return fitting * 100 >= rows.size() * 85 && (exact * 4 >= rows.size() || surpluses.size() >= 3);
}

std::size_t data_columns::distinct_bytes() const {
  std::set<std::string> messages;
  std::size_t count = 0;
  for (const number_row* row : rows)
    if (const auto [message, is_new] =
            messages.emplace(as_text(read_run(cells_from(*row, first), form).bytes));
        is_new)
      count += message->size();
  return count;
}

std::optional<data_columns> find_data(std::span<const number_row> rows, std::size_t block,
                                      const parser_options& options) {
  data_columns data{.rows = {}, .headings = {}, .block = block};
  for (const number_row& row : rows)
    if (may_have_bytes(row, block)) data.rows.push_back(&row);
  if (data.rows.size() < min_data_rows) return std::nullopt;
  const auto [form, reading] = choose_form(data, options);
  data.form = form;
  data.first = reading.first;
  // A row stays if only its first cell is no byte, because that may show a column among the bytes.
  std::erase_if(data.rows, [&](const number_row* row) {
    const auto reads_from = [&](std::size_t index) {
      const cell_span cells = data.cells_from(*row, index);
      return ends_well(cells, read_run(cells, data.form));
    };
    return !reads_from(data.first) && !reads_from(data.first + 1);
  });
  if (reading.bytes == 0 || data.rows.size() < min_data_rows) return std::nullopt;
  return data;
}

}  // namespace troupe::logs
