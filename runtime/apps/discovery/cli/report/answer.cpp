// The first lines of the report on a group: its checksum, its encoding, what varies, and what to run next.

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "runtime/apps/discovery/cli/report/field_text.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_facts.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/apps/discovery/cli/report/group_role.hpp"
#include "runtime/apps/discovery/cli/report/shell_word.hpp"
#include "runtime/apps/discovery/cli/report/value_tree.hpp"

namespace troupe::cli {
namespace {

// These keep the answer within one screen. The sections below it have the rest.
constexpr std::size_t max_answer_entries = 3;
constexpr std::size_t max_varying_parts = 5;

/// Returns "label: text", with further entries and lines below the first.
std::string labelled_lines(std::string_view label, std::vector<std::string> entries,
                           const style& style) {
  if (entries.size() > max_answer_entries) {
    const std::size_t omitted = entries.size() - max_answer_entries;
    entries.resize(max_answer_entries);
    entries.push_back(concat({"and ", std::to_string(omitted), " more below"}));
  }
  const std::string indent(label.size() + 2, ' ');
  const std::string hanging = entries.size() > 1 ? "  " : "";
  const std::size_t width = style.width - indent.size() - hanging.size();
  std::string text;
  for (const std::string& entry : entries)
    text +=
        concat({text.empty() ? paint(style, ink::dim, concat({label, ": "})) : indent,
                join(wrapped(clean_text(entry), width), concat({"\n", indent, hanging})), "\n"});
  return text;
}

/// The search of `discover` tries all that `troupe checksum` does only in short messages.
bool may_have_missed_checksum(const group_view& view) {
  constexpr std::uint32_t max_searched_bytes = 32;
  const auto is_long = [](const message& entry) { return entry.size > max_searched_bytes; };
  return view.result->mode != quality_mode::accurate || view.result->partial ||
         std::ranges::any_of(view.input->messages, is_long);
}

std::vector<std::string> checksum_entries(const group_view& view, const group_facts& facts) {
  if (facts.checksums.empty())
    return {may_have_missed_checksum(view) ? "none found in a short search" : "none found"};
  std::vector<std::string> entries;
  entries.reserve(facts.checksums.size());
  for (const checksum_tally& tally : facts.checksums)
    entries.push_back(
        concat({parser::describe(tally.source->sums.value()), " (", std::to_string(tally.right),
                " of ", counted(tally.right + tally.wrong.size(), "message"), ")"}));
  return entries;
}

std::string with_type_name(const std::string& name, const format& grammar, std::string_view text) {
  return concat({name.empty() || grammar.types.size() == 1 ? "" : name + ": ", text});
}

std::vector<std::string> encoding_entries(const format& grammar, const group_facts& facts) {
  std::vector<std::string> entries;
  for (const encodings::encoded_type& tree : facts.encoded) {
    const std::string part = concat({" (", std::to_string(tree.decoded.size()), " of ",
                                     counted(tree.message_count, "message"), ")"});
    entries.push_back(with_type_name(
        tree.name, grammar,
        describe(tree.where) + (tree.decoded.size() < tree.message_count ? part : "")));
  }
  return entries;
}

std::vector<std::string> undecoded_entries(const traffic_group& group, const group_facts& facts) {
  const std::size_t count = encodings::count_undecoded(group, facts.encoded);
  if (facts.encoded.empty() || count == 0) return {};
  return {concat({std::to_string(count), " of ", counted(group.messages.size(), "message")})};
}

/// Lengths, checksums and the fields that select the type follow from the others.
bool carries_changing_data(const field& leaf) {
  const bool is_derived = leaf.sums || leaf.measures || leaf.name.starts_with("type");
  const bool is_constant = leaf.kind == field_kind::constant || leaf.kind == field_kind::padding ||
                           leaf.values.size() == 1 ||
                           (leaf.minimum && leaf.minimum == leaf.maximum);
  return !is_derived && !is_constant;
}

/// Returns "byte 3 (0 to 19)". A field has its name instead if it moves, or if the user has named it.
std::string varying_field_text(const field& leaf, const body& enclosing,
                               std::optional<std::uint32_t> offset, const traffic_group& group) {
  constexpr std::size_t max_content_columns = 20;
  std::string subject = leaf.name;
  if (offset && std::ranges::count(group.hints, leaf.name, &field_hint::name) == 0)
    subject = leaf.size.kind == size_rule::method::fixed
                  ? concat({leaf.size.bytes == 1 ? "byte " : "bytes ",
                            position_text({.offset = *offset, .width = leaf.size.bytes})})
                  : concat({"bytes from ", std::to_string(*offset)});
  std::string content = content_text(leaf, enclosing);
  if (content.empty() || content.size() > max_content_columns || leaf.kind == field_kind::opaque)
    content = leaf.values.empty() ? std::string(to_string(leaf.kind))
                                  : counted(leaf.values.size(), "value");
  return concat({subject, " (", content, ")"});
}

/// Lists the elements that vary among the first `count` of a body.
std::vector<std::string> varying_parts(const body& elements, std::size_t count,
                                       const traffic_group& group) {
  std::vector<std::string> parts;
  std::optional<std::uint32_t> offset = 0;
  for (std::uint32_t index = 0; index < count; ++index) {
    const auto* leaf = std::get_if<field>(&elements[index].node);
    if (leaf == nullptr) {
      parts.push_back(name_in(elements, index));
    } else if (carries_changing_data(*leaf)) {
      parts.push_back(varying_field_text(*leaf, elements, offset, group));
    }
    const bool is_fixed = leaf != nullptr && leaf->size.kind == size_rule::method::fixed;
    offset = offset && is_fixed ? std::optional(*offset + leaf->size.bytes) : std::nullopt;
  }
  return parts;
}

std::string varying_text(const message_type& type, const encodings::encoded_type* tree,
                         const traffic_group& group) {
  const std::size_t count =
      tree == nullptr ? type.elements.size() : leading_fields(type.elements, tree->where.begin);
  std::vector<std::string> parts = varying_parts(type.elements, count, group);
  if (parts.size() > max_varying_parts) {
    const std::size_t omitted = parts.size() - max_varying_parts;
    parts.resize(max_varying_parts);
    parts.back() += concat({" and ", std::to_string(omitted), " more"});
  }
  const std::string paths = tree == nullptr ? "" : varying_paths_text(*tree, 2 * max_varying_parts);
  if (!paths.empty())
    parts.push_back(concat({paths.find(", ") == std::string::npos ? "value " : "values ", paths}));
  return join(parts, ", ");
}

std::vector<std::string> varying_entries(const traffic_group& group, const format& grammar,
                                         const group_facts& facts) {
  const auto is_like_first = [&](const message& entry) {
    return std::ranges::equal(group.payload(entry), group.payload(group.messages.front()));
  };
  if (std::ranges::all_of(group.messages, is_like_first)) return {};
  std::vector<std::string> entries;
  std::vector<const encodings::encoded_type*> listed_trees;
  for (const std::size_t index : by_frequency(grammar)) {
    const message_type& type = grammar.types[index];
    const encodings::encoded_type* tree = facts.tree_of(index);
    if (tree == nullptr ? type.seen < 2 : std::ranges::count(listed_trees, tree) > 0) continue;
    if (tree != nullptr) listed_trees.push_back(tree);
    if (const std::string text = varying_text(type, tree, group); !text.empty())
      entries.push_back(with_type_name(tree == nullptr ? type.name : tree->name, grammar, text));
  }
  return entries;
}

/// Says why no type has bytes that vary.
std::string unvarying_text(const format& grammar) {
  if (std::ranges::count(grammar.types, 1U, &message_type::seen) > 0)
    return "unknown, since there are too few messages of each type";
  return grammar.types.size() > 1 ? "only the message type" : "nothing";
}

struct next_step {
  std::string purpose;
  std::string command;
  std::string arguments = {};
};

std::string next_lines(const group_view& view, const std::vector<next_step>& steps,
                       const style& style) {
  const auto& [program, input, has_several_groups] = view.command;
  // The commands take a whole CAN bus, and the groups within ciphertext have other names than it has.
  const bool names_group =
      has_several_groups && view.input->l4 != transport::can && !is_ciphertext(*view.input);
  const std::string group = names_group ? concat({" --group ", shell_word(view.input->name)}) : "";
  std::string text = labelled_lines("next", {join(steps, ", or ", &next_step::purpose)}, style);
  // A command is not wrapped, so that it can be copied.
  for (const next_step& step : steps)
    text += concat({"      ", program, " ", step.command, " ", input, group, step.arguments, "\n"});
  return text;
}

std::vector<next_step> next_steps(const group_view& view, const group_facts& facts, bool varies) {
  std::vector<next_step> steps;
  const auto is_protobuf = [](const encodings::encoded_type& tree) {
    return tree.where.kind == encodings::encoding::protobuf;
  };
  if (view.input->l4 == transport::can) {
    steps.push_back({"write a DBC file", "discover", " --format dbc"});
  } else if (!facts.checksums.empty()) {
    steps.push_back({"get code for the checksum", "checksum"});
  } else if (std::ranges::any_of(facts.encoded, is_protobuf)) {
    steps.push_back({"write a schema", "discover", " --format proto"});
  } else if (varies && facts.encoded.empty() && may_have_missed_checksum(view)) {
    steps.push_back({"search longer for a checksum", "checksum"});
  }
  const bool has_times = std::ranges::any_of(
      view.input->messages, [](const message& entry) { return entry.since_start.count() != 0; });
  if (varies) {
    steps.push_back({"find a value that the device displays", "locate",
                     has_times ? " --values readings.csv" : " --value NUMBER"});
  } else {
    steps.push_back({"compare with a capture of another state", "compare", " OTHER_FILE"});
  }
  return steps;
}

std::string content_lines(const findings& found, const style& style) {
  if (!found.stats || found.stats->content != content_kind::encrypted) return {};
  return labelled_lines(
      "content", {"encrypted or random; Troupe decrypts only TLS, with --tls-keys FILE"}, style);
}

}  // namespace

std::string encrypted_lines(const traffic_group& group, const style& style) {
  if (group.layers.encrypted.empty()) return {};
  std::string text;
  for (const std::string& part : wrapped(clean_text(group.layers.encrypted), style.width))
    text += paint(style, ink::doubtful, part) + '\n';
  return text;
}

std::string answer_section(const group_view& view, const group_facts& facts, const style& style) {
  const findings& found = view.result->found;
  std::string text = encrypted_lines(*view.input, style);
  if (is_ciphertext(*view.input)) {
    if (view.command.input.find(" --tls-keys ") != std::string::npos) return text;
    return text + next_lines(view,
                             {{"decrypt it with your key log", "discover", " --tls-keys keys.log"}},
                             style);
  }
  text += content_lines(found, style);
  if (!found.grammar) return text;
  text += labelled_lines("checksum", checksum_entries(view, facts), style);
  text += labelled_lines("encoding", encoding_entries(*found.grammar, facts), style);
  text += labelled_lines("not decoded", undecoded_entries(*view.input, facts), style);
  const std::vector<std::string> varying = varying_entries(*view.input, *found.grammar, facts);
  text += labelled_lines(
      "varies", varying.empty() ? std::vector{unvarying_text(*found.grammar)} : varying, style);
  return text + next_lines(view, next_steps(view, facts, !varying.empty()), style);
}

}  // namespace troupe::cli
