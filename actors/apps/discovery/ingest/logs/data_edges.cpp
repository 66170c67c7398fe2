#include "actors/apps/discovery/ingest/logs/data_edges.hpp"

#include <set>

#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

enum class edge_verdict : std::uint8_t { byte, doubtful, column };

constexpr int max_trimmed_columns = 4;

// 0x55, 55:AA and 55 are three styles.
int style_of(const line_cell& cell) {
  if (cell.digits() != cell.text) return 1;
  return cell.text.size() > 2 && cell.text.find_first_of(":-.") == 2 ? 2 : 0;
}

bool is_in_list(const data_columns& data) {
  return data.mostly([&](const number_row& row) {
    const std::string_view gap = row.cells[data.first].gap;
    return gap.find_first_of("[{(") != gap.npos && gap.find_last_of("[{(") + 2 >= gap.size();
  });
}

// What sets the first column of the data apart from the others.
struct first_edge {
  explicit first_edge(const data_columns& data) {
    const auto mostly = [&](auto test) {
      return data.mostly([&](const number_row& row) {
        const cell_span cells = data.cells_from(row, data.first);
        return cells.size() > 1 && test(cells);
      });
    };
    has_own_style = mostly([](cell_span cells) {
      return style_of(cells[0]) != style_of(cells[1]) && style_of(cells[0]) != 2;
    });
    has_own_field = mostly([](cell_span cells) {
      return is_set_apart(cells, 1, 2) && cells[1].gap.find_first_not_of(' ') != std::string::npos;
    });
    const auto has_wider = [](cell_span cells) {
      return cells.size() <= 4 && std::ranges::any_of(cells, [&](const line_cell& cell) {
               return cell.text.size() > cells[0].text.size();
             });
    };
    const bool is_narrow =
        data.form == cell_form::compact &&
        mostly([&](cell_span cells) { return cells.size() == 2 || has_wider(cells); }) &&
        std::ranges::any_of(data.rows, [&](const number_row* row) {
          return has_wider(data.cells_from(*row, data.first));
        });
    is_apart = has_own_style || is_narrow ||
               mostly([](cell_span cells) { return is_set_apart(cells, 1, 2); });
    bool others_have_one_digit = false;
    for (const number_row* row : data.rows) {
      const cell_span cells = data.cells_from(*row, data.first);
      if (cells.empty()) continue;
      has_misfit |= read_run(cells.first(1), data.form).cells == 0;
      has_one_digit |= cells[0].text.size() == 1;
      others_have_one_digit |= std::ranges::any_of(
          cells.subspan(1), [](const line_cell& cell) { return cell.text.size() == 1; });
    }
    has_one_digit &= data.form == cell_form::unpadded && !others_have_one_digit;
    is_apart |= has_misfit || has_one_digit;
  }

  bool has_own_style = false;
  bool has_own_field = false;  // by a tab or a bar
  bool has_misfit = false;     // Some cell is no byte.
  bool has_one_digit = false;  // unlike all other bytes
  bool is_apart = false;       // by any of these, or by spaces
};

bool follows_id(const data_columns& data, std::size_t index) {
  if (index == 0) return false;
  const column_facts previous = data.column(index - 1);
  const auto is_wide = [](const line_cell& cell) { return cell.digits().size() >= 3; };
  data_columns frames = data;
  frames.first = index + 1;
  return find_id_notation(previous.cells(), previous.label()) && !previous.rises() &&
         (names_id(previous) ||
          (previous.label().empty() && std::ranges::any_of(previous.cells(), is_wide))) &&
         has_can_sizes(frames);
}

