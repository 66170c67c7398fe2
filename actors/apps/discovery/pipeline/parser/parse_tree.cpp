#include "actors/apps/discovery/pipeline/parser/parse_tree.hpp"

namespace troupe::parser {

void parse_tree::clear() {
  type = {};
  unescaped.reset();
  leaves.clear();
  path_nodes.clear();
  extents.clear();
  bodies.clear();
  error.reset();
  path_nodes.push_back({});
}

std::string parse_tree::path_of(const leaf& parsed_leaf) const {
  return path_of(parsed_leaf.parent, parsed_leaf.name, parsed_leaf.index);
}

std::string parse_tree::path_of(std::uint32_t parent, std::string_view name,
                                std::uint32_t index) const {
  std::string path;
  if (parent != 0)
    path = path_of(path_nodes[parent].parent, path_nodes[parent].name, path_nodes[parent].index);
  if (!path.empty() && !name.empty()) path += '.';
  path += name;
  if (index != none) path += '[' + std::to_string(index) + ']';
  return path;
}

}  // namespace troupe::parser
