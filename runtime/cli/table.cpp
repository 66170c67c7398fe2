#include "runtime/cli/table.hpp"

#include <algorithm>
#include <numeric>

#include "runtime/cli/text_width.hpp"

#include <troupe/support/clean_text.hpp>

namespace troupe::cli {
namespace {

constexpr std::size_t gap = 2;              // spaces between two columns
constexpr std::size_t min_note_width = 24;  // in characters

std::string aligned(const column& column, std::string_view text, std::size_t width) {
  return column.align_right ? right_aligned(text, width) : fitted(text, width);
}

void trim_end(std::string& line) { line.erase(line.find_last_not_of(' ') + 1); }

}  // namespace

void table::add(std::vector<cell> cells) {
  cells.resize(columns_.size());
  for (cell& entry : cells) entry.text = clean_text(entry.text);
  rows_.push_back({std::move(cells), {}});
}

void table::note(std::string text, std::size_t column_index) {
  text = clean_text(text);
  rows_.back().notes.emplace_back(std::move(text), column_index);
}

std::vector<std::size_t> table::widths(std::size_t available) const {
  std::vector<std::size_t> out;
  for (const auto& column : columns_) out.push_back(columns_of(column.title));
  for (const auto& row : rows_) {
    for (std::size_t index = 0; index < out.size(); ++index) {
      out[index] = std::max(out[index], columns_of(row.cells[index].text));
    }
  }
  const std::size_t gaps = gap * (out.size() - 1);
  // Narrow the widest column that can shrink, one character at a time, until a row fits.
  while (std::accumulate(out.begin(), out.end(), gaps) > available) {
    std::size_t widest = out.size();
    for (std::size_t index = 0; index < out.size(); ++index) {
      if (!columns_[index].can_shrink || out[index] <= 6) continue;
      if (widest == out.size() || out[index] > out[widest]) widest = index;
    }
    if (widest == out.size()) break;
    --out[widest];
  }
  return out;
}

std::string table::row_text(const std::vector<cell>& cells, const std::vector<std::size_t>& width,
                            const style& style, const std::string& margin) const {
  std::string line = margin;
  std::size_t start = margin.size();
  const auto last = columns_.size() - 1;
  for (std::size_t index = 0; index < last; ++index) {
    line += paint(style, cells[index].meaning,
                  aligned(columns_[index], cells[index].text, width[index])) +
            std::string(gap, ' ');
    start += width[index] + gap;
  }
  if (columns_[last].align_right) {
    return line + paint(style, cells[last].meaning, right_aligned(cells[last].text, width[last])) +
           '\n';
  }
  const auto parts = wrapped(cells[last].text, width[last]);
  std::string out;
  for (const auto& part : parts) {
    line += paint(style, cells[last].meaning, part);
    trim_end(line);
    out += line + '\n';
    line = std::string(start, ' ');
  }
  return out;
}

std::string table::text(const style& style, std::size_t indent) const {
  const auto width = widths(style.width > indent ? style.width - indent : 1);
  const std::string margin(indent, ' ');
  std::string heading = margin;
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    heading +=
        aligned(columns_[index], columns_[index].title, width[index]) + std::string(gap, ' ');
  }
  trim_end(heading);
  std::string out = paint(style, ink::dim, heading) + '\n';
  for (const auto& row : rows_) {
    out += row_text(row.cells, width, style, margin);
    for (const auto& [text, column_index] : row.notes) {
      std::size_t start = indent;
      for (std::size_t index = 0; index < column_index; ++index) start += width[index] + gap;
      const auto available = std::max(min_note_width, style.width - std::min(style.width, start));
      for (const auto& part : wrapped(text, available)) {
        out += std::string(start, ' ') + paint(style, ink::dim, part) + '\n';
      }
    }
  }
  return out;
}

}  // namespace troupe::cli