// Many protocols begin with their own length, which the log shows like every other byte.
edge_verdict verdict_on_length(const data_columns& data, const column_facts& column,
                               const first_edge& edge) {
  const bool is_plain = column.mostly(&line_cell::is_plain);
  const bool is_hex_form = data.form != cell_form::decimal;
  const bool counts_in_decimal = is_hex_form && is_plain && data.mostly([&](const number_row& row) {
    return row.cells[data.first].whole_number(10) ==
           read_run(data.cells_from(row, data.first + 1), data.form).bytes.size();
  }) && std::ranges::any_of(column.cells(), [](const line_cell& cell) {
                                   return cell.text.size() > 1;
                                 });
  if (names_length(column) || follows_id(data, data.first) || edge.has_own_style ||
      (is_plain && edge.is_apart) || (counts_in_decimal && column.distinct() > 1))
    return edge_verdict::column;
  const bool is_number = counts_in_decimal || (is_plain && data.form >= cell_form::decimal);
  const bool has_other_columns = data.first > 0 || has_prefix(column.cells()[0]);
  const bool is_possible =
      edge.has_own_field || (is_number && has_other_columns && !is_in_list(data));
  return is_possible ? edge_verdict::doubtful : edge_verdict::byte;
}

edge_verdict verdict_on_counter(const data_columns& data, const column_facts& column,
                                const first_edge& edge) {
  // Nine steps without a letter, or one from 9 to 10, show that it counts in decimal.
  const auto tens = [](const line_cell& cell) {
    return static_cast<int>(cell.decimal().value_or(0) / 10);
  };
  const bool passes_ten = tens(column.cells().front()) != tens(column.cells().back());
  if (edge.is_apart && (passes_ten || column.mostly(&line_cell::is_plain)))
    return edge_verdict::column;
  const bool is_possible =
      edge.is_apart || (data.form < cell_form::decimal ? passes_ten : !is_in_list(data));
  return is_possible ? edge_verdict::doubtful : edge_verdict::byte;
}

edge_verdict verdict_on_other(const data_columns& data, const column_facts& column,
                              const first_edge& edge) {
  const bool is_plain = column.mostly(&line_cell::is_plain);
  const bool is_loose = data.form >= cell_form::decimal;
  const bool is_time = is_plain && edge.is_apart && column.rises();
  if (is_time || edge.has_own_style || names_id(column) || (edge.has_misfit && is_plain) ||
      (edge.has_own_field && is_loose))
    return edge_verdict::column;
  const bool is_id = data.form == cell_form::compact && edge.is_apart &&
                     column.cells()[0].text.size() >= 4 && find_id_notation(column.cells(), "");
  // An identifier before a length is certain.
  if (is_id && data.mostly([&](const number_row& row) {
        return data.cells_from(row, data.first).size() > 2;
      }) &&
      data.is_length(data.column(data.first + 1), data.first + 2))
    return edge_verdict::column;
  const bool is_possible =
      (is_id && column.distinct() > 1) || edge.has_one_digit ||
      (is_plain && (edge.has_own_field || (edge.is_apart && column.distinct() > 3))) ||
      (data.form != cell_form::decimal && column.looks_decimal());
  return is_possible ? edge_verdict::doubtful : edge_verdict::byte;
}

edge_verdict verdict_on_first(const data_columns& data) {
  if (!data.mostly(
          [&](const number_row& row) { return data.cells_from(row, data.first).size() > 1; }))
    return edge_verdict::byte;
  // Some programs put 0x before the first byte only.
  if (data.first > 0 && data.is_length(data.column(data.first - 1), data.first) &&
      (follows_id(data, data.first - 1) || names_length(data.column(data.first - 1))))
    return edge_verdict::byte;
  const column_facts column = data.column(data.first);
  const first_edge edge(data);
  if (data.is_length(column, data.first + 1)) return verdict_on_length(data, column, edge);
  if (column.is_counter()) return verdict_on_counter(data, column, edge);
  return verdict_on_other(data, column, edge);
}

