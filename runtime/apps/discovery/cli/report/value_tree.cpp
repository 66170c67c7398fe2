#include "runtime/apps/discovery/cli/report/value_tree.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/utc_time.hpp>

#include <algorithm>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

struct leaf_row {
  const encodings::tree_node* node = nullptr;
  encodings::value_summary summary;
  std::size_t absences = 0;
  bool varies = false;
};

std::vector<leaf_row> leaf_rows(const encodings::value_tree& tree) {
  std::vector<leaf_row> rows;
  for (const encodings::tree_node* node : tree.leaves()) {
    leaf_row& row = rows.emplace_back(leaf_row{.node = node,
                                               .summary = encodings::summary_of(*node),
                                               .absences = tree.absences_of(*node)});
    row.varies = row.summary.distinct > 1 || row.absences > 0;
  }
  return rows;
}

bool is_late_item(const encodings::value_tree& tree, const encodings::tree_node* node) {
  constexpr std::uint32_t shown_items = 4;
  for (; node != tree.nodes().data(); node = &tree.nodes()[node->parent])
    if (node->position >= shown_items &&
        tree.nodes()[node->parent].children.size() > shown_items * 2UL)
      return true;
  return false;
}

/// Returns seconds since 1970 as in RFC 3339, or as they are if they lie outside of the years 1970 to 9999.
std::string leaf_time_text(std::string_view seconds) {
  constexpr double year_10000 = 253'402'300'800;
  const bool has_exponent = seconds.find('e') != std::string_view::npos;
  const std::size_t point =
      has_exponent ? seconds.size() : std::min(seconds.find('.'), seconds.size());
  const auto number = parse_number<double>(seconds.substr(0, point));
  if (!number || seconds.starts_with('-') || !(*number < year_10000))
    return concat({seconds, " s"});
  return concat(
      {format_utc(static_cast<std::int64_t>(*number), "%FT%T"), seconds.substr(point, 4), "Z"});
}

std::string leaf_value_text(encodings::value_kind kind, std::string_view text) {
  if (kind == encodings::value_kind::time) return leaf_time_text(text);
  if (kind == encodings::value_kind::text) return cli::quoted(text, 32);
  if (kind != encodings::value_kind::bytes) return std::string(text);
  if (text.empty()) return "empty";
  return text.size() >= 4 && std::ranges::all_of(text, is_printable) ? cli::quoted(text, 32)
                                                                     : hex_bytes(text, 10);
}

std::string leaf_values_text(const leaf_row& row) {
  const encodings::value_summary& summary = row.summary;
  const auto text_of = [&](std::string_view text) { return leaf_value_text(row.node->kind, text); };
  if (summary.distinct == 1)
    return concat({row.varies ? "" : "always ", text_of(summary.examples.front())});
  if (summary.distinct > 2 && !summary.minimum.empty())
    return concat({text_of(summary.minimum), " to ", text_of(summary.maximum)});
  if (summary.distinct == summary.examples.size()) return join(summary.examples, ", ", text_of);
  return concat({join(std::span(summary.examples).first(2), ", ", text_of), " and ",
                 std::to_string(summary.distinct - 2), " more"});
}

std::string leaf_table(const encodings::encoded_type& type, std::span<const leaf_row> rows,
                       const style& style) {
  table lines({{"path"}, {"kind"}, {"values", false, true}});
  for (const leaf_row& row : rows) {
    std::string values = leaf_values_text(row);
    const bool is_zero = type.where.kind == encodings::encoding::protobuf &&
                         encodings::is_number(row.node->kind) && !row.node->position;
    if (row.absences > 0)
      values += concat({"; absent", is_zero ? " (0)" : "", " in ", std::to_string(row.absences)});
    lines.add({{row.node->path, row.varies ? ink::strong : ink::plain},
               {std::string(to_string(row.node->kind))},
               {values}});
  }
  return lines.empty() ? "" : lines.text(style, 2);
}

