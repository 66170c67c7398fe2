#include "runtime/apps/discovery/cli/report/checksum_report.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/cli/text_width.hpp"

namespace troupe::cli {
namespace {

std::string checksum_position_text(const checksum_relation& rule, std::size_t message_size,
                                   const parser::parse_tree::leaf& leaf) {
  const auto behind = message_size - leaf.offset - leaf.size;
  const bool is_partial = rule.bits < 8;
  const bool is_in_range = !rule.ends_at_field && behind >= rule.skip_at_end;
  const bool is_at_offset =
      rule.ends_at_field || behind >= rule.skip_at_end + (is_partial ? 1U : 0U);
  auto text =
      is_partial
          ? concat({"the bits 0x", hex_number(parser::checksum_mask(rule), 2), " of the byte"})
          : counted(leaf.size, "byte");
  if (is_at_offset) {
    text += " at offset " + std::to_string(leaf.offset);
  } else {
    text += behind == 0 ? " at the end" : " before the last " + counted(behind, "byte");
  }
  if (rule.bits > 8) text += leaf.order == byte_order::big ? ", big-endian" : ", little-endian";
  return is_in_range && rule.from <= leaf.offset ? text + "; they count as zero" : text;
}

void add_to_tally(checksum_tally& tally, std::span<const std::uint8_t> bytes,
                  const parser::parse_tree::leaf& leaf, std::uint64_t origin) {
  const auto& rule = tally.source->sums.value();
  const auto covered = parser::covered_bytes(rule, bytes, leaf.offset);
  if (covered.empty()) return;
  if (!parser::checksum_holds(rule, bytes, leaf.offset, leaf.size, leaf.order))
    return tally.wrong.push_back(origin);
  if (++tally.right > 1) return;
  const auto stored = bytes.subspan(leaf.offset, leaf.size);
  tally.position = checksum_position_text(rule, bytes.size(), leaf);
  tally.example = concat(
      {hex_bytes(covered, 32), " gives 0x",
       hex_number(parser::stored_checksum(rule, stored, leaf.order).value(), (rule.bits + 3) / 4),
       ", written as ", to_hex(stored, " ")});
}

bool has_checksum(const format& inferred) {
  bool is_found = false;
  for (const auto& type : inferred.types)
    parser::for_each_leaf<field>(type.elements,
                                 [&](const field& leaf) { is_found = is_found || leaf.sums; });
  return is_found;
}

}  // namespace

std::vector<checksum_tally> tally_checksums(const traffic_group& group, const format& inferred) {
  if (!has_checksum(inferred)) return {};
  std::vector<checksum_tally> tallies;
  const auto reader = parser::message_parser::borrowing(inferred);
  parser::parse_tree tree;
  for (const auto& message : group.messages) {
    reader.parse_into(tree, group.payload(message), message.dir);
    for (const auto& leaf : tree.leaves) {
      if (leaf.source == nullptr || !leaf.source->sums) continue;
      const auto known = std::ranges::find(tallies, leaf.source->sums,
                                           [](const auto& tally) { return tally.source->sums; });
      add_to_tally(
          known != tallies.end() ? *known : tallies.emplace_back(checksum_tally{leaf.source}),
          tree.bytes, leaf, message.source);
    }
  }
  return tallies;
}

std::string tally_text(const checksum_tally& tally, const traffic_group& group,
                       const format& inferred, std::size_t width) {
  std::string text;
  const auto add = [&](std::string label, const std::string& content) {
    if (content.empty()) return;
    for (const auto& part : wrapped(content, std::max(width, 2 * label.size()) - label.size()))
      text += concat({std::exchange(label, std::string(label.size(), ' ')), part, "\n"});
  };
  const auto& rule = tally.source->sums.value();
  const auto checked = tally.right + tally.wrong.size();
  add("", parser::describe(rule));
  add("  stands in   ", tally.position);
  add("  parameters  ", parser::checksum_parameters(rule));
  add("  right in    ", concat({std::to_string(tally.right), " of ", counted(checked, "message")}));
  if (checked < group.messages.size())
    add("  absent in   ", counted(group.messages.size() - checked, "other message"));
  if (!tally.wrong.empty())
    add("  wrong in    ",
        concat(
            {group.l4 == transport::none ? "line " : "packet ",
             truncated(join(tally.wrong, ", ", [](auto origin) { return std::to_string(origin); }),
                       60)}));
  if (tally.source->unlisted)
    add("  note        ",
        "some flows or sizes of messages compute it differently, so it is not validated");
  if (inferred.escapes) add("  beforehand  ", parser::describe(*inferred.escapes));
  add("  example     ", tally.example);
  return text;
}

}  // namespace troupe::cli
