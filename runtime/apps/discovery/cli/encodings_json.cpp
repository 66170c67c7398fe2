#include "runtime/apps/discovery/cli/encodings_json.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>

#include <nlohmann/json.hpp>

#include "actors/apps/discovery/pipeline/encodings/encoded_types.hpp"

namespace troupe::cli {
namespace {

/// Numbers are texts, since many have more digits than readers of JSON keep.
nlohmann::ordered_json leaf_json(const encodings::value_tree& tree,
                                 const encodings::tree_node& leaf) {
  constexpr std::size_t max_example_bytes = 128;
  const encodings::value_summary summary = summary_of(leaf);
  nlohmann::ordered_json out{{"path", leaf.path},
                             {"kind", std::string(to_string(leaf.kind))},
                             {"seen", leaf.occurrences.size()},
                             {"absent", tree.absences_of(leaf)},
                             {"distinct", summary.distinct},
                             {"first_offset", leaf.occurrences.front().offset}};
  for (const std::string_view example : summary.examples) {
    const std::string_view start = example.substr(0, max_example_bytes);
    out["examples"].push_back(leaf.kind == encodings::value_kind::bytes ? to_hex(start)
                                                                        : clean_text(start));
  }
  if (!summary.minimum.empty()) {
    out["minimum"] = summary.minimum;
    out["maximum"] = summary.maximum;
  }
  return out;
}

nlohmann::ordered_json encoded_type_json(const encodings::encoded_type& type,
                                         const format& inferred) {
  nlohmann::ordered_json out{{"encoding", std::string(to_string(type.where.kind))},
                             {"description", describe(type.where)},
                             {"begin", type.where.begin},
                             {"trailer", type.where.trailer},
                             {"messages", type.message_count},
                             {"decoded", type.decoded.size()},
                             {"evidence_bits", type.evidence_bits},
                             {"is_cut", type.tree.is_cut()}};
  for (const encodings::tree_node& node : type.tree.nodes())
    if (node.unapplied_tag)
      out["unapplied_tags"].push_back({{"path", node.path}, {"tag", *node.unapplied_tag}});
  if (type.where.varint_offset) out["varint_offset"] = *type.where.varint_offset;
  if (const encodings::tag_shape& shape = type.where.shape;
      type.where.kind == encodings::encoding::tag_list)
    out["item"] = {{"tag_bytes", shape.tag_bytes},
                   {"length_bytes", shape.length_bytes},
                   {"order", shape.order == byte_order::big ? "big" : "little"},
                   {"counted_head_bytes", shape.counted_head_bytes},
                   {"has_length_first", shape.has_length_first}};
  for (const std::uint32_t index : type.types) out["types"].push_back(inferred.types[index].name);
  for (const encodings::tree_node* leaf : type.tree.leaves())
    out["values"].push_back(leaf_json(type.tree, *leaf));
  return out;
}

}  // namespace

std::string json_with_encodings(const wire::discover_response& response) {
  std::string text = wire::to_json(response, true);
  nlohmann::ordered_json document;
  for (std::size_t index = 0; index < response.groups.size(); ++index) {
    const wire::group_result& group = response.groups[index];
    if (!group.outcome || !*group.outcome || !(*group.outcome)->found.grammar) continue;
    const format& inferred = *(*group.outcome)->found.grammar;
    for (const encodings::encoded_type& type :
         encodings::find_encoded_types(*group.input, inferred)) {
      if (document.is_null()) document = nlohmann::ordered_json::parse(text);
      document["results"][index]["encodings"].push_back(encoded_type_json(type, inferred));
    }
  }
  if (!document.is_null()) text = document.dump(1) + '\n';
  return text;
}

}  // namespace troupe::cli