std::string paths_text(std::span<const leaf_row> rows, std::size_t max_paths) {
  const auto shown = rows.first(std::min(rows.size(), max_paths));
  std::string text = join(shown, ", ", [](const leaf_row& row) { return row.node->path; });
  if (shown.size() < rows.size())
    text += concat({" and ", std::to_string(rows.size() - shown.size()), " more"});
  return text;
}

std::string tree_line(std::string_view text, ink meaning, const style& style) {
  std::string lines;
  for (const std::string& part : wrapped(std::string(text), style.width - 2))
    lines += concat({"  ", paint(style, meaning, part), "\n"});
  return lines;
}

std::string limit_of_tag(const encodings::tree_node& node) {
  const bool is_big_integer = node.unapplied_tag == 2U || node.unapplied_tag == 3U;
  if (!is_big_integer || node.kind != encodings::value_kind::bytes) return "";
  return concat({" (over the limit of ", std::to_string(encodings::limit::big_integer_bytes),
                 " bytes for a number)"});
}

std::string unapplied_tags_note(const encodings::value_tree& tree, const style& style) {
  constexpr std::size_t max_tags = 8;
  std::vector<std::string> tags;
  for (const encodings::tree_node& node : tree.nodes())
    if (node.unapplied_tag)
      tags.push_back(concat({std::to_string(*node.unapplied_tag), " at ",
                             node.path.empty() ? "the top" : node.path, limit_of_tag(node)}));
  if (tags.empty()) return "";
  if (tags.size() > max_tags) {
    tags[max_tags] = concat({"and ", std::to_string(tags.size() - max_tags), " more"});
    tags.resize(max_tags + 1);
  }
  return tree_line(
      "tags that are not applied, and may change what a value means: " + join(tags, ", "),
      ink::doubtful, style);
}

}  // namespace

std::string value_tree_text(const encodings::encoded_type& type, const style& style) {
  constexpr std::size_t max_constant_rows = 3;
  constexpr std::size_t max_constant_paths = 16;
  std::vector<leaf_row> rows = leaf_rows(type.tree);
  std::vector<leaf_row> constants;
  std::ranges::copy_if(rows, std::back_inserter(constants),
                       [](const leaf_row& row) { return !row.varies; });
  const std::size_t varying = rows.size() - constants.size();
  std::string text =
      tree_line(concat({describe(type.where), ": ", counted(rows.size(), "value"), ", ",
                        std::to_string(varying), varying == 1 ? " varies" : " vary"}),
                ink::strong, style);
  std::string notes;
  if (!style.show_all && constants.size() > max_constant_rows) {
    std::erase_if(rows, [](const leaf_row& row) { return !row.varies; });
    notes += tree_line("constant: " + paths_text(constants, max_constant_paths), ink::dim, style);
  }
  const std::size_t late = std::erase_if(rows, [&](const leaf_row& row) {
    return !style.show_all && is_late_item(type.tree, row.node);
  });
  if (late > 0)
    notes += tree_line(concat({"--full has ", counted(late, "more value"), " in lists"}), ink::dim,
                       style);
  if (type.decoded.size() < type.message_count)
    notes += tree_line(concat({std::to_string(type.message_count - type.decoded.size()), " of ",
                               counted(type.message_count, "message"),
                               " did not decode: other content, damaged, or beyond the limits of ",
                               std::to_string(encodings::limit::depth), " levels and ",
                               std::to_string(encodings::limit::values_per_message), " values"}),
                       ink::doubtful, style);
  if (type.tree.is_cut())
    notes += tree_line(concat({"values were left out: a tree has at most ",
                               std::to_string(encodings::limit::tree_nodes), " paths and ",
                               std::to_string(encodings::limit::tree_occurrences), " values"}),
                       ink::doubtful, style);
  return concat(
      {text, leaf_table(type, rows, style), notes, unapplied_tags_note(type.tree, style)});
}

std::string varying_paths_text(const encodings::encoded_type& type, std::size_t max_paths) {
  std::vector<leaf_row> rows = leaf_rows(type.tree);
  std::erase_if(rows, [](const leaf_row& row) { return !row.varies; });
  return paths_text(rows, max_paths);
}

}  // namespace troupe::cli