edge_verdict verdict_on_last(const data_columns& data) {
  const auto is_value = [](const line_cell& cell) {
    return cell.is_plain() || cell.type == line_cell::kind::stamp ||
           (cell.decimal() && !cell.whole_number(10));
  };
  const column_facts column = data.last_column();
  const auto has_several = [&](const number_row* row) {
    return data.cells_from(*row, data.first).size() > 1;
  };
  if (!std::ranges::all_of(column.cells(), is_value) ||
      !std::ranges::all_of(data.rows, has_several))
    return edge_verdict::byte;
  const auto ends_early = [&](const number_row* row) {
    const cell_span cells = data.cells_from(*row, data.first);
    return read_run(cells, data.form).cells < cells.size();
  };
  const bool is_apart = data.mostly([&](const number_row& row) {
    const cell_span cells = data.cells_from(row, data.first);
    return is_set_apart(cells, cells.size() - 1, 1) ||
           style_of(cells.back()) != style_of(cells[0]) ||
           (data.form == cell_form::compact && cells.size() == 2 && cells[0].text.size() > 4);
  });
  const auto early = std::ranges::count_if(data.rows, ends_early);
  if (early == std::ssize(data.rows) || (column.distinct() > 3 && (is_apart || early > 0)))
    return edge_verdict::column;
  const bool is_possible = early > 0 || (is_apart && column.distinct() > 1) ||
                           (data.form != cell_form::decimal && column.looks_decimal());
  return is_possible ? edge_verdict::doubtful : edge_verdict::byte;
}

column_role trailing_role(const column_facts& column, bool is_length) {
  if (is_length) return column_role::length;
  // A rising reading has few digits.
  const bool is_time =
      column.rises() && !column.is_counter() && column.cells().back().text.size() > 6;
  return is_time ? column_role::time : column_role::number;
}

// Whether a separator of a table stands before the cell, but none between the bytes.
bool is_own_field(const line_cell& cell, const data_columns& data) {
  const cell_span bytes = data.cells_from(*data.rows[0], data.first);
  const std::size_t separator = cell.gap.find_first_of(",;");
  return separator != cell.gap.npos &&
         (bytes.size() < 2 || bytes[1].gap.find(cell.gap[separator]) == cell.gap.npos);
}

// Returns the word behind the last number of a row, if a single space stands between them.
std::string word_behind(const number_row& row, cell_span run, std::size_t trailing) {
  if (run.size() < 2 || trailing > 0) return "";
  const line_cell& last = run.back();
  static const RE2 pattern(R"(^ ([A-Za-z\x80-\xff]+))", RE2::Latin1);
  std::string word;
  const std::size_t end = text_before(row.text, last.text).size() + last.text.size();
  RE2::PartialMatch(re2_text(row.text.substr(end)), pattern, &word);
  return word;
}

}  // namespace

data_edges trim_edges(data_columns& data) {
  data_edges edges;
  const auto drop_rows_without_bytes = [&] {
    std::erase_if(data.rows,
                  [&](const number_row* row) { return data.cells_from(*row, data.first).empty(); });
  };
  drop_rows_without_bytes();
  for (int count = 0; count < max_trimmed_columns; ++count) {
    const edge_verdict verdict = verdict_on_first(data);
    edges.doubts_first = verdict == edge_verdict::doubtful;
    if (verdict != edge_verdict::column) break;
    ++data.first;
    drop_rows_without_bytes();
  }
  for (int count = 0; count < max_trimmed_columns; ++count) {
    const edge_verdict verdict = verdict_on_last(data);
    edges.doubts_last = verdict == edge_verdict::doubtful;
    if (verdict != edge_verdict::column) break;
    const column_facts column = data.last_column();
    ++data.trailing;
    const bool is_length = data.is_length(column, data.first);
    edges.trailing.insert(edges.trailing.begin(), trailing_role(column, is_length));
    edges.left_over.reset();
    const bool is_field =
        column.mostly([&](const line_cell& cell) { return is_own_field(cell, data); });
    if (!is_length && !is_field && !column.is_counter() && !column.rises() &&
        may_be_bytes(column, data))
      edges.left_over = column;
  }
  return edges;
}

