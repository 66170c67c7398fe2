// The rules about what is public, and what the parts of the runtime may rely on.

#include <algorithm>
#include <array>
#include <regex>

#include "tests/structure/includes.hpp"
#include "tests/structure/structure_rules.hpp"

namespace troupe::structure {

namespace {

constexpr std::string_view public_folder = "runtime/include/";

bool may_show_caf(std::string_view path) {
  path.remove_prefix(public_folder.size());
  return path == "troupe/caf.hpp" || path == "troupe/bridge.hpp" || path == "troupe/caf_node.hpp" ||
         path == "troupe/module.hpp" || path == "troupe/keeper.hpp" ||
         path.starts_with("troupe/module/");
}

/// Such as "actors/apps/discovery/cache/x.hpp", or the generated "messages/discovery.pb.h".
bool belongs_to_discovery(std::string_view path) {
  return path.starts_with("messages/discovery") || path.starts_with("actors/apps/discovery/") ||
         path.starts_with("runtime/apps/discovery/");
}

// The exception defines the equality of errors.
bool is_on_call_path(std::string_view path) {
  constexpr std::array folders{
      "actors/breaker/",        "actors/cluster/",          "actors/pipelines/",
      "messages/failure_rules", "runtime/cluster/", "runtime/grpc/",
      "runtime/include/",       "runtime/interceptors/",    "runtime/isolation/",
      "runtime/pipeline/",      "runtime/routing/",         "runtime/service/"};
  return is_cpp(path) && path != "runtime/include/troupe/error.hpp" &&
         std::ranges::any_of(folders, [&](const char* folder) { return path.starts_with(folder); });
}

}  // namespace

violations public_headers(const source_tree& tree) {
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    if (!path.starts_with(public_folder)) return;
    const auto& target = include.target;
    const bool is_caf = target.starts_with("caf/");
    const bool is_of_compiler =
        target.find_first_of("/.") == std::string::npos || target.starts_with("sanitizer/");
    std::set<std::string> seen;
    if (include.quoted || !(is_of_compiler || is_caf || target.starts_with("troupe/"))) {
      found.push_back(
          {location_of(path, include.line),
           target + ": a public header includes only <troupe/...> and the standard library"});
    } else if (!may_show_caf(path) &&
               (is_caf || include_chain_to_caf(tree, path_of(include), seen))) {
      found.push_back(
          {location_of(path, include.line),
           target +
               ": only caf.hpp, caf_node.hpp, bridge.hpp and the headers for modules show CAF"});
    }
  });
  return found;
}

violations decisions_by_text(const source_tree& tree) {
  const std::string text = R"((\.|->)(text\b|error_text\(\)))";
  const std::regex decision(
      text + R"((\.(starts_with|ends_with|r?find|compare)\(| [!=]=)|[!=]= [\w.>()-]+)" + text +
      R"((?![.(]))");
  violations found;
  for (const auto& [path, lines] : tree) {
    if (!is_on_call_path(path)) continue;
    for (std::size_t index = 0; index < lines.size(); ++index) {
      const std::string& code = lines[index].code;
      if (code.find("text") != std::string::npos && std::regex_search(code, decision))
        found.push_back(
            {location_of(path, index + 1),
             "a text is for people: give the error a cause (messages/failure_rules.hpp)"});
    }
  }
  return found;
}

violations discovery_is_a_module(const source_tree& tree) {
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    if (path.starts_with("actors/apps/packets/") && include.target.starts_with("troupe/discovery"))
      found.push_back({location_of(path, include.line), "packets know nothing of discovery"});
    if (!include.quoted || belongs_to_discovery(path) == belongs_to_discovery(include.target))
      return;
    if (builds_on_discovery(path)) return;
    if (belongs_to_discovery(path)) {
      if (path.starts_with("runtime/") && include.target.starts_with("actors/apps/explanation/"))
        return;
      if (include.target.starts_with("actors/apps/packets/") ||
          include.target.starts_with("actors/files/"))
        return;
      if (include.target.starts_with("runtime/shared/")) return;
      if (include.target.starts_with("messages/codecs/")) return;
      // Its stages have the same breaker as services, whose messages are not installed.
      if (include.target == "messages/breaker.hpp" || include.target.starts_with("actors/breaker/"))
        return;
      // The traffic that it keeps for training is masked in every program.
      if (path.starts_with("runtime/") && include.target == "actors/apps/assessment/redaction.hpp")
        return;
      // Its commands are built from the parts of the command line, and read values as the configuration does.
      if (path.starts_with("runtime/apps/discovery/cli/") &&
          (include.target.starts_with("runtime/cli/") ||
           include.target == "runtime/config/units.hpp"))
        return;
      found.push_back(
          {location_of(path, include.line),
           include.target + " is private: a module includes only <troupe/...> and its own files"});
    } else if (path.starts_with("messages/") || path.starts_with("actors/") ||
               path.starts_with("runtime/")) {
      found.push_back(
          {location_of(path, include.line), include.target + ": the runtime knows no module"});
    }
  });
  return found;
}

}  // namespace troupe::structure
