#include "actors/apps/discovery/pipeline/formats/format_diff.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/apps/discovery/pipeline/formats/format_rows.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

namespace troupe::formats {

namespace {

using operation = format_change::operation;

constexpr std::size_t max_cells = std::size_t{1} << 24;  // of the table that aligns two bodies

/// A row with the parts that are compared.
struct keyed_row {
  format_row row;
  std::string key;     // depth and shape
  std::string values;  // of a constant, an enumeration or tags; sorted
};

std::string values_of(const format_row& row) {
  if (row.values == nullptr) return {};
  std::vector<std::string> known;
  for (const auto& value : *row.values) known.push_back(value.bytes);
  std::sort(known.begin(), known.end());
  return join(known, ", ", [](std::string_view value) { return to_hex(value); });
}

/// Returns for each type the keyword values that select it. "others" marks the fallback type.
std::vector<std::string> selection_by_type(const format& format) {
  std::vector<std::string> text(format.types.size());
  for (const auto& [tuple, type] : format.type_selector.types) {
    auto& selection = text[type];
    if (!selection.empty()) selection += "; ";
    selection += join(tuple, " | ", [](std::string_view value) {
      return value.empty() ? "none" : to_hex(value);
    });
  }
  auto& fallback = text[format.type_selector.fallback];
  fallback.append(fallback.empty() ? "others" : "; others");
  return text;
}

std::vector<keyed_row> keyed_rows_of(const body& elements) {
  std::vector<keyed_row> keyed_rows;
  for (auto& row : rows_of(elements)) {
    auto key = std::to_string(row.depth) + ' ' + row.shape;
    auto values = values_of(row);
    keyed_rows.push_back({std::move(row), std::move(key), std::move(values)});
  }
  return keyed_rows;
}

std::string describe_row(const keyed_row& keyed) {
  std::string text = keyed.row.kind;
  if (!keyed.row.width.empty()) text.append(", bytes: ").append(keyed.row.width);
  if (!keyed.row.order.empty()) text.append(", ").append(keyed.row.order).append(" endian");
  if (!keyed.row.relation.empty()) text.append(", ").append(keyed.row.relation);
  return text;
}

/// Returns the positions in `a` and `b` of their longest common subsequence.
std::vector<std::pair<std::size_t, std::size_t>> aligned(const std::vector<keyed_row>& a,
                                                         const std::vector<keyed_row>& b) {
  std::size_t begin = 0;
  while (begin < std::min(a.size(), b.size()) && a[begin].key == b[begin].key) ++begin;
  std::size_t end = 0;
  while (end < std::min(a.size(), b.size()) - begin &&
         a[a.size() - 1 - end].key == b[b.size() - 1 - end].key)
    ++end;
  std::vector<std::pair<std::size_t, std::size_t>> pairs;
  for (std::size_t i = 0; i < begin; ++i) pairs.emplace_back(i, i);
  const auto rows = a.size() - begin - end;
  const auto columns = b.size() - begin - end;
  if (rows > 0 && columns > 0 && (rows + 1) * (columns + 1) <= max_cells) {
    std::vector<std::uint32_t> common_lengths((rows + 1) * (columns + 1));
    const auto length_at = [&](std::size_t i, std::size_t j) -> std::uint32_t& {
      return common_lengths[i * (columns + 1) + j];
    };
    for (auto i = rows; i-- > 0;)
      for (auto j = columns; j-- > 0;)
        length_at(i, j) = a[begin + i].key == b[begin + j].key
                              ? length_at(i + 1, j + 1) + 1
                              : std::max(length_at(i + 1, j), length_at(i, j + 1));
    for (std::size_t i = 0, j = 0; i < rows && j < columns;) {
      if (a[begin + i].key == b[begin + j].key)
        pairs.emplace_back(begin + i++, begin + j++);
      else if (length_at(i + 1, j) >= length_at(i, j + 1))
        ++i;
      else
        ++j;
    }
  }
  for (auto i = end; i-- > 0;) pairs.emplace_back(a.size() - 1 - i, b.size() - 1 - i);
  return pairs;
}

class comparison {
 public:
  std::vector<format_change> run(const format& before, const format& after) {
    compare_selection(before, after);
    std::vector<bool> matched(before.types.size());
    const auto partner = find_partners(before, after);
    const auto old_picks = selection_by_type(before);
    const auto new_picks = selection_by_type(after);
    for (std::size_t i = 0; i < after.types.size(); ++i) {
      const auto& type = after.types[i];
      if (!partner[i]) {
        changes_.push_back({.kind = operation::added,
                            .type = type.name,
                            .field = {},
                            .before = {},
                            .after = "message type"});
        continue;
      }
      matched[*partner[i]] = true;
      if (const auto& old_pick = old_picks[*partner[i]]; old_pick != new_picks[i])
        changes_.push_back({.kind = operation::values,
                            .type = type.name,
                            .field = {},
                            .before = old_pick,
                            .after = new_picks[i]});
      compare_bodies(before.types[*partner[i]], type);
    }
    for (std::size_t i = 0; i < before.types.size(); ++i)
      if (!matched[i])
        changes_.push_back({.kind = operation::removed,
                            .type = before.types[i].name,
                            .field = {},
                            .before = "message type",
                            .after = {}});
    return std::move(changes_);
  }