std::optional<std::uint64_t> line_with_doubtful_remark(const data_columns& data) {
  struct word_use {
    std::uint64_t line = 0;
    std::set<std::string_view> numbers;
    std::set<std::size_t> sizes;
    bool has_hex = false;
  };
  std::map<std::string, word_use> uses;
  std::map<std::size_t, std::size_t> other_sizes;  // of the lines without such a word
  for (const number_row* row : data.rows) {
    const cell_span cells = data.cells_from(*row, data.first);
    const cell_run run = read_run(cells, data.form);
    const std::string word = word_behind(*row, cells.first(run.cells), data.trailing);
    if (word.empty() || !cells[run.cells - 1].is_plain()) ++other_sizes[run.cells];
    if (word.empty()) continue;
    word_use& use = uses.try_emplace(word, word_use{row->line, {}, {}}).first->second;
    use.numbers.insert(cells[run.cells - 1].text);
    use.sizes.insert(run.cells);
    use.has_hex |= !cells[run.cells - 1].is_plain();
  }
  for (const auto& [word, use] : uses) {
    const auto is_one_too_long = [&](std::size_t size) {
      return other_sizes[size] == 0 && other_sizes[size - 1] >= 2;
    };
    // All decimal bytes look like a count, so there only a plural shows one.
    const bool varies =
        (data.form != cell_form::decimal || word.ends_with('s')) && use.numbers.size() >= 4;
    if (!use.has_hex && (varies || std::ranges::any_of(use.sizes, is_one_too_long)))
      return use.line;
  }
  return std::nullopt;
}

bool may_be_bytes(const column_facts& column, const data_columns& data) {
  const int style = style_of(data.rows[0]->cells[data.first]);
  return std::ranges::any_of(column.cells(), [&](const line_cell& cell) {
    if (cell.type != line_cell::kind::number) return false;
    if (data.form == cell_form::decimal)
      return cell.decimal() && cell.text.find('.') == cell.text.npos && cell.decimal() >= -128 &&
             cell.decimal() <= 255;
    // Some programs put 0x before the first byte only.
    const bool has_style =
        style_of(cell) == style || (style == 0 && cell.text.size() == 4 && column.label().empty());
    return has_style && read_run({&cell, 1}, cell_form::compact).cells > 0;
  });
}

bool has_can_sizes(const data_columns& data) {
  const auto fits = [&](const number_row& row) {
    const std::size_t size = read_run(data.cells_from(row, data.first), data.form).bytes.size();
    // One more may be a number of the remark.
    return is_can_size(size) || (size == 9 && data.cells_from(row, data.first).back().is_plain());
  };
  return std::ranges::all_of(data.rows, [&](const number_row* row) { return fits(*row); });
}

bool names_length(const column_facts& column) {
  static const RE2 names("^(?:len|length|dlc?|size|laenge)\\b", RE2::Latin1);
  return RE2::PartialMatch(column.label(), names);
}

// The "id" of other logs numbers a node or a row, in one or two digits.
bool names_id(const column_facts& column) {
  static const RE2 names(R"(^(?:(can|cob|arb\w*|frame|msg|std|ext)[ _-]?)?id(?:ent\w*)?\b)",
                         RE2::Latin1);
  std::string kind;
  const auto is_wide = [](const line_cell& cell) { return cell.digits().size() >= 3; };
  return RE2::PartialMatch(column.label(), names, &kind) && !column.is_counter() &&
         (kind == "can" || std::ranges::any_of(column.cells(), is_wide));
}

bool has_prefix(const line_cell& first_number) {
  return first_number.type == line_cell::kind::stamp ||
         first_number.gap.find_first_not_of(" \t") != std::string_view::npos;
}

}  // namespace troupe::logs
