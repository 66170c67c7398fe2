#include <gtest/gtest.h>

#include <fstream>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include <troupe/discovery.hpp>
#include "tests/runtime/discovery/node_requests.hpp"
#include "tests/support/paths.hpp"

namespace troupe::detail {
namespace {

using paths = std::set<std::string>;

/// Reads the picture of the supervision tree in docs/design/architecture.md: every line after "node" is
/// one child, three columns deeper than its parent. Children that exist "only if" something is
/// configured are left out.
paths drawn_paths() {
  std::ifstream page(source_path("docs/design/architecture.md"));
  paths out;
  std::vector<std::string> parents;
  bool in_picture = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("node  ")) {
      in_picture = true;
      continue;
    }
    if (!in_picture) continue;
    if (line.starts_with("```")) break;
    const std::regex child("^((?:│  |   )*)(?:├|└)─ (\\S+)");
    std::smatch match;
    if (!std::regex_search(line, match, child)) {
      ADD_FAILURE() << "this line of the picture shows no child: " << line;
      continue;
    }
    std::size_t depth = 0;  // a box-drawing character takes three bytes
    for (std::size_t i = 0; i < match.str(1).size(); ++depth) i += match.str(1)[i] == ' ' ? 3U : 5U;
    parents.resize(depth);
    parents.push_back(match.str(2));
    std::string path;
    for (const auto& name : parents) path += (path.empty() ? "" : "/") + name;
    if (line.find("only if") == std::string::npos) out.insert(path);
  }
  return out;
}

/// The paths of a running node, with `<n>`, `<name>` and `<stage>` for what differs.
paths running_paths() {
  const discovery_node runtime(quiet());
  paths out;
  for (const auto& entry : runtime.snapshot().entries) {
    auto path = std::regex_replace(entry.path, std::regex("-[0-9]+"), "-<n>");
    path = std::regex_replace(path, std::regex("objective-.*"), "objective-<name>");
    for (const auto stage : all_stages) {
      const std::regex named("^(resilience|compute)/" + std::string(to_string(stage)) + "(?=/|$)");
      path = std::regex_replace(path, named, "$1/<stage>");
    }
    out.insert(path);
  }
  return out;
}

TEST(architecture_page, shows_the_supervision_tree_of_a_running_node) {
  EXPECT_EQ(drawn_paths(), running_paths());
}

}  // namespace
}  // namespace troupe::detail