 private:
  static std::string keywords_of(const format& format) {
    const auto text = join(format.type_selector.keywords, ", ", describe);
    return text.empty() ? "one type" : "by " + text;
  }

  void compare_selection(const format& before, const format& after) {
    if (before.type_selector.keywords == after.type_selector.keywords) return;
    changes_.push_back({.kind = operation::retyped,
                        .type = {},
                        .field = {},
                        .before = keywords_of(before),
                        .after = keywords_of(after)});
  }

  using partners = std::vector<std::optional<std::size_t>>;  // old type by new type

  static partners find_partners(const format& before, const format& after) {
    partners found(after.types.size());
    std::vector<bool> taken(before.types.size());
    const auto pair_up = [&](std::size_t old_type, std::size_t new_type) {
      if (found[new_type] || taken[old_type]) return;
      found[new_type] = old_type;
      taken[old_type] = true;
    };
    if (before.type_selector.keywords == after.type_selector.keywords) {
      for (const auto& [tuple, type] : after.type_selector.types)
        if (const auto same = before.type_selector.types.find(tuple);
            same != before.type_selector.types.end())
          pair_up(same->second, type);
    }
    for (std::size_t i = 0; i < after.types.size(); ++i)
      for (std::size_t j = 0; j < before.types.size(); ++j)
        if (after.types[i].name == before.types[j].name) pair_up(j, i);
    return found;
  }

  void compare_bodies(const message_type& before, const message_type& after) {
    const auto a = keyed_rows_of(before.elements);
    const auto b = keyed_rows_of(after.elements);
    std::vector<std::size_t> removed;
    std::vector<std::size_t> added;
    std::size_t i = 0;
    std::size_t j = 0;
    const auto report_gap = [&](std::size_t to_i, std::size_t to_j) {
      for (; i < to_i && j < to_j; ++i, ++j) report_replaced(after.name, a[i], b[j]);
      for (; i < to_i; ++i) removed.push_back(i);
      for (; j < to_j; ++j) added.push_back(j);
    };
    for (const auto& [at_i, at_j] : aligned(a, b)) {
      report_gap(at_i, at_j);
      if (a[at_i].values != b[at_j].values)
        changes_.push_back({.kind = operation::values,
                            .type = after.name,
                            .field = b[at_j].row.name,
                            .before = a[at_i].values,
                            .after = b[at_j].values});
      i = at_i + 1;
      j = at_j + 1;
    }
    report_gap(a.size(), b.size());
    report_moved(after.name, a, b, removed, added);
  }

  void report_replaced(const std::string& type, const keyed_row& before, const keyed_row& after) {
    const bool same_kind = before.row.kind == after.row.kind;
    changes_.push_back({.kind = same_kind ? operation::resized : operation::retyped,
                        .type = type,
                        .field = after.row.name,
                        .before = describe_row(before),
                        .after = describe_row(after)});
  }

  void report_moved(const std::string& type, const std::vector<keyed_row>& a,
                    const std::vector<keyed_row>& b, const std::vector<std::size_t>& removed,
                    std::vector<std::size_t> added) {
    for (const auto i : removed) {
      const auto same = std::find_if(added.begin(), added.end(),
                                     [&](std::size_t j) { return a[i].key == b[j].key; });
      if (same == added.end()) {
        changes_.push_back({.kind = operation::removed,
                            .type = type,
                            .field = a[i].row.name,
                            .before = describe_row(a[i]),
                            .after = {}});
        continue;
      }
      changes_.push_back({.kind = operation::moved,
                          .type = type,
                          .field = b[*same].row.name,
                          .before = "element " + std::to_string(i),
                          .after = "element " + std::to_string(*same)});
      added.erase(same);
    }
    for (const auto j : added)
      changes_.push_back({.kind = operation::added,
                          .type = type,
                          .field = b[j].row.name,
                          .before = {},
                          .after = describe_row(b[j])});
  }

  std::vector<format_change> changes_;
};

}  // namespace

std::string_view to_string(format_change::operation kind) noexcept {
  switch (kind) {
    case operation::added: return "added";
    case operation::removed: return "removed";
    case operation::moved: return "moved";
    case operation::retyped: return "retyped";
    case operation::resized: return "resized";
    case operation::values: break;
  }
  return "values";
}

std::vector<format_change> changes_between(const format& before, const format& after) {
  return comparison().run(before, after);
}

std::string to_text(const format_change& change) {
  std::string line(to_string(change.kind));
  line.resize(9, ' ');
  line += change.type.empty() ? "the choice of types" : change.type;
  if (!change.field.empty()) line += '.' + change.field;
  line += ": ";
  if (!change.before.empty()) line += change.before;
  if (!change.before.empty() && !change.after.empty()) line += " -> ";
  return line + change.after;
}

}  // namespace troupe::formats
