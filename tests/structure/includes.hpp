#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "tests/structure/source_tree.hpp"

namespace troupe::structure {

inline std::string location_of(std::string_view path, std::size_t line) {
  return std::string(path) + ":" + std::to_string(line);
}

/// Calls `visit(path, include)` for each include of each C++ file.
inline void for_each_include(
    const source_tree& tree,
    const std::function<void(const std::string&, const include_line&)>& visit) {
  for (const auto& [path, lines] : tree) {
    if (!is_cpp(path)) continue;
    for (const auto& include : includes_of(lines)) visit(path, include);
  }
}

/// The file that an include names, if it is one of this project.
inline std::string path_of(const include_line& include) {
  return include.quoted ? include.target : "runtime/include/" + include.target;
}

/// The chain of includes by which `path` includes CAF, such as "troupe/module/caf.hpp > caf/all.hpp".
inline std::optional<std::string> include_chain_to_caf(const source_tree& tree,
                                                       const std::string& path,
                                                       std::set<std::string>& seen) {
  const auto file = tree.find(path);
  if (file == tree.end() || !seen.insert(path).second) return std::nullopt;
  for (const auto& include : includes_of(file->second)) {
    if (include.target.starts_with("caf/")) return include.target;
    if (const auto chain = include_chain_to_caf(tree, path_of(include), seen))
      return include.target + " > " + *chain;
  }
  return std::nullopt;
}

/// "store/x.hpp" for "runtime/store/x.hpp", and "sla/x.hpp" for "actors/sla/x.hpp".
inline std::string_view below_layer(std::string_view path) {
  const bool is_nested = path.starts_with("runtime/modules/") || path.starts_with("actors/modules/") ||
                         path.starts_with("runtime/apps/") || path.starts_with("actors/apps/");
  const std::string_view below_root = path.substr(path.find('/') + 1);
  return is_nested ? below_root.substr(below_root.find('/') + 1) : below_root;
}

/// Whether a file belongs to a module that needs discovery, and so may include its classes.
inline bool builds_on_discovery(std::string_view path) {
  const std::string_view below_root = below_layer(path);
  return below_root.starts_with("detection/") || below_root.starts_with("assessment/") ||
         below_root.starts_with("explanation/");
}

}  // namespace troupe::structure
