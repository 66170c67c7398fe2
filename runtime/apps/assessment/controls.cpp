#include "runtime/apps/assessment/controls.hpp"

#include <fmt/core.h>
#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/yaml.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

#include "actors/apps/assessment/byte_run.hpp"

namespace troupe::assessment {

/// config/controls.yaml by its name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> shipped_files();

namespace {

void require(bool holds, const YAML::Node& node, const std::string& reason) {
  if (!holds) throw YAML::Exception(node.Mark(), reason);
}

void require_keys(const YAML::Node& node, std::string_view known) {
  require(node.IsMap(), node, concat({"expected the keys: ", known}));
  std::set<std::string> seen;
  for (const auto& entry : node) {
    const std::string& key = entry.first.Scalar();
    require(tables::is_among(key, known) && seen.insert(key).second, entry.first,
            fmt::format("the key {} is unknown or repeated; expected: {}", tables::quoted_cell(key),
                        known));
  }
}

control control_in(const YAML::Node& node) {
  require_keys(node, "standard number topic verified checks");
  const auto text = [&](const char* key) {
    require(node[key] && !node[key].Scalar().empty() && node[key].Scalar().size() <= 200, node,
            concat({key, ": expected a text of 1 to 200 bytes"}));
    return clean_text(node[key].Scalar());
  };
  control parsed;
  parsed.standard = text("standard");
  parsed.number = text("number");
  if (node["topic"]) parsed.topic = text("topic");
  require(!node["verified"] || YAML::convert<bool>::decode(node["verified"], parsed.verified), node,
          "verified: expected true or false");
  const YAML::Node checks = node["checks"];
  require(checks && checks.IsSequence() && checks.size() <= all_checks.size(), node,
          "checks: expected a list of up to 9, such as [replay]");
  for (const auto& name : checks) {
    const auto check = enum_named(name.Scalar(), all_checks);
    require(check.has_value(), name,
            fmt::format("{} is no check; there are {}", tables::quoted_cell(name.Scalar()),
                        join(all_checks, ", ", [](check_id each) { return to_string(each); })));
    parsed.checks.insert(*check);
  }
  return parsed;
}

}  // namespace

result<control_list> parse_controls(const std::string& text) {
  try {
    const YAML::Node root = YAML::Load(text);
    static const byte_pattern second_document(R"((?m)^\w.*^(?:---|\.\.\.)\s.*:)");
    require(!second_document.occurs_in(text), root,
            "expected one document; join the lists of controls");
    require_keys(root, "version controls");
    require(root["version"] && root["version"].Scalar() == "1", root, "expected version: 1");
    const YAML::Node entries = root["controls"];
    require(entries && entries.IsSequence() && entries.size() <= 1000, root,
            "controls: expected a list of up to 1,000");
    control_list controls;
    for (const auto& entry : entries) controls.push_back(control_in(entry));
    return controls;
  } catch (const YAML::DeepRecursion& problem) {
    return error{errc::bad_config, fmt::format("line {}: the YAML has more than {} levels",
                                               problem.mark.line + 1, problem.depth() - 1)};
  } catch (const YAML::Exception& problem) {
    return error{errc::bad_config,
                 fmt::format("line {}: {}", std::max(problem.mark.line + 1, 1), problem.msg)};
  }
}

result<control_list> load_controls(const std::vector<std::string>& files) {
  control_list controls = *parse_controls(std::string(shipped_files().at("controls.yaml")));
  for (const std::string& file : files) {
    const auto text = tables::read_text_file(file, 256U << 10U, "a file of controls");
    if (!text) return error{errc::bad_config, text.error().text};
    const auto added = parse_controls(*text);
    if (!added) return error{errc::bad_config, concat({file, ": ", added.error().text})};
    for (const control& each : *added) {
      std::erase_if(controls, [&](const control& old) {
        return old.standard == each.standard && old.number == each.number;
      });
      if (!each.checks.empty()) controls.push_back(each);
    }
  }
  return controls;
}

}  // namespace troupe::assessment
