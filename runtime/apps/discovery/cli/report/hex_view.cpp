#include "runtime/apps/discovery/cli/report/hex_view.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t margin = 4;        // columns on the left
constexpr std::size_t offset_width = 6;  // "0040  "

// Returns for each shown byte the index of its leaf, or the number of leaves if it belongs to none.
// Leaves outside the message are ignored.
std::vector<std::size_t> owners(std::size_t shown, const std::vector<parsed_field>& leaves) {
  std::vector<std::size_t> out(shown, leaves.size());
  for (std::size_t leaf = 0; leaf < leaves.size(); ++leaf) {
    const std::size_t first = std::min<std::size_t>(leaves[leaf].offset, shown);
    const std::size_t last = std::min(first + leaves[leaf].size, shown);
    std::fill(out.begin() + static_cast<std::ptrdiff_t>(first),
              out.begin() + static_cast<std::ptrdiff_t>(last), leaf);
  }
  return out;
}

class rows_writer {
 public:
  rows_writer(std::span<const std::uint8_t> bytes, const std::vector<parsed_field>& leaves,
              const style& style)
      : bytes_(bytes), leaves_(leaves), style_(style), owner_(owners(bytes.size(), leaves)) {}

  std::string row(std::size_t start, std::size_t per_row) const {
    const auto end = std::min(start + per_row, bytes_.size());
    std::string hex;
    std::string characters;
    std::size_t used = 0;  // visible columns of `hex`
    for (std::size_t position = start; position < end;) {
      const auto stop = run_end(position, end);
      std::string digits;
      for (std::size_t byte = position; byte < stop; ++byte) digits += hex_of(byte, start);
      // The "|" between two leaves replaces the space there and belongs to neither of them.
      const bool marked = !style_.colour && stop < end;
      if (marked) digits.pop_back();
      used += digits.size() + (marked ? 1 : 0);
      hex += coloured(position, digits) + (marked ? "|" : "");
      characters += coloured(position, text_of(position, stop));
      position = stop;
    }
    const std::size_t full = per_row * 3 + (per_row - 1) / 8 + 1;
    return std::string(margin, ' ') + paint(style_, ink::dim, hex_number(start, 4) + "  ") + hex +
           std::string(full - used, ' ') + characters + '\n';
  }

 private:
  // Returns the end of the run of bytes that belong to the same leaf as the byte at `position`.
  std::size_t run_end(std::size_t position, std::size_t end) const {
    const auto owner = owner_[position];
    while (position < end && owner_[position] == owner) ++position;
    return position;
  }

  std::string coloured(std::size_t position, std::string_view text) const {
    if (owner_[position] == leaves_.size() ||
        leaves_[owner_[position]].kind == field_kind::padding) {
      return paint(style_, ink::dim, text);
    }
    return paint_field(style_, owner_[position], text);
  }

  std::string hex_of(std::size_t position, std::size_t row_start) const {
    const bool gap = position > row_start && (position - row_start) % 8 == 0;
    std::string digits = gap ? " " : "";
    append_hex(digits, bytes_[position]);
    return digits + ' ';
  }

  std::string text_of(std::size_t first, std::size_t last) const {
    std::string out;
    for (std::size_t position = first; position < last; ++position) {
      out += is_printable(bytes_[position]) ? static_cast<char>(bytes_[position]) : '.';
    }
    return out;
  }

  std::span<const std::uint8_t> bytes_;
  const std::vector<parsed_field>& leaves_;
  const style& style_;
  std::vector<std::size_t> owner_;
};

// One entry of the legend: its text, with colours, and the number of columns that it takes.
struct entry {
  std::size_t columns = 0;
  std::string text;
};

std::string_view parent_of(std::string_view path) {
  const auto dot = path.rfind('.');
  return dot == path.npos ? std::string_view{} : path.substr(0, dot);
}

// Leaves out the parent if it is that of the previous path: "a.b.c" after "a.b.x" becomes ".c".
std::string_view short_path(std::string_view path, std::string_view previous_path) {
  const auto parent = parent_of(path);
  return parent.empty() || parent != parent_of(previous_path) ? path : path.substr(parent.size());
}

entry legend_entry(std::span<const std::uint8_t> message, const parsed_field& leaf,
                   std::string_view previous_path, std::size_t index, const style& style) {
  const auto first = std::min<std::size_t>(leaf.offset, message.size());
  const auto bytes =
      message.subspan(first, std::min<std::size_t>(leaf.size, message.size() - first));
  const auto name = clean_text(short_path(leaf.path, previous_path));
  const auto value = value_text(bytes, leaf.kind, leaf.order, leaf.number);
  const std::string mark =
      style.colour ? std::string(symbol(style, "■ ", "# ")) : std::to_string(leaf.offset) + ":";
  entry out;
  out.columns = columns_of(mark) + columns_of(name) + 1 + columns_of(value);
  out.text = (style.colour ? paint_field(style, index, mark + name) : mark + name) +
             (style.colour ? " " + paint(style, ink::plain, value) : "=" + value);
  return out;
}

std::string legend(std::span<const std::uint8_t> message, const std::vector<parsed_field>& leaves,
                   std::size_t shown, const style& style) {
  const std::string indent(margin + offset_width, ' ');
  const std::size_t available = style.width - indent.size();
  std::string out;
  std::size_t used = 0;
  std::size_t left_out = 0;
  for (std::size_t index = 0; index < leaves.size(); ++index) {
    if (leaves[index].offset >= shown && leaves[index].size > 0) {
      ++left_out;
      continue;
    }
    const auto entry =
        legend_entry(message, leaves[index],
                     index == 0 ? std::string_view{} : leaves[index - 1].path, index, style);
    if (used == 0 || used + 2 + entry.columns > available) {
      out += (used == 0 ? "" : "\n") + indent + entry.text;
      used = entry.columns;
    } else {
      out += "  " + entry.text;
      used += 2 + entry.columns;
    }
  }
  if (used != 0) out += '\n';
  if (left_out > 0) {
    out += indent + paint(style, ink::dim, "and " + counted(left_out, "field") + " beyond") + '\n';
  }
  return out;
}

}  // namespace

std::string hex_view(std::span<const std::uint8_t> bytes, const std::vector<parsed_field>& leaves,
                     std::size_t rows, const style& style, bool with_legend) {
  // Each byte takes 3 columns as digits and 1 as a character. Groups of 8 are separated by 1
  // column.
  const auto fits = [&](std::size_t count) {
    return margin + offset_width + count * 4 + count / 8 <= style.width;
  };
  const std::size_t per_row = fits(32) && bytes.size() > 16 ? 32 : fits(16) ? 16 : 8;
  const auto shown = bytes.first(std::min(bytes.size(), rows * per_row));
  const rows_writer writer(shown, leaves, style);
  std::string out;
  for (std::size_t start = 0; start < shown.size(); start += per_row) {
    out += writer.row(start, per_row);
  }
  if (shown.size() < bytes.size()) {
    out += std::string(margin + offset_width, ' ') +
           paint(style, ink::dim, counted(bytes.size() - shown.size(), "byte") + " more") + '\n';
  }
  return with_legend ? out + legend(bytes, leaves, shown.size(), style) : out;
}

}  // namespace troupe::cli
